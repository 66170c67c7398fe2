#include "actors/files/byte_source.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace troupe::ingest {

namespace {

constexpr std::size_t window_bytes = std::size_t{256} << 10U;
constexpr std::uint64_t progress_interval_bytes = std::uint64_t{4} << 20U;

class file_descriptor {
 public:
  explicit file_descriptor(int number) noexcept : number_(number) {}
  file_descriptor(file_descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  file_descriptor& operator=(file_descriptor&&) = delete;
  ~file_descriptor() {
    if (number_ > STDERR_FILENO) ::close(number_);
  }

  [[nodiscard]] int number() const noexcept { return number_; }

 private:
  int number_;
};

// A file, a pipe or a terminal. Pipes and terminals may deliver nothing for a long time. They are
// polled with a short timeout, so that the progress callback runs and a stop request is noticed.
class file_source final : public byte_source {
 public:
  file_source(file_descriptor file, std::uint64_t total, bool may_wait,
              progress_callback on_progress, std::stop_token stop)
      : file_(std::move(file)),
        total_(total),
        may_wait_(may_wait),
        on_progress_(std::move(on_progress)),
        stop_(std::move(stop)) {}

  std::size_t read(std::span<std::uint8_t> buffer) override {
    while (problem_.empty()) {
      if (on_progress_ && done_ - reported_ >= progress_interval_bytes) report_progress();
      if (stop_.stop_requested()) {
        problem_ = "reading was stopped";
        break;
      }
      if (may_wait_ && !poll_readable()) continue;
      const auto received = ::read(file_.number(), buffer.data(), buffer.size());
      if (received < 0 && (errno == EINTR || errno == EAGAIN)) continue;
      if (received < 0) problem_ = std::string("reading failed: ") + std::strerror(errno);
      if (received <= 0) break;
      done_ += static_cast<std::size_t>(received);
      return static_cast<std::size_t>(received);
    }
    if (on_progress_ && reported_ != done_) report_progress();
    return 0;
  }

  bool is_idle() override { return may_wait_ && !poll_readable(); }

 private:
  void report_progress() {
    reported_ = done_;
    on_progress_(done_, total_);
  }

  [[nodiscard]] bool poll_readable() {
    // Too short for a person to notice, and 20 polls per second cost next to nothing.
    constexpr int poll_timeout_ms = 50;
    pollfd descriptor{file_.number(), POLLIN, 0};
    if (::poll(&descriptor, 1, poll_timeout_ms) != 0) return true;
    if (on_progress_) report_progress();
    return false;
  }

  file_descriptor file_;
  std::uint64_t total_;
  bool may_wait_;
  progress_callback on_progress_;
  std::stop_token stop_;
  std::uint64_t done_ = 0;
  std::uint64_t reported_ = 0;
};

class memory_source final : public byte_source {
 public:
  explicit memory_source(byte_view bytes) : bytes_(bytes) {}

  std::size_t read(std::span<std::uint8_t> buffer) override {
    const auto part = at_most(bytes_, buffer.size());
    std::copy(part.begin(), part.end(), buffer.begin());
    bytes_ = bytes_.subspan(part.size());
    return part.size();
  }

 private:
  byte_view bytes_;
};

class inflating_source final : public byte_source {
 public:
  explicit inflating_source(std::unique_ptr<byte_reader> reader) : reader_(std::move(reader)) {
    constexpr int gzip_only = 16 + MAX_WBITS;  // zlib.h, inflateInit2
    open_ = ::inflateInit2(&state_, gzip_only) == Z_OK;
    if (!open_) problem_ = "zlib could not start";
  }
  inflating_source(const inflating_source&) = delete;
  inflating_source& operator=(const inflating_source&) = delete;
  ~inflating_source() override { ::inflateEnd(&state_); }

  std::size_t read(std::span<std::uint8_t> buffer) override {
    state_.next_out = buffer.data();
    state_.avail_out = static_cast<uInt>(buffer.size());
    while (open_ && state_.avail_out > 0) step();
    return buffer.size() - state_.avail_out;
  }

 private:
  void step() {
    const auto next = reader_->peek(window_bytes / 4);
    if (next.empty()) {
      open_ = false;
      if (inside_member_) problem_ = "the gzip data ends in the middle";
      if (!reader_->problem().empty()) problem_ = reader_->problem();
      return;
    }
    // zlib's interface is older than const, but it does not write through next_in.
    state_.next_in =
        const_cast<Bytef*>(next.data());  // NOLINT(cppcoreguidelines-pro-type-const-cast)
    state_.avail_in = static_cast<uInt>(next.size());
    const int status = ::inflate(&state_, Z_NO_FLUSH);
    const auto position = reader_->position();
    reader_->skip(next.size() - state_.avail_in);
    inside_member_ = status != Z_STREAM_END;
    if (status == Z_STREAM_END) {
      next_member();
    } else if (status != Z_OK && status != Z_BUF_ERROR) {
      open_ = false;
      problem_ = "the gzip data is damaged near its byte " + std::to_string(position) + " (" +
                 (state_.msg != nullptr ? state_.msg : "zlib error") + ")";
    }
  }

  void next_member() {
    const auto head = reader_->peek(2);
    const bool is_member = head.size() == 2 && head[0] == 0x1f && head[1] == 0x8b;
    open_ = is_member && ::inflateReset(&state_) == Z_OK;
    if (!open_) check_trailing_bytes();
  }

  // Zeros after the last member are padding, which gzip(1) ignores as well. Any other data is
  // reported, because it is missing from the result.
  void check_trailing_bytes() {
    const auto start = reader_->position();
    bool padding = true;
    for (auto rest = reader_->peek(window_bytes); !rest.empty();
         rest = reader_->peek(window_bytes)) {
      padding =
          padding && std::all_of(rest.begin(), rest.end(), [](auto byte) { return byte == 0; });
      reader_->skip(rest.size());
    }
    if (!padding) {
      problem_ = "the gzip data ends at byte " + std::to_string(start) + ", the " +
                 std::to_string(reader_->position() - start) + " bytes behind it are no gzip data";
    }
    if (!reader_->problem().empty()) problem_ = reader_->problem();
  }

  std::unique_ptr<byte_reader> reader_;
  z_stream state_{};
  bool open_ = false;
  bool inside_member_ = false;
};

error cannot_open(const std::string& path, const std::string& reason) {
  return {errc::bad_input, (path == "-" ? "standard input" : path) + ": cannot be read: " + reason +
                               "; check the name and the rights"};
}

}  // namespace

result<std::unique_ptr<byte_source>> open_file(const std::string& path,
                                               const progress_callback& on_progress,
                                               const std::stop_token& stop) {
  // O_NONBLOCK is for named pipes: without it, opening one would block until it has a writer.
  file_descriptor file(path == "-" ? STDIN_FILENO
                                   : ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  if (file.number() < 0 || ::fstat(file.number(), &status) != 0) {
    return cannot_open(path, std::strerror(errno));
  }
  if (S_ISDIR(status.st_mode)) return cannot_open(path, "it is a folder");
  const bool is_file = S_ISREG(status.st_mode);
  const auto total = is_file ? static_cast<std::uint64_t>(status.st_size) : 0;
  return std::make_unique<file_source>(std::move(file), total, !is_file, on_progress, stop);
}

std::unique_ptr<byte_source> open_memory(byte_view bytes) {
  return std::make_unique<memory_source>(bytes);
}

std::unique_ptr<byte_source> inflate(std::unique_ptr<byte_reader> reader) {
  return std::make_unique<inflating_source>(std::move(reader));
}

byte_reader::byte_reader(std::unique_ptr<byte_source> source, std::uint64_t limit)
    : source_(std::move(source)), limit_(limit), window_(window_bytes) {}

byte_view byte_reader::peek(std::size_t size) {
  if (end_ - begin_ < size && !ended_) {
    std::copy(window_.begin() + static_cast<std::ptrdiff_t>(begin_),
              window_.begin() + static_cast<std::ptrdiff_t>(end_), window_.begin());
    end_ -= begin_;
    begin_ = 0;
    if (window_.size() < size) window_.resize(std::max(size, 2 * window_.size()));
  }
  while (end_ - begin_ < size && !ended_) {
    auto space = std::span(window_).subspan(end_);
    if (limit_ != 0) space = space.first(std::min<std::uint64_t>(space.size(), limit_ - received_));
    const std::size_t received = space.empty() ? 0 : source_->read(space);
    if (space.empty() && has_more()) {
      limit_problem_ = "over the limit of " + std::to_string(limit_) + " bytes";
    }
    ended_ = received == 0;
    end_ += received;
    received_ += received;
  }
  return at_most(std::span(window_).subspan(begin_, end_ - begin_), size);
}

bool byte_reader::read_more() {
  const auto size = end_ - begin_;
  return peek(size + 1).size() > size;
}

bool byte_reader::has_more() {
  std::uint8_t next_byte = 0;
  return source_->read({&next_byte, 1}) > 0;
}

bool byte_reader::skip(std::uint64_t size) {
  while (size > 0) {
    const auto part = peek(static_cast<std::size_t>(std::min<std::uint64_t>(size, window_bytes)));
    if (part.empty()) return false;
    begin_ += part.size();
    position_ += part.size();
    size -= part.size();
  }
  return true;
}

const std::string& byte_reader::problem() const noexcept {
  return limit_problem_.empty() ? source_->problem() : limit_problem_;
}

}  // namespace troupe::ingest
