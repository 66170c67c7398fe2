#include "runtime/store/crash_note.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <sstream>

#include "runtime/shared/node_file.hpp"

namespace troupe::store {
namespace {

constexpr std::string_view note_head = "troupe-running 1\n";

int open_note(const std::filesystem::path& file, int flags) {
  return ::open(file.c_str(), flags | O_RDWR | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
}

// Of another format it is only known that its node did not stop.
detail::process_crash crash_in(std::string_view text) {
  detail::process_crash crash;
  if (!text.starts_with(note_head)) return crash;
  text.remove_prefix(note_head.size());
  std::istringstream words(clean_text(text.substr(0, text.find('\n'))));
  words >> crash.signal >> crash.site.service >> crash.site.version >> crash.request >> crash.trace;
  return crash;
}

}  // namespace

crash_note::crash_note(const options& settings, const std::string& store_file, logger log)
    : file_(node_file(settings, store_file, "running")), log_(std::move(log)) {
  if (const int descriptor = open_note(file_, 0); descriptor >= 0) take(descriptor);
}

crash_note::~crash_note() {
  if (descriptor_ < 0) return;
  detail::stop_noting_fatal_signals_in(descriptor_);
  if (unreported_.empty()) {
    ::unlink(file_.c_str());
  } else {
    write(unreported_);
  }
  ::close(descriptor_);
}

std::string crash_note::blame() const {
  const std::size_t offset = unreported_.find("\nblame ");
  if (offset == std::string::npos || !unreported_.starts_with(note_head)) return {};
  return unreported_.substr(offset + 1);
}

void crash_note::create() {
  if (descriptor_ >= 0) return;
  std::error_code shown_by_open;
  std::filesystem::create_directories(file_.parent_path(), shown_by_open);
  const int descriptor = open_note(file_, O_CREAT);
  if (descriptor < 0) return log_failure();
  take(descriptor);
}

// A node that stops removes the file before it releases the lock.
void crash_note::take(int descriptor) {
  struct stat status{};
  if (::flock(descriptor, LOCK_EX | LOCK_NB) != 0 || ::fstat(descriptor, &status) != 0 ||
      status.st_nlink == 0) {
    ::close(descriptor);
    return;
  }
  descriptor_ = descriptor;
  std::array<char, 2048> bytes{};
  if (const ssize_t size = ::pread(descriptor, bytes.data(), bytes.size(), 0); size > 0) {
    unreported_.assign(bytes.data(), static_cast<std::size_t>(size));
    last_crash_ = crash_in(unreported_);
    log_.error("restart_after_crash", {{"reason", last_crash_->text()}});
  }
  write(note_head);
  detail::note_fatal_signals_in(descriptor);
}

void crash_note::write(std::string_view text) const {
  if (::ftruncate(descriptor_, 0) != 0 || ::write(descriptor_, text.data(), text.size()) < 0)
    log_failure();
}

void crash_note::log_failure() const {
  const std::string reason = std::generic_category().message(errno);
  log_.warn("crashes_not_noted", {{"file", file_.string()}, {"reason", reason}});
}

}  // namespace troupe::store
