#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include <troupe/interface.hpp>
#include <troupe/packets.hpp>
#include <troupe/result.hpp>
#include "actors/files/bytes.hpp"

namespace troupe::ingest {

/// A source of bytes: a file, memory, or the decompressed content of another source.
class byte_source : public interface {
 public:
  /// Reads at most as many bytes as fit into the buffer and returns their number. 0 means the end.
  virtual std::size_t read(std::span<std::uint8_t> buffer) = 0;

  /// Waits for a moment, and returns whether a `read` would still block, as it does for a slow pipe.
  [[nodiscard]] virtual bool is_idle() { return false; }

  /// Why the source ended too early; empty if it did not.
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }

 protected:
  std::string problem_;
};

/// Opens a file for reading; "-" is the standard input. When `stop` is requested, the source ends,
/// even if it is a pipe that delivers nothing.
[[nodiscard]] result<std::unique_ptr<byte_source>> open_file(const std::string& path,
                                                             const progress_callback& on_progress,
                                                             const std::stop_token& stop);

/// The bytes must outlive the source.
[[nodiscard]] std::unique_ptr<byte_source> open_memory(byte_view bytes);

/// Buffers a source, so that its user can look at bytes before consuming them.
class byte_reader {
 public:
  /// The reader ends after `limit` bytes; 0 means no limit.
  explicit byte_reader(std::unique_ptr<byte_source> source, std::uint64_t limit = 0);

  /// Returns the next `size` bytes, fewer only at the end. They are valid until the next `peek` or
  /// `skip`.
  [[nodiscard]] byte_view peek(std::size_t size);
  /// Returns the bytes that can be had without reading.
  [[nodiscard]] byte_view buffered() const noexcept {
    return byte_view(window_).subspan(begin_, end_ - begin_);
  }
  /// Reads at least one more byte into the buffer. Returns false at the end.
  bool read_more();
  [[nodiscard]] bool is_idle() { return source_->is_idle(); }

  /// Consumes `size` bytes. Returns false if the source ended before.
  bool skip(std::uint64_t size);
  /// Bytes consumed so far.
  [[nodiscard]] std::uint64_t position() const noexcept { return position_; }
  [[nodiscard]] const std::string& problem() const noexcept;

 private:
  [[nodiscard]] bool has_more();

  std::unique_ptr<byte_source> source_;
  std::uint64_t limit_;
  std::uint64_t received_ = 0;
  std::uint64_t position_ = 0;
  std::vector<std::uint8_t> window_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  bool ended_ = false;
  std::string limit_problem_;
};

/// Decompresses gzip members (RFC 1952), one after the other, while it is read. Data after the last
/// member is reported as a problem unless it is all zeros.
[[nodiscard]] std::unique_ptr<byte_source> inflate(std::unique_ptr<byte_reader> reader);

/// Decompresses the frames of zstd or the streams of xz, one after the other, while they are read.
[[nodiscard]] std::unique_ptr<byte_source> unpack_zstd(std::unique_ptr<byte_reader> reader);
[[nodiscard]] std::unique_ptr<byte_source> unpack_xz(std::unique_ptr<byte_reader> reader);

}  // namespace troupe::ingest
