#pragma once

#include <troupe/simulation.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "chaos/engine/runner/schedule.hpp"
#include "chaos/kit/service_node.hpp"

namespace troupe::detail {

/// The nodes, loads and faults of a `simulation`, which documents the functions that it has as well.
class service_world final : public chaos::faulty_world {
 public:
  explicit service_world(const simulation_options& options);
  ~service_world() override;

  [[nodiscard]] group& services_of(const std::string& node);
  [[nodiscard]] std::uint32_t node_count() const {
    return static_cast<std::uint32_t>(nodes_.size());
  }
  void inject(const std::string& fault, const std::string& settings);
  /// Adds the faults of a scenario, except for those that need links between nodes.
  void add_faults(const chaos::scenario& scenario);
  void add_load(any_load load) {
    check_not_started();
    if (!(load.rate > 0)) throw std::invalid_argument("the rate of a load must be above 0");
    load.deadline = std::min<duration>(load.deadline, std::chrono::years(1));
    loads_.push_back(std::move(load));
  }
  void at(duration time, std::function<void()> action) {
    check_not_started();
    actions_.emplace_back(time, std::move(action));
  }
  void require(const std::string& rule, std::function<bool()> holds) {
    rules_.emplace_back(rule, std::move(holds));
  }
  void violate(const std::string& rule);
  /// The counters of all nodes, see `add_counters`.
  [[nodiscard]] std::map<std::string, double> counters() const;
  [[nodiscard]] simulation_report run(duration time);

  [[nodiscard]] chaos::run_clock& clock() noexcept override { return sim_; }
  [[nodiscard]] std::vector<chaos::fault_target> existing_targets() const override;
  [[nodiscard]] chaos::node_controls& node(std::uint32_t number) override {
    return *nodes_.at(number - 1);
  }
  [[nodiscard]] chaos::actor_controls& actors() override { return actors_; }

 private:
  void check_not_started() const {
    if (planned_faults_) throw std::logic_error("loads, faults and actions are added before `run`");
  }
  void send_next(const any_load& load, rng& random, time_point end);
  void send(const any_load& load, any_value request);
  void wait_for_responses_and_nodes();
  void stop_nodes();
  void count_events();

  const simulation_options options_;
  chaos::simulation sim_;
  const std::size_t actors_before_;
  chaos::decorated_actors actors_;
  std::map<std::string, std::uint32_t> numbers_;  // of the nodes, by name
  std::vector<std::unique_ptr<chaos::service_node>> nodes_;
  chaos::scenario scenario_;  // only its faults are used
  std::vector<any_load> loads_;
  std::vector<rng> load_rngs_;  // one for each load
  std::vector<std::pair<duration, std::function<void()>>> actions_;
  std::vector<std::pair<std::string, std::function<bool()>>> rules_;
  std::vector<std::uint32_t> responses_;             // of each request
  std::unique_ptr<chaos::schedule> planned_faults_;  // while `run` plays and after that
  simulation_report report_;
};

}  // namespace troupe::detail
