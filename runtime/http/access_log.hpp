#pragma once

#include <troupe/log.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::http {

/// What the access log says about a request. The query is left out, because it may contain secrets.
struct request_summary {
  std::string method = {};
  std::string path = {};
  std::string client = {};
  std::string user = {};
  log_context ids = {};
  bool is_privileged = false;  // it needed the role of an operator or admin
};

/// Writes one line for each request. Of the successful ones it writes only `max_per_second`,
/// and the next line says how many were skipped. Errors and privileged requests are always written.
/// Copies share the rate. Thread-safe.
class access_log {
 public:
  explicit access_log(logger log) : log_(std::move(log)) {}

  void write(const request_summary& request, int status, duration elapsed,
             std::uint32_t max_per_second, time_point now) {
    const auto level = status < 400 ? log_level::info : log_level::warn;
    if (!log_.wants(level)) return;
    std::unique_lock hold(rate_->lock);
    if (status < 400 && !request.is_privileged && !take_sample(max_per_second, now)) return;
    const std::uint64_t skipped = std::exchange(rate_->skipped, 0);
    hold.unlock();
    const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(elapsed);
    std::vector<log_field> fields{{"method", request.method},
                                  {"path", request.path},
                                  {"status", std::to_string(status)},
                                  {"duration_us", std::to_string(microseconds.count())},
                                  {"client", request.client}};
    if (!request.user.empty()) fields.push_back({"user", request.user});
    if (skipped > 0) fields.push_back({"skipped", std::to_string(skipped)});
    log_.write(level, "http_request", fields, request.ids);
  }

 private:
  struct rate {
    std::mutex lock;  // because all event loops write
    time_point second_end = time_point::min();
    std::uint64_t written = 0;  // in the current second
    std::uint64_t skipped = 0;  // since the last line
  };

  bool take_sample(std::uint32_t max_per_second, time_point now) {
    if (now >= rate_->second_end) {
      rate_->second_end = now + std::chrono::seconds(1);
      rate_->written = 0;
    }
    const bool has_room = rate_->written < max_per_second;
    ++(has_room ? rate_->written : rate_->skipped);
    return has_room;
  }

  logger log_;
  std::shared_ptr<rate> rate_ = std::make_shared<rate>();
};

}  // namespace troupe::http
