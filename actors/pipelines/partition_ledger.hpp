#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::pipelines {

struct ledger_rules {
  std::size_t max_waiting = 10'000;    // records
  std::size_t max_bytes = 16U << 20U;  // of the records that wait or are open
  std::size_t max_run = 1;             // records of a run
  std::size_t max_open = 1000;         // runs from the first gap on
  // Runs from the first one on that has not arrived.
  std::size_t max_ahead = std::numeric_limits<std::size_t>::max();
  duration idle_period{0};  // A partition at its end has an empty run this often; 0 means never.
  std::size_t max_uncommitted = 0;  // runs that the next owner would repeat; 0 means no limit
};

/// Decides about one partition of a log, from its assignment to its loss: which records a pipeline gets next, when
/// the fetch pauses, and which offset may be committed. A `Record` has an `offset`. A run is known by its first one.
///
///   waiting --> open --> arrived --> finished
///
/// Runs arrive and finish in any order. What is to be written for them is released in the order of the log, and the
/// committed offset stops at the first gap.
template <class Record>
class partition_ledger {
 public:
  using action = std::function<void()>;
  struct run {
    std::int64_t offset = 0;
    std::shared_ptr<std::vector<Record>> records = {};
    bool is_replayed = false;  // An earlier owner has finished it.
  };
  // A pause discards what was fetched ahead, so a full partition first holds the whole fetch up for a moment.
  enum class intake : std::uint8_t { open, full, paused };

  explicit partition_ledger(const ledger_rules& rules) : rules_(rules) {}

  void add(Record record, std::size_t bytes) {
    position_ = record.offset + 1;
    bytes_ += bytes;
    waiting_.emplace_back(std::move(record), bytes);
  }
  void reach_end(std::int64_t offset) noexcept { position_ = end_ = offset; }
  void set_end(std::int64_t offset) noexcept { end_ = offset; }
  /// Earlier owners have finished the records before `offset`. No run begins until this is known.
  void set_replay_end(std::int64_t offset) noexcept { replay_end_ = offset; }

  [[nodiscard]] bool is_full() const noexcept {
    return waiting_.size() >= rules_.max_waiting || bytes_ >= rules_.max_bytes;
  }
  /// A full partition opens again when half of it is gone, and pauses unless that takes less than 500 ms.
  intake regulate(time_point now) {
    if (intake_ == intake::open && is_full()) {
      intake_ = intake::full;
      pauses_at_ = now + std::chrono::milliseconds(500);
    } else if (2 * waiting_.size() <= rules_.max_waiting && 2 * bytes_ <= rules_.max_bytes) {
      intake_ = intake::open;
    } else if (intake_ == intake::full && now >= pauses_at_) {
      intake_ = intake::paused;
    }
    return intake_;
  }

  [[nodiscard]] std::optional<run> next_run(time_point now) {
    if (!has_run(now)) return std::nullopt;
    const std::int64_t first = waiting_.empty() ? processed_ : waiting_.front().first.offset;
    run next{first, std::make_shared<std::vector<Record>>(), first < replay_end_};
    open_run& opened = open_.emplace_back(open_run{.first = first, .end = first});
    next.records->reserve(std::min(rules_.max_run, waiting_.size()));
    for (; opened.count < rules_.max_run && !waiting_.empty(); waiting_.pop_front()) {
      auto& [record, bytes] = waiting_.front();
      if (record.offset < opened.end || (record.offset < replay_end_) != next.is_replayed) break;
      opened.end = record.offset + 1;
      opened.bytes += bytes;
      ++opened.count;
      next.records->push_back(std::move(record));
    }
    open_records_ += opened.count;
    last_run_ = now;
    if (is_before_uncommitted(first)) uncommitted_.clear();
    if (rules_.max_uncommitted > 0) uncommitted_.push_back(first);
    return next;
  }

  /// The last run ends before `rest`, which are some of its records. They wait again, and no run begins before `until`.
  void put_back(std::vector<Record> rest, time_point until) {
    rests_until_ = until;
    if (rest.empty()) return;
    open_run& last = open_.back();
    const std::size_t bytes_of_each = last.bytes / last.count;
    last.end = rest.front().offset;
    last.count -= rest.size();
    last.bytes -= rest.size() * bytes_of_each;
    open_records_ -= rest.size();
    for (; !rest.empty(); rest.pop_back())
      waiting_.emplace_front(std::move(rest.back()), bytes_of_each);
  }

  /// The run has its result, which `write` will store. Returns false if it has arrived before.
  bool arrive(std::int64_t offset, action write) {
    open_run* const found = find(offset);
    if (found == nullptr || std::exchange(found->has_arrived, true)) return false;
    found->write = std::move(write);
    return true;
  }
  /// All that became of the run is stored. Returns how many records that moves before the first gap.
  std::size_t finish(std::int64_t offset) {
    if (open_run* const found = find(offset)) found->has_arrived = found->is_finished = true;
    std::size_t count = 0;
    for (pass(); !open_.empty() && open_.front().is_finished; open_.pop_front(), --passed_) {
      processed_ = open_.front().end;
      bytes_ -= open_.front().bytes;
      count += open_.front().count;
    }
    open_records_ -= count;
    return count;
  }
  /// The writes whose turn has come, in the order of the log.
  [[nodiscard]] std::vector<action> take_writes() {
    pass();
    return std::exchange(due_, {});
  }
  /// After the loss of the partition, also those whose turn will never come.
  [[nodiscard]] std::vector<action> take_all_writes() {
    for (open_run& each : open_) each.has_arrived = true;
    return take_writes();
  }

  /// Whether this is the first run that has not arrived, for which the partition waits.
  [[nodiscard]] bool waits_for(std::int64_t offset) const {
    return passed_ < open_.size() && open_[passed_].first == offset;
  }
  /// No offset after this one is committed.
  void keep_from(std::optional<std::int64_t> offset) noexcept { keep_from_ = offset; }

  /// The log has stored this offset.
  void confirm_commit(std::int64_t offset) {
    uncommitted_.erase(uncommitted_.begin(),
                       std::ranges::lower_bound(uncommitted_, std::min(offset, processed_)));
  }
  /// Whether a commit would free a quarter of `max_uncommitted`.
  [[nodiscard]] bool needs_commit() const {
    const std::size_t quarter = rules_.max_uncommitted / 4;
    return uncommitted_.size() > quarter && uncommitted_[quarter] < committable();
  }

  // Offsets are -1 while they are not known.

  [[nodiscard]] std::int64_t committable() const noexcept {
    return std::min(processed_, keep_from_.value_or(processed_));
  }
  /// Behind the last record that this owner or an earlier one has finished.
  [[nodiscard]] std::int64_t finished_end() const noexcept {
    return std::max(processed_, replay_end_);
  }
  [[nodiscard]] std::int64_t replay_end() const noexcept { return replay_end_; }
  /// Of the next record to fetch.
  [[nodiscard]] std::int64_t position() const noexcept { return position_; }
  [[nodiscard]] std::uint64_t lag() const noexcept {
    const std::int64_t unfetched = position_ >= 0 && end_ > position_ ? end_ - position_ : 0;
    return waiting_.size() + open_records_ + static_cast<std::uint64_t>(unfetched);
  }
  [[nodiscard]] bool has_open_runs() const noexcept { return !open_.empty(); }
  [[nodiscard]] bool is_paused() const noexcept { return intake_ == intake::paused; }

 private:
  struct open_run {
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::size_t count = 0;
    std::size_t bytes = 0;
    bool has_arrived = false;
    bool is_finished = false;
    action write = {};
  };

  /// The log was then created anew, and no commit will reach those runs.
  [[nodiscard]] bool is_before_uncommitted(std::int64_t offset) const {
    return !uncommitted_.empty() && offset <= uncommitted_.back();
  }
  [[nodiscard]] bool has_run(time_point now) const {
    if (replay_end_ < 0 || now < rests_until_ || open_.size() >= rules_.max_open ||
        open_.size() - passed_ >= rules_.max_ahead)
      return false;
    if (rules_.max_uncommitted > 0 && uncommitted_.size() >= rules_.max_uncommitted &&
        (waiting_.empty() || !is_before_uncommitted(waiting_.front().first.offset)))
      return false;
    // Offsets begin anew if the log was created anew. Those that are open must stay sorted.
    if (!waiting_.empty())
      return open_.empty() ||
             waiting_.front().first.offset >= std::max(open_.back().end, open_.back().first + 1);
    return rules_.idle_period > duration{0} && open_.empty() && processed_ >= 0 &&
           position_ >= end_ && now >= last_run_ + rules_.idle_period;
  }
  [[nodiscard]] open_run* find(std::int64_t offset) {
    const auto found = std::ranges::lower_bound(open_, offset, {}, &open_run::first);
    return found != open_.end() && found->first == offset ? &*found : nullptr;
  }
  void pass() {
    for (; passed_ < open_.size() && open_[passed_].has_arrived; ++passed_) {
      if (open_[passed_].write) due_.push_back(std::exchange(open_[passed_].write, {}));
    }
  }

  ledger_rules rules_;
  std::deque<std::pair<Record, std::size_t>> waiting_;  // with their bytes
  std::deque<open_run> open_;
  std::size_t passed_ = 0;                // runs at the start of `open_` that have arrived
  std::deque<std::int64_t> uncommitted_;  // the offsets of runs
  std::vector<action> due_;
  std::size_t open_records_ = 0;
  std::size_t bytes_ = 0;
  std::int64_t position_ = -1;
  std::int64_t end_ = -1;
  std::int64_t processed_ = -1;
  std::int64_t replay_end_ = -1;
  std::optional<std::int64_t> keep_from_;
  intake intake_ = intake::open;
  time_point pauses_at_;
  time_point last_run_;
  time_point rests_until_ = time_point::min();
};

}  // namespace troupe::pipelines
