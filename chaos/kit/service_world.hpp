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
#include "chaos/engine/simulator/simulated_world.hpp"
#include "chaos/kit/program_node.hpp"
#include "chaos/kit/recent_spans.hpp"
#include "chaos/kit/rolling_restart.hpp"
#include "chaos/kit/rule_watch.hpp"

namespace troupe::detail {

/// The nodes, loads and faults of a `simulation`, which documents the functions that it has as well.
class service_world final : public chaos::simulated_world {
 public:
  explicit service_world(const simulation_options& options);
  ~service_world() override { destroy_nodes(); }

  [[nodiscard]] bool has_node(const std::string& name) const { return named_.contains(name); }
  chaos::program_node& start_node(const std::string& name,
                                  const std::vector<module_definition>& modules);
  [[nodiscard]] chaos::program_node& named(const std::string& name) const;
  void request(const std::string& name, const http_request& sent,
               std::move_only_function<void(result<http_response>)> done);
  [[nodiscard]] result<http_response> request(const std::string& name, const http_request& sent);
  [[nodiscard]] result<reload_report> reload(const std::string& name, options settings);

  void inject(const std::string& fault, const std::string& settings);
  /// Adds the faults of a scenario, except for those that need links if there is no cluster.
  void add_faults(const chaos::scenario& scenario);
  void add_load(any_load load) {
    check_not_started();
    if (!(load.rate > 0)) throw std::invalid_argument("the rate of a load must be above 0");
    load.deadline = std::min<duration>(load.deadline, std::chrono::years(1));
    loads_.push_back(std::move(load));
  }
  void at(duration time, std::move_only_function<void()> action) {
    check_not_started();
    actions_.emplace_back(time, std::move(action));
  }
  void require(const std::string& rule, std::move_only_function<bool()> holds) {
    rules_.emplace_back(rule, std::move(holds));
  }
  general_rules& require_general_rules(const general_rule_options& chosen);
  /// Null unless the general rules are required, or `run` checks them.
  [[nodiscard]] chaos::rule_watch* watch() const noexcept { return watch_.get(); }
  [[nodiscard]] chaos::rolling_restart& restarts() noexcept { return restarts_; }
  void violate(const std::string& rule);
  void log_to(std::shared_ptr<log_sink> sink) { *log_sink_ = std::move(sink); }
  /// The invariant under which the history lists the violations from now on.
  void blame(std::string invariant) { invariant_ = std::move(invariant); }

  [[nodiscard]] simulation_report run(duration time);
  // The steps of `run`. The loads also end after `last_request`, unless that is 0.
  void begin_load(duration time, std::uint64_t last_request = 0);
  void end_load();
  void check_rules();

  /// Each node starts when the program first names it.
  void start() override {}
  [[nodiscard]] const chaos::message_controls& messages() const override;
  [[nodiscard]] chaos::database_controls& database() override { return surroundings_; }
  [[nodiscard]] chaos::cluster_surroundings& surroundings() noexcept { return surroundings_; }

 private:
  [[nodiscard]] bool has_links() const noexcept override { return surroundings_.has_members(); }
  void check_not_started() const {
    if (planned_faults_) throw std::logic_error("loads, faults and actions are added before `run`");
  }
  void send_next(const any_load& load, rng& random, double rate_factor = 1);
  void send(const any_load& load, any_value request, const chaos::planned_request& planned);
  template <class Value>
  [[nodiscard]] result<Value> await(
      const std::function<void(std::function<void(result<Value>)>)>& begin);
  void count_events();
  [[nodiscard]] trace_id trace_of(std::uint64_t request_number);

  const simulation_options options_;
  const std::size_t actors_before_;
  chaos::cluster_surroundings surroundings_{clock(), *this, options_.seed};
  std::map<std::string, chaos::program_node*> named_;
  chaos::scenario scenario_;  // only its faults are used
  std::vector<any_load> loads_;
  std::vector<rng> load_rngs_;  // one for each load
  std::vector<std::pair<duration, std::move_only_function<void()>>> actions_;
  std::vector<std::pair<std::string, std::move_only_function<bool()>>> rules_;
  time_point load_end_;
  std::uint64_t last_request_ = 0;
  std::uint64_t open_http_requests_ = 0;
  std::string invariant_ = "rules_hold";
  std::unique_ptr<chaos::schedule> planned_faults_;  // while `run` plays and after that
  std::unique_ptr<chaos::rule_watch> watch_;
  chaos::rolling_restart restarts_{clock()};
  chaos::recent_spans spans_;
  // The nodes may log while this object ends.
  const std::shared_ptr<std::shared_ptr<log_sink>> log_sink_ =
      std::make_shared<std::shared_ptr<log_sink>>();
  trace_id answered_trace_;  // while the program looks at a response
  simulation_report report_;
};

}  // namespace troupe::detail
