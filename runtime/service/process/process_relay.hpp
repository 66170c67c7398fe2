#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <stop_token>
#include <string>

#include "runtime/isolation/output_lines.hpp"
#include "runtime/service/process/process_service.hpp"

namespace troupe::detail {

class process_requests;

/// Passes on to the node what a process sends besides its responses: output, log lines, metrics, spans and calls. It
/// trusts no size. For the thread of its worker.
class process_relay {
 public:
  /// Runs a function on the worker, unless that has ended. It is called on any thread.
  using poster = std::function<void(std::function<void()>)>;

  /// The answers to calls are appended to `unsent`.
  process_relay(const process_service::setup& service, std::string worker_path, poster post,
                std::string& unsent, process_requests& requests)
      : service_(service),
        path_(std::move(worker_path)),
        post_(std::move(post)),
        unsent_(unsent),
        requests_(requests) {}
  /// Cancels the open calls.
  ~process_relay();
  process_relay(const process_relay&) = delete;
  process_relay& operator=(const process_relay&) = delete;

  /// Throws isolation::protocol_error.
  void accept(const isolation::frame& arrived);
  void add_output(std::string_view bytes, time_point now);
  void report_dropped_output();
  [[nodiscard]] const std::string& last_output() const noexcept { return output_.tail(); }
  [[nodiscard]] bool has_open_calls() const noexcept { return !calls_.empty(); }
  /// The process has read all that was sent to it.
  void note_all_sent() noexcept { unread_answer_bytes_ = 0; }

 private:
  struct open_call {
    std::stop_source cancel = {};
    std::size_t bytes = 0;
    request_id request = {};
  };

  void log(const isolation::log_message& line) const;
  void record(const isolation::span_message& ended) const;
  void record(const isolation::metric_message& sample);
  [[nodiscard]] error call(std::uint64_t id, const isolation::call_message& message);
  void end_call(std::uint64_t id, const codec& type, const any_result& response);
  void answer(std::uint64_t id, const result<std::string>& response);

  const process_service::setup& service_;
  const std::string path_;
  const poster post_;
  std::string& unsent_;
  process_requests& requests_;
  isolation::output_lines output_;
  std::map<std::uint64_t, open_call> calls_;
  std::set<std::string> rejected_metrics_;  // that were logged
  std::size_t call_bytes_ = 0;
  std::size_t unread_answer_bytes_ = 0;
};

/// Valid UTF-8 of a limited size, from the text of a process.
[[nodiscard]] std::string reported_text(std::string_view raw);

}  // namespace troupe::detail
