#include "actors/detection/records/log_follower.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::detection {
namespace {

struct stat status_of_log(std::FILE* file) {
  struct stat status {};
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
  std::vector<std::filesystem::path> found;
  std::error_code problem;
  for (std::filesystem::directory_iterator entry(
           path_.has_parent_path() ? path_.parent_path() : ".", problem);
       !problem && entry != std::filesystem::directory_iterator(); entry.increment(problem)) {
    const std::string name = entry->path().filename();
    const bool is_packed = name.ends_with(".gz") || name.ends_with(".xz") ||
                           name.ends_with(".zst") || name.ends_with(".bz2");
    if (!is_packed && is_rotated_name(name, path_)) found.push_back(entry->path());
  }
  return found;
}

void log_follower::find_position(progress& out) {
  const auto fits = [this] {
    return file_ && mark_before(file_.get(), position_.offset) == position_.mark;
  };
  if (position_.offset > 0 && fits()) return;
  file_ = open(path_);
  if (position_.offset == 0) return;
  for (const std::filesystem::path& old :
       fits() ? std::vector<std::filesystem::path>() : rotated_files()) {
    file_ = open(old);
    if (fits()) break;
  }
  lines_ = {};
  if (fits()) {
    // The names of the columns stand at the beginning.
    progress ignored;
    const log_position position = position_;
    read_block(bytes_of_log(file_.get(), 0, std::min<std::uint64_t>(position.offset, 65'536)),
               ignore_flow, ignored);
    position_ = position;
  } else if ((file_ = open(path_))) {
    position_ = {};
    ++out.unreadable;
    out.has_gap = true;
    out.rejection = gap_text;
  }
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
        mark_before(old.get(), position_.offset) != position_.mark)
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
  return out;
}

std::string_view log_follower::read_block(std::string_view block, const sensed_sink& sink,
                                          progress& out) {
  // A block without a line end is a line that is too long, or the hole that a truncation leaves.
  const std::size_t last = block.rfind('\n');
  const std::size_t size =
      last == std::string_view::npos && block.size() == block_bytes ? block_bytes : last + 1;
  for (std::string_view rest = block.substr(0, size); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    read_line(line, sink, out);
  }
  if (size == 0) return block;
  position_.offset += size;
  position_.mark = size >= marked_bytes ? mark_of(block.substr(size - marked_bytes, marked_bytes))
                                        : mark_before(file_.get(), position_.offset);
  return block.substr(size);
}

void log_follower::read_line(std::string_view line, const sensed_sink& sink, progress& out) {
  line.remove_prefix(std::min(line.size(), line.find_first_not_of('\0')));
  const result<flow_log::line_kind> kind = lines_.read(line, sink);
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
  const std::string_view first = std::string_view(head).substr(0, head.find('\n'));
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
