#pragma once

#include <map>
#include <memory>

#include "runtime/service/calls/service_job.hpp"
#include "runtime/service/process/process_relay.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::detail {

/// Passes the chunks of one process to their readers, and gives it credit for each that was taken. So its socket is
/// always read, and a reader that stalls holds up no other. For the thread of its worker.
class process_streams {
 public:
  /// Frames are appended to `unsent`.
  process_streams(const process_service::setup& service, process_relay::poster post,
                  std::string& unsent)
      : service_(service), post_(std::move(post)), unsent_(unsent) {}

  /// Returns the first credit of this request, which is 0 if it has no reader.
  [[nodiscard]] std::uint32_t open(std::uint64_t number, const service_job& job);
  void close(std::uint64_t number) { open_.erase(number); }
  /// Takes a chunk of an open request. Throws isolation::protocol_error.
  void accept(const isolation::frame& arrived, time_point now);
  /// Ends the calls whose readers have stalled.
  void check(time_point now);
  /// Grows while the request sends chunks or waits for its reader, since neither is a hang.
  [[nodiscard]] std::uint64_t progress_of(std::uint64_t number) const;

 private:
  static constexpr std::uint32_t max_credit = 16;

  struct open_stream {
    std::shared_ptr<chunk_sink> sink;
    time_point deadline;
    std::uint32_t attempt = 0;
    std::uint32_t credit = max_credit;
    time_point end_of_wait = {};  // while it has no credit
    std::uint64_t progress = 0;
  };

  void grant(std::uint64_t number);

  const process_service::setup& service_;
  const process_relay::poster post_;
  std::string& unsent_;
  std::map<std::uint64_t, open_stream> open_;
};

}  // namespace troupe::detail
