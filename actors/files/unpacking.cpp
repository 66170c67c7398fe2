// The decompression of zstd and xz.
#include <troupe/support/text.hpp>

#include <lzma.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "actors/files/byte_source.hpp"

namespace troupe::ingest {
namespace {

// The window of `zstd --ultra -22` has 128 MiB, and the dictionary of `xz -9` has 64.
constexpr unsigned max_window_bits = 27;
constexpr const char* window_problem =
    "needs more than 128 MiB, the limit of memory for unpacking; unpack it beforehand";

class unpacking_source : public byte_source {
 public:
  unpacking_source(std::unique_ptr<byte_reader> reader, std::string_view name)
      : reader_(std::move(reader)), name_(name) {}
  unpacking_source(const unpacking_source&) = delete;
  unpacking_source& operator=(const unpacking_source&) = delete;

  std::size_t read(std::span<std::uint8_t> buffer) final {
    while (is_open_) {
      const bool is_last = reader_->peek(1).empty();
      const progress done = unpack(reader_->buffered(), buffer, is_last);
      reader_->skip(done.read);
      if (done.read + done.written > 0 || done.is_complete) is_complete_ = done.is_complete;
      is_open_ = done.failure.empty() && (!is_last || done.written > 0);
      if (!is_open_) close(done.failure);
      if (done.written > 0) return done.written;
    }
    return 0;
  }

  bool is_idle() final { return reader_->buffered().empty() && reader_->is_idle(); }

 protected:
  struct progress {
    std::size_t read = 0;
    std::size_t written = 0;
    bool is_complete = false;  // The data may end here.
    std::string failure = {};
  };

  [[nodiscard]] virtual progress unpack(byte_view input, std::span<std::uint8_t> output,
                                        bool is_last) = 0;

  [[nodiscard]] std::string damage(std::string_view reason) const {
    return concat(
        {"is damaged behind its byte ", std::to_string(reader_->position()), " (", reason, ")"});
  }

 private:
  void close(const std::string& failure) {
    if (!failure.empty() || !is_complete_)
      problem_ =
          concat({"the ", name_, " data ", failure.empty() ? "ends in the middle" : failure});
    if (!reader_->problem().empty()) problem_ = reader_->problem();
  }

  std::unique_ptr<byte_reader> reader_;
  std::string_view name_;
  bool is_open_ = true;
  bool is_complete_ = false;
};

class zstd_source final : public unpacking_source {
 public:
  explicit zstd_source(std::unique_ptr<byte_reader> reader)
      : unpacking_source(std::move(reader), "zstd") {
    if (!state_) throw std::bad_alloc();
    ZSTD_DCtx_setParameter(state_.get(), ZSTD_d_windowLogMax, max_window_bits);
  }

 private:
  progress unpack(byte_view input, std::span<std::uint8_t> output, bool /*is_last*/) override {
    ZSTD_inBuffer from{input.data(), input.size(), 0};
    ZSTD_outBuffer to{output.data(), output.size(), 0};
    const std::size_t status = ZSTD_decompressStream(state_.get(), &to, &from);
    if (ZSTD_isError(status) == 0) return {from.pos, to.pos, status == 0};
    const bool is_too_large = ZSTD_getErrorCode(status) == ZSTD_error_frameParameter_windowTooLarge;
    return {.failure = is_too_large ? window_problem : damage(ZSTD_getErrorName(status))};
  }

  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> state_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

class xz_source final : public unpacking_source {
 public:
  explicit xz_source(std::unique_ptr<byte_reader> reader)
      : unpacking_source(std::move(reader), "xz") {
    if (lzma_stream_decoder(&state_, std::uint64_t{1} << max_window_bits, LZMA_CONCATENATED) !=
        LZMA_OK)
      throw std::bad_alloc();
  }
  ~xz_source() override { lzma_end(&state_); }

 private:
  progress unpack(byte_view input, std::span<std::uint8_t> output, bool is_last) override {
    state_.next_in = input.data();
    state_.avail_in = input.size();
    state_.next_out = output.data();
    state_.avail_out = output.size();
    const lzma_ret status = lzma_code(&state_, is_last ? LZMA_FINISH : LZMA_RUN);
    progress done{input.size() - state_.avail_in, output.size() - state_.avail_out,
                  status == LZMA_STREAM_END};
    if (status == LZMA_MEMLIMIT_ERROR) {
      done.failure = window_problem;
    } else if (status != LZMA_OK && status != LZMA_STREAM_END && status != LZMA_BUF_ERROR) {
      done.failure = damage(concat({"error ", std::to_string(status), " of liblzma"}));
    }
    return done;
  }

  lzma_stream state_ = LZMA_STREAM_INIT;
};

}  // namespace

std::unique_ptr<byte_source> unpack_zstd(std::unique_ptr<byte_reader> reader) {
  return std::make_unique<zstd_source>(std::move(reader));
}

std::unique_ptr<byte_source> unpack_xz(std::unique_ptr<byte_reader> reader) {
  return std::make_unique<xz_source>(std::move(reader));
}

}  // namespace troupe::ingest
