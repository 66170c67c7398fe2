#pragma once

#include <nlohmann/json_fwd.hpp>

#include <deque>
#include <iosfwd>

#include "chaos/kit/process_world.hpp"

namespace troupe::chaos {

/// Announces each event of the demo, and then reports what the runtime did and what callers saw. It only reads the
/// history of the run and the routes of the nodes, and has no part in the verdict.
class narrator {
 public:
  narrator(const scenario& played, std::ostream& out) : played_(played), out_(out) {}

  /// To be called when the load begins. The narrator must outlive the run.
  void start(process_world& world);

 private:
  /// An event, and the time until the next one.
  struct act {
    std::string announcement;
    time_point begin;
    time_point end;
    std::string (narrator::*describe)(const act&) const = nullptr;
    bool is_announced = false;
  };

  /// A change that a node has reported, such as "n2" and "down".
  struct member_change {
    time_point time;
    std::string member;
    std::string state;
  };

  void proceed();
  void poll(const http_request& query, void (narrator::*note)(const nlohmann::json&));
  void note_members(const nlohmann::json& view);
  void note_rollout(const nlohmann::json& status);

  [[nodiscard]] bool is_over(const act& current) const;
  [[nodiscard]] std::string describe_workers(const act& current) const;
  [[nodiscard]] std::string describe_process(const act& current) const;
  [[nodiscard]] std::string describe_restarts(std::string_view service, const char* faults) const;
  [[nodiscard]] std::string describe_members(const act& current) const;
  [[nodiscard]] std::string describe_canary(const act& current) const;
  [[nodiscard]] std::string describe_callers(const act& current) const;

  const scenario& played_;
  std::ostream& out_;
  process_world* world_ = nullptr;
  time_point origin_;
  std::deque<act> acts_;                       // that are not reported yet
  std::map<std::string, std::string> states_;  // of the members, as the front node sees them
  std::vector<member_change> changes_;
  std::string rollback_;  // empty until the canary is rolled back
  int open_polls_ = 0;
};

}  // namespace troupe::chaos
