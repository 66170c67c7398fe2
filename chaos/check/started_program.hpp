#pragma once

#include "chaos/check/samples.hpp"
#include "chaos/check/timeout_client.hpp"
#include "chaos/engine/base/temporary_folder.hpp"
#include "chaos/kit/process_world.hpp"

namespace troupe::chaos {

/// The program of a user, and how it is called.
struct checked_program {
  std::vector<std::string> command;
  std::vector<request_sample> samples;
  std::string route;  // Empty: its only POST /v1/services/NAME.
  std::string
      read;  // What shows the state of a key: JSON for the route, or a path to GET. It may be empty.
  duration start_time{0};
  std::uint64_t seed = 1;
  std::function<bool()> is_interrupted;
};

/// The workload of the scenarios that `check` reads. It cannot be simulated.
[[nodiscard]] workload_ptr program_workload();

/// The text of a failure without the output of the program, which stays out of the reports.
[[nodiscard]] std::string without_output(const std::exception& failure);

/// New nodes of a program, with the number and the settings of a scenario. They and their files end with this
/// object. Whatever lets time pass throws std::runtime_error once the check `is_interrupted`.
class started_program {
 public:
  /// Waits until all nodes serve the route. Throws std::runtime_error with the program's last output if they do not.
  started_program(const checked_program& program, const scenario& played);

  [[nodiscard]] process_world& world() noexcept { return world_; }
  [[nodiscard]] http_clients& clients() noexcept { return clients_; }
  [[nodiscard]] const std::string& route() const noexcept { return route_; }
  /// Whether the route has the parameter deadline_ms.
  [[nodiscard]] bool takes_deadline() const noexcept { return takes_deadline_; }

  /// The sample with this index. `key` chooses one of 100 for a part such as {key} of the route.
  [[nodiscard]] http_request request_of(std::size_t index, std::uint64_t key) const;
  /// The same for the key with just this number.
  [[nodiscard]] http_request sample_request(std::size_t index, std::uint64_t key) const;
  [[nodiscard]] http_request read_request(std::uint64_t key) const;
  /// From now on, `clients` send each POST by a `timeout_client`. To be called once.
  void set_client_timeout(duration timeout);
  /// Sends SIGKILL to all nodes at once. It then waits, and throws, as the constructor does.
  void kill_and_restart(const scenario& played);
  /// Throws std::runtime_error if a node ends, or after two minutes.
  void wait_until(const std::function<bool()>& is_done);
  [[nodiscard]] result<http_response> call(const std::string& node, const http_request& sent);
  /// Adds the last output of the program.
  [[noreturn]] void fail(const std::string& reason);

 private:
  void watch();
  [[noreturn]] void fail_to_start();
  void await_service(const scenario& played, time_point end);
  void send(const std::string& node, http_request sent, http_clients::callback done);
  /// Empty while the node is down.
  [[nodiscard]] const std::string& url_of(std::uint32_t node);
  void await_route(const std::string& node, time_point end);
  [[nodiscard]] std::string last_output(std::uint32_t node) const;

  const checked_program& program_;
  const temporary_folder folder_;
  process_world world_;
  http_clients clients_{world_, program_.seed, std::bind_front(&started_program::send, this)};
  std::optional<timeout_client> timeout_client_;
  std::string authorization_;  // for that client
  std::string route_ = program_.route;
  bool takes_deadline_ = false;
};

}  // namespace troupe::chaos
