#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "runtime/http/response_piece.hpp"

namespace troupe::http {

/// The handler's end of a streamed response. It turns calls into pieces, and limits those that are under way.
class stream_writer final : public http_stream {
 public:
  /// The way to the event loop. Thread-safe.
  class outlet : public interface {
   public:
    /// Pieces after an end or an abort are dropped.
    virtual void post(response_piece&& piece) = 0;
    /// Logs a defect of the handler, and aborts the stream.
    virtual void fail(const std::string& reason) = 0;
    /// Runs `work` now. An exception from it is such a defect.
    virtual void run_guarded(const std::function<void()>& work) = 0;
  };

  /// Returns the piece that runs `work` if the head of a stream is late. It does not keep `target` alive.
  [[nodiscard]] static response_piece reminder(const std::weak_ptr<outlet>& target,
                                               std::move_only_function<void()> work);

  explicit stream_writer(std::shared_ptr<outlet> target) : outlet_(std::move(target)) {}
  ~stream_writer() override;

  void write(std::string bytes, std::move_only_function<void(bool)> sent) override;
  void finish() override;

 private:
  using counter = std::atomic<std::uint64_t>;
  struct report;

  const std::shared_ptr<outlet> outlet_;
  const std::shared_ptr<counter> unsent_bytes_ = std::make_shared<counter>(0);
  std::atomic<bool> is_over_ = false;
};

}  // namespace troupe::http
