#include "actors/apps/detection/records/record_order.hpp"

#include <fcntl.h>
#include <unistd.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdlib>
#include <system_error>

#include "actors/apps/detection/records/packed_flow.hpp"

namespace troupe::detection {
namespace {

std::string temporary_folder() {
  const char* folder = ::secure_getenv("TMPDIR");
  return folder != nullptr && *folder != 0 ? folder : "/tmp";
}

std::FILE* open_nameless_file() {
  std::string path = concat({temporary_folder(), "/troupe-flows-XXXXXX"});
  const int descriptor = ::mkostemp(path.data(), O_CLOEXEC);
  if (descriptor < 0) return nullptr;
  ::unlink(path.c_str());
  return ::fdopen(descriptor, "w+b");
}

/// Returns the runs that have a first record.
template <class Run>
std::vector<Run*> begin_runs(std::deque<Run>& runs) {
  std::vector<Run*> begun;
  for (Run& run : runs)
    if (run.advance()) begun.push_back(&run);
  return begun;
}

}  // namespace

/// Reads one sorted run: a part of the file, in which each record follows its size, or the run in memory.
class record_order::run_reader {
 public:
  explicit run_reader(record_order& order) : order_(order), is_in_memory_(true) {}
  run_reader(record_order& order, std::uint64_t begin, std::uint64_t end)
      : order_(order), offset_(begin), end_(end) {}

  /// Returns false at the end.
  bool advance() {
    if (is_in_memory_) {
      if (offset_ == order_.entries_.size()) return false;
      record = order_.bytes_of(order_.entries_[offset_++]);
    } else {
      std::uint32_t size = 0;
      if ((used_ == buffer_.size() && offset_ == end_) || !take(sizeof size)) return false;
      std::memcpy(&size, record.data(), sizeof size);
      if (!take(size)) return false;
    }
    std::memcpy(&start, record.data(), sizeof start);
    return true;
  }

  traffic_time start{0};
  std::string_view record;

 private:
  bool take(std::size_t size) {
    if (buffer_.size() - used_ < size) {
      buffer_.erase(0, std::exchange(used_, 0));
      const std::size_t kept = buffer_.size();
      const std::size_t more = std::min(end_ - offset_, std::max<std::uint64_t>(size, 32'768));
      buffer_.resize(kept + more);
      if (::pread(::fileno(order_.file_.get()), buffer_.data() + kept, more,
                  static_cast<off_t>(offset_)) != static_cast<ssize_t>(more) ||
          buffer_.size() < size) {
        order_.problem_ = concat({"sorted records cannot be read back from ", temporary_folder()});
        return false;
      }
      offset_ += more;
    }
    record = std::string_view(buffer_).substr(used_, size);
    used_ += size;
    return true;
  }

  record_order& order_;
  bool is_in_memory_ = false;
  std::uint64_t offset_ = 0;  // in the file, or the index of an entry
  std::uint64_t end_ = 0;
  std::string buffer_;
  std::size_t used_ = 0;
};

void record_order::add(sensed_flow&& sensed) {
  ++added_;
  if (order_ == input_order::arrival) return pairing_.add(std::move(sensed));
  const std::size_t offset = packed_.size();
  // Growing by doubling would hold a run twice.
  if (offset > run_bytes_ / 16 && packed_.capacity() < run_bytes_)
    packed_.reserve(run_bytes_ + run_bytes_ / 16);
  const repeat_filter::bits ends = endpoints_.bits_of(sensed.flow);
  pack_flow(sensed, packed_);
  endpoints_.add(ends, !has_one_direction(sensed.flow));
  entries_.push_back({sensed.flow.start, static_cast<std::uint32_t>(offset),
                      static_cast<std::uint32_t>(packed_.size() - offset)});
  if (packed_.size() < run_bytes_) return;
  sort_run();
  if (!write_problem_.empty() || !write_run()) return merge({});
  packed_.clear();
  entries_.clear();
}

std::string_view record_order::bytes_of(const entry& record) const {
  return {packed_.data() + record.offset, record.size};
}

void record_order::sort_run() {
  std::ranges::sort(entries_, [this](const entry& left, const entry& right) {
    return left.start != right.start ? left.start < right.start : bytes_of(left) < bytes_of(right);
  });
}

bool record_order::write_run() {
  if (!file_) file_.reset(open_nameless_file());
  const auto write = [this](const entry& record) {
    return ::fwrite_unlocked(&record.size, sizeof record.size, 1, file_.get()) == 1 &&
           ::fwrite_unlocked(bytes_of(record).data(), record.size, 1, file_.get()) == 1;
  };
  if (!file_ || !std::ranges::all_of(entries_, write) || std::fflush(file_.get()) != 0) {
    write_problem_ = concat({"the records were sorted only in parts, because ", temporary_folder(),
                             " takes no file: ", std::generic_category().message(errno),
                             "; set TMPDIR to a folder with room"});
    return false;
  }
  run_ends_.push_back(static_cast<std::uint64_t>(::ftello(file_.get())));
  return true;
}

void record_order::pair(sensed_flow&& sensed, const repeat_filter::bits& ends) {
  // If the records are sorted only in parts, more may come.
  sensed.is_single = write_problem_.empty() && endpoints_.is_single(ends);
  pairing_.add(std::move(sensed));
}

void record_order::merge(const std::function<bool()>& goes_on) {
  std::deque<run_reader> runs;
  runs.emplace_back(*this);
  std::uint64_t begin = 0;
  for (const std::uint64_t end : run_ends_)
    runs.emplace_back(*this, std::exchange(begin, end), end);
  std::vector<run_reader*> heap = begin_runs(runs);
  const auto is_later = [](const run_reader* left, const run_reader* right) {
    return std::tie(left->start, left->record) > std::tie(right->start, right->record);
  };
  std::ranges::make_heap(heap, is_later);
  std::string previous;
  // Each record waits for the next, while its word of the filter comes from memory.
  std::optional<sensed_flow> held;
  repeat_filter::bits held_ends;
  const auto pass_on = [&] {
    if (held) pair(*std::move(held), held_ends);
  };
  for (std::uint64_t count = 1; !heap.empty(); ++count) {
    std::ranges::pop_heap(heap, is_later);
    run_reader& run = *heap.back();
    if (run.record == previous) {
      ++repeats_;
    } else {
      sensed_flow sensed = unpack_flow(previous.assign(run.record));
      exports_.apply_late_rate(sensed);
      const repeat_filter::bits next_ends = endpoints_.bits_of(sensed.flow);
      pass_on();
      held = std::move(sensed);
      held_ends = next_ends;
    }
    if (run.advance()) {
      std::ranges::push_heap(heap, is_later);
    } else {
      heap.pop_back();
    }
    if (count % 65'536 != 0 || !goes_on || goes_on()) continue;
    problem_ = "reading was stopped";
    break;
  }
  pass_on();
  packed_.clear();
  entries_.clear();
  run_ends_.clear();
  file_.reset();
}

std::vector<unused_input> record_order::finish(const std::function<bool()>& goes_on) {
  sort_run();
  merge(goes_on);
  pairing_.flush();
  exports_.finish();
  const netflow_losses& lost = exports_.losses();
  std::vector<unused_input> unused{
      {"sets of records whose template never came", lost.sets_without_template, 0, {}},
      {"records that are cut or have no addresses", lost.unusable_records, 0, {}}};
  std::erase_if(unused, [](const unused_input& each) { return each.messages == 0; });
  if (!unused.empty()) unused.front().bytes = lost.bytes;
  return unused;
}

std::vector<std::string> record_order::notes() const {
  std::vector<std::string> out = pairing_.notes();
  if (const std::uint64_t count = copies(); count > 0)
    out.push_back(concat({"copies of other records, which count once: ", std::to_string(count)}));
  if (!write_problem_.empty()) out.push_back(write_problem_);
  return out;
}

}  // namespace troupe::detection
