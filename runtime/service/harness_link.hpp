#pragma once

#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>

#include "runtime/isolation/child_process.hpp"

namespace troupe::detail {

/// The connection of a fault agent to its harness: one JSON object in each line. When it ends, the process is
/// killed, so that no node outlives its test. Thread-safe, and never destroyed.
class harness_link {
 public:
  /// Throws std::runtime_error unless a process of the same user listens at this abstract socket.
  explicit harness_link(const std::string& name);

  /// Starts the thread that calls `execute` for each message that is no response.
  void start(std::function<void(const nlohmann::json&)> execute);
  void send(const nlohmann::json& message);
  /// Adds an `id`, and blocks until the response with that id comes.
  [[nodiscard]] nlohmann::json request(nlohmann::json message);

 private:
  void read(const std::function<void(const nlohmann::json&)>& execute);

  isolation::descriptor socket_;
  std::mutex send_lock_;  // Any thread sends, also just before it ends the process.
  std::mutex requests_lock_;
  std::map<std::uint64_t, std::promise<nlohmann::json>> requests_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::detail
