#pragma once

#include <troupe/simulation.hpp>

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/engine/world/world.hpp"

namespace troupe::chaos {

/// Its ledger writes into the history of this world.
[[nodiscard]] workload_plan plan_of(const scenario& played, world& target);
[[nodiscard]] workload_plan plan_of(const scenario& played);
[[nodiscard]] const std::string& drilled_node(const workload_plan& plan, std::uint64_t seed);

/// The `scenario_clients` of a simulated or a live world. They write their loads and violations into its history.
class http_clients final : public scenario_clients {
 public:
  using callback = std::function<void(result<http_response>)>;
  using sender = std::function<void(const std::string& node, const http_request&, callback)>;

  http_clients(world& played, std::uint64_t seed, sender send)
      : world_(played), seed_(seed), send_(std::move(send)) {}

  void request(const std::string& node, const http_request& sent,
               std::move_only_function<void(result<http_response>)> done) override;
  void load(const std::string& node, service_load<http_request, http_response> added) override;
  void at(duration time, std::move_only_function<void()> action) override;
  void require(const std::string& rule, std::move_only_function<bool()> holds) override;
  void violate(const std::string& rule) override;
  [[nodiscard]] result<http_response> request(const std::string& node,
                                              const http_request& sent) override;
  void wait(time_limit time) override;

  /// Waits until the nodes see each other as up, if they form a cluster. Throws std::runtime_error after a minute.
  void await_members(const workload_definition& definition, const workload_plan& plan);
  /// The loads also end after `last_request`, unless that is 0.
  void start(duration time, std::uint64_t last_request);
  /// After `start`: asks the nodes for their readiness while the loads run, if the scenario has invariants on callers.
  void watch_readiness(const scenario& played);
  /// Waits for the open requests, for a minute at most.
  void stop();
  void check_rules();
  void drill(const std::string& name,
             const std::function<void(scenario_clients&, const std::string&)>& play,
             const std::string& node);

 private:
  struct running_load {
    std::string node;
    service_load<http_request, http_response> plan;
    rng random;
  };

  void check_not_started() const;
  void send_after(running_load& source, time_point previous, double rate_factor);
  void send(running_load& source, time_point intended, const planned_request& planned);
  void ask_readiness(std::uint32_t node);
  /// An exception of the program is a violation.
  void call_program(bool may_wait, const std::function<void()>& call);

  world& world_;
  const std::uint64_t seed_;
  const sender send_;
  std::vector<running_load> loads_;
  std::vector<std::pair<duration, std::move_only_function<void()>>> actions_;
  std::vector<std::pair<std::string, std::move_only_function<bool()>>> rules_;
  std::optional<time_point> end_;  // of the loads, from their start on
  std::uint64_t last_request_ = 0;
  std::uint64_t open_requests_ = 0;
  bool may_wait_ = false;
  std::string invariant_ = "rules_hold";
  std::shared_ptr<bool> lifetime_ = std::make_shared<bool>();  // The world may outlive this object.
};

}  // namespace troupe::chaos
