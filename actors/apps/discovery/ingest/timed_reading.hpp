#pragma once

#include <algorithm>
#include <functional>

#include <troupe/discovery/capture.hpp>
#include "actors/files/byte_source.hpp"

namespace troupe::ingest {

/// Like `read_capture`, but ends with `deadline_exceeded` once `is_late` returns true.
[[nodiscard]] result<ingest_result> read_capture_in_time(byte_view bytes, const std::string& name,
                                                         const ingest_options& options,
                                                         const std::function<bool()>& is_late);

/// Passes on the bytes of a reader, and asks before each block but the first whether it may go on. It
/// stands behind the decompression, where a few bytes of the input can take long.
class timed_source final : public byte_source {
 public:
  timed_source(std::unique_ptr<byte_reader> reader, std::function<bool()> is_late)
      : reader_(std::move(reader)), is_late_(std::move(is_late)) {}

  std::size_t read(std::span<std::uint8_t> buffer) override {
    constexpr std::size_t block_bytes = 16'384;
    const byte_view block = reader_->peek(std::min(buffer.size(), block_bytes));
    if (block.empty()) problem_ = reader_->problem();
    if (block.empty() || (reader_->position() > 0 && is_late_())) return 0;
    std::ranges::copy(block, buffer.begin());
    reader_->skip(block.size());
    return block.size();
  }

 private:
  std::unique_ptr<byte_reader> reader_;
  std::function<bool()> is_late_;
};

}  // namespace troupe::ingest
