#include "actors/apps/detection/records/log_follower.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>

namespace troupe::detection {
namespace {

struct stat status_of_log(std::FILE* file) {
  struct stat status{};
  ::fstat(::fileno(file), &status);
  return status;
}

std::string bytes_of_log(std::FILE* file, std::uint64_t offset, std::size_t size) {
  const auto file_bytes = static_cast<std::uint64_t>(status_of_log(file).st_size);
  std::string bytes(std::min<std::uint64_t>(size, file_bytes - std::min(file_bytes, offset)), '\0');
  const ssize_t count =
      ::pread(::fileno(file), bytes.data(), bytes.size(), static_cast<off_t>(offset));
  bytes.resize(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  return bytes;
}

constexpr std::size_t marked_bytes = 1024;

// Stored positions have this hash, so it must not change.
std::uint64_t mark_of(std::string_view bytes) {
  std::uint64_t mark = 0;
  for (const char byte : bytes) mark = mix(mark + static_cast<std::uint8_t>(byte) + 1);
  return mark;
}

std::uint64_t mark_before(std::FILE* file, std::uint64_t offset) {
  const std::size_t size = std::min<std::uint64_t>(offset, marked_bytes);
  return mark_of(bytes_of_log(file, offset - size, size));
}

auto change_time_of(std::FILE* file) {
  const timespec time = status_of_log(file).st_mtim;
  return std::pair(time.tv_sec, time.tv_nsec);
}

// Such as conn.log.1, conn.log-20260105 and conn.2026-01-05-08-00-00.log for conn.log, but not conn-dmz.log.
bool is_rotated_name(std::string_view name, const std::filesystem::path& log) {
  const std::string own = log.filename();
  const std::string stem = log.stem();
  if (name.size() < stem.size() + 2 || !name.starts_with(stem) || name == own) return false;
  const char next = name[stem.size() + 1];
  const bool has_date =
      (name[stem.size()] == '.' || name[stem.size()] == '-') && next >= '0' && next <= '9';
  return has_date || name.starts_with(own + '.') || name.starts_with(own + '-');
}

bool is_packed_log(const std::filesystem::path& file) {
  const std::string type = file.extension();
  return type == ".gz" || type == ".xz" || type == ".zst" || type == ".bz2";
}

/// The newest comes first.
std::vector<std::filesystem::path> all_rotated_files(const std::filesystem::path& log) {
  std::multimap<std::filesystem::file_time_type, std::filesystem::path, std::greater<>> found;
  std::error_code problem;
  for (std::filesystem::directory_iterator entry(log.has_parent_path() ? log.parent_path() : ".",
                                                 problem);
       !problem && entry != std::filesystem::directory_iterator(); entry.increment(problem)) {
    std::error_code is_gone;
    if (is_rotated_name(entry->path().filename().string(), log))
      found.emplace(entry->last_write_time(is_gone), entry->path());
  }
  std::vector<std::filesystem::path> files;
  files.reserve(found.size());
  for (const auto& entry : found) files.push_back(entry.second);
  return files;
}

void ignore_flow(sensed_flow&& /*flow*/) {}

}  // namespace

// Opening a named pipe would block.
log_follower::open_log log_follower::open(const std::filesystem::path& path) {
  std::error_code ignored;
  return {
      std::filesystem::is_regular_file(path, ignored) ? std::fopen(path.c_str(), "rbe") : nullptr,
      std::fclose};
}

std::vector<std::filesystem::path> log_follower::rotated_files() const {
  std::vector<std::filesystem::path> found = all_rotated_files(path_);
  std::erase_if(found, is_packed_log);
  return found;
}

void log_follower::find_position(progress& out) {
  const auto fits = [this] {
    return file_ && mark_before(file_.get(), position_.offset) == position_.mark;
  };
  if (position_.offset > 0 && fits()) return;
  const bool is_restart = !file_;
  file_ = open(path_);
  if (position_.offset == 0) return;
  for (const std::filesystem::path& old :
       fits() ? std::vector<std::filesystem::path>() : rotated_files()) {
    file_ = open(old);
    if (fits()) break;
  }
  if (fits()) return learn_columns();
  lines_ = flow_lines(zone_);
  file_ = is_restart ? first_unpacked() : open_log(nullptr, std::fclose);
  if (!file_) file_ = open(path_);
  if (!file_) return;
  position_ = {};
  ++out.unreadable;
  out.has_gap = true;
  out.rejection = gap_text;
}

// Their names stand at the beginning of the file, or after a truncation at that of an earlier one.
void log_follower::learn_columns() {
  constexpr std::size_t head_bytes = 65'536;
  constexpr std::size_t max_earlier_files = 32;
  const log_position position = position_;
  const std::string head =
      bytes_of_log(file_.get(), 0, std::min<std::uint64_t>(position.offset, head_bytes));
  const flow_lines known = lines_;
  const field_account account = account_;
  const auto is_readable_after = [&](const flow_lines& start, std::string_view earlier_head) {
    progress seen;
    bool has_flow = false;
    lines_ = start;
    read_block(earlier_head, ignore_flow, seen);
    seen = {};
    read_block(head, [&](sensed_flow&& /*flow*/) { has_flow = true; }, seen);
    position_ = position;
    account_ = account;
    return has_flow || seen.unreadable == 0;
  };
  if (is_readable_after(known, "")) return;
  std::vector<std::filesystem::path> earlier = rotated_files();
  earlier.resize(std::min(earlier.size(), max_earlier_files));
  for (const std::filesystem::path& name : earlier) {
    const open_log old = open(name);
    if (old && change_time_of(old.get()) <= change_time_of(file_.get()) &&
        is_readable_after(flow_lines(zone_), bytes_of_log(old.get(), 0, head_bytes)))
      return;
  }
  static_cast<void>(is_readable_after(flow_lines(zone_), ""));
}

log_follower::open_log log_follower::first_unpacked() const {
  const std::vector<std::filesystem::path> files = all_rotated_files(path_);
  const auto packed = std::ranges::find_if(files, is_packed_log);
  if (packed == files.end() || packed == files.begin()) return {nullptr, std::fclose};
  return open(*std::prev(packed));
}

// Several rotations may have passed while nobody read.
log_follower::open_log log_follower::successor() const {
  open_log next = open(path_);
  const struct stat own = status_of_log(file_.get());
  if (!next || status_of_log(next.get()).st_ino == own.st_ino) return {nullptr, std::fclose};
  const std::string own_format(flow_log::sniff(bytes_of_log(file_.get(), 0, 4096)));
  for (const std::filesystem::path& name : rotated_files()) {
    open_log old = open(name);
    if (!old || change_time_of(old.get()) <= change_time_of(file_.get()) ||
        change_time_of(old.get()) >= change_time_of(next.get()))
      continue;
    const std::string head = bytes_of_log(old.get(), 0, 4096);
    if (!head.empty() && flow_log::sniff(head) == own_format &&
        (position_.offset == 0 || mark_before(old.get(), position_.offset) != position_.mark))
      next = std::move(old);
  }
  return next;
}

log_follower::progress log_follower::read(const sensed_sink& sink) {
  progress out;
  find_position(out);
  if (!file_) {
    out.problem = "it is missing, no plain file, or may not be read";
    return out;
  }
  // Once the next file has content, the writer has left this one. So that is asked first.
  open_log next = successor();
  const bool has_left = next && status_of_log(next.get()).st_size > 0;
  const std::string block = bytes_of_log(file_.get(), position_.offset, block_bytes);
  // A truncation in this moment would put the block at a wrong place.
  out.has_more = mark_before(file_.get(), position_.offset) != position_.mark;
  if (out.has_more) return out;
  const std::string_view rest = read_block(block, sink, out);
  out.has_more = block.size() == block_bytes;
  if (!out.has_more && has_left) go_on_in(std::move(next), rest, sink, out);
  out.unused_fields = account_.take_new_findings();
  return out;
}

std::string_view log_follower::read_block(std::string_view block, const sensed_sink& sink,
                                          progress& out) {
  // A block without a line end is a line that is too long, or the hole that a truncation leaves.
  const std::size_t last = block.find_last_of("\r\n");
  const std::size_t size =
      last == std::string_view::npos && block.size() == block_bytes ? block_bytes : last + 1;
  for (std::string_view rest = block.substr(0, size); !rest.empty();)
    read_line(take_flow_line(rest), sink, out);
  if (size == 0) return block;
  position_.offset += size;
  position_.mark = size >= marked_bytes ? mark_of(block.substr(size - marked_bytes, marked_bytes))
                                        : mark_before(file_.get(), position_.offset);
  return block.substr(size);
}

void log_follower::read_line(std::string_view line, const sensed_sink& sink, progress& out) {
  line.remove_prefix(std::min(line.size(), line.find_first_not_of('\0')));
  const result<flow_log::line_kind> kind = lines_.read(line, sink);
  // After a restart, the numbers of lines are not known.
  if (kind && *kind == flow_log::line_kind::record) account_.add_record(lines_.others(), 0);
  if (kind && *kind == flow_log::line_kind::other_event) ++out.other_events;
  if (kind) return;
  ++out.unreadable;
  out.rejection =
      concat({"a line after byte ", std::to_string(position_.offset), ": ", kind.error().text});
}

// The position stays in the old file until the next has a whole line, so a restart finds both parts again.
void log_follower::go_on_in(open_log next, std::string_view cut_line, const sensed_sink& sink,
                            progress& out) {
  const std::string head = bytes_of_log(next.get(), 0, block_bytes);
  const std::string_view first = std::string_view(head).substr(0, find_line_end(head));
  if (first.size() == head.size() && head.size() < block_bytes) return;
  const std::string joined = concat({cut_line, first});
  const bool is_continued = !cut_line.empty() && !first.starts_with('#') &&
                            static_cast<bool>(flow_lines(lines_).read(joined, ignore_flow));
  if (!is_continued && !cut_line.empty()) read_line(cut_line, sink, out);
  file_ = std::move(next);
  position_ = {};
  read_line(is_continued ? joined : first, sink, out);
  position_.offset = std::min(first.size() + 1, head.size());
  position_.mark = mark_before(file_.get(), position_.offset);
  // One line, such as that of a header, would not tell this file from the next.
  read_block(std::string_view(head).substr(position_.offset), sink, out);
  out.has_more = true;
}

}  // namespace troupe::detection
