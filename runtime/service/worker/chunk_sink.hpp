#pragma once

#include <troupe/stream.hpp>

#include <mutex>
#include <optional>
#include <stop_token>

#include "runtime/shared/kept_chunks.hpp"

namespace troupe::detail {

/// Stands between the handler and the reader of one streamed call (docs/decisions/0067-streamed-responses.md).
/// All chunks are from one attempt, and the response follows the last one. It keeps only a sample, and has no timer.
///
/// Thread-safe: a first chunk and the decision to try again must exclude each other. No callback runs under its lock.
class chunk_sink {
 public:
  enum class reader_node : std::uint8_t { same, other };

  chunk_sink(const std::type_info& type, chunk_reader reader,
             std::move_only_function<void(any_result)> done, reader_node node = reader_node::same)
      : type_(type), node_(node), reader_(std::move(reader)), done_(std::move(done)) {}

  /// When a writer that begins to wait `now` gives the reader up. If possible that is before the deadline, which
  /// would count against the service.
  [[nodiscard]] static time_point end_of_wait(time_point now, time_point deadline);
  [[nodiscard]] static error stall_error();

  [[nodiscard]] const std::type_info& type() const noexcept { return type_; }
  /// Whether a simulated writer, which cannot wait, may go on before its chunk is taken.
  [[nodiscard]] bool may_run_ahead() const;
  /// Is signalled when the call has failed.
  [[nodiscard]] std::stop_token failed() const noexcept { return failed_.get_token(); }

  /// The number of the attempt that may write, or 0 after `decline`.
  [[nodiscard]] std::uint32_t attempt() const;
  /// The call goes where chunks cannot come from, so its handler sees no reader.
  void decline();
  /// Returns false after the first chunk. Otherwise earlier attempts can write none any more.
  [[nodiscard]] bool restart();

  /// See `sample_chunks`.
  void start_sampling(std::uint64_t seed, chunk_budget budget);
  [[nodiscard]] kept_chunks sample() const;

  /// Calls the reader. `log` gets the exception of a response that has waited for that. `before_first` runs
  /// just before the reader gets its first chunk, and so never after the response.
  [[nodiscard]] error write(std::uint32_t writer, const any_value& chunk, const chunk_taken& taken,
                            const logger& log, const std::function<void()>& before_first = {});
  /// Cancels the call. The first reason replaces its response.
  void abort(const error& reason);
  /// To be called once.
  void finish(any_result response);

 private:
  void keep_for_sample(const any_value& chunk, std::uint64_t seed);

  const std::type_info& type_;
  const reader_node node_;
  std::stop_source failed_;
  mutable std::mutex lock_;
  chunk_reader reader_;  // empty once the call has ended
  std::move_only_function<void(any_result)> done_;
  std::optional<any_result> response_;  // if it has come while the reader ran
  error failure_;
  std::optional<std::uint64_t> sample_seed_;
  kept_chunks sample_;
  chunk_budget budget_;
  std::uint32_t attempt_ = 1;
  bool has_begun_ = false;
  bool is_reading_ = false;
};

/// The sink gets the chunks and the response.
void send_with_sink(service_client& client, outgoing_request request,
                    const std::shared_ptr<chunk_sink>& sink);

/// To be asked before a call goes to another worker, version or service. See `chunk_sink::restart`.
[[nodiscard]] inline bool claim_further_attempt(const shared_attributes& attributes) {
  return !attributes || !attributes->stream || attributes->stream->restart();
}

}  // namespace troupe::detail
