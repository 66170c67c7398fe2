#pragma once

// The columns of the matrix, and the simulation of one cell.

#include <troupe/cluster_simulation.hpp>
#include <troupe/support/text.hpp>

#include <set>

#include "tests/chaos/matrix/services.hpp"

namespace troupe::matrix {

inline constexpr duration trouble_begin = 5s;
inline constexpr duration load_end = 30s;
inline constexpr duration default_grace = 5s;
// Fractions of the capacity. Together they are three times the capacity.
inline constexpr double usual_load = 0.3;
inline constexpr double excess_load = 2.7;

/// Of the innocent calls that were sent after the grace time.
struct cell_outcome {
  double calls = 0;
  double successes = 0;
  double possible = 0;  // by the capacity
  std::map<errc, std::size_t> errors;
  bool was_troubled = false;  // Otherwise the situation has missed the service.
  // For each look at the nodes, those whose health says that they fail the service, or are ejected from it.
  std::map<duration, std::set<std::string>> degraded;
  std::set<std::string> unready;  // at any look
  simulation_report report;

  [[nodiscard]] double goodput() const { return successes / std::min(calls, possible); }
};

/// A cluster with one kind of service and its innocent callers. A situation adds its trouble before `play`.
class cell_run {
 public:
  cell_run(const service_kind& kind, std::uint64_t seed)
      : kind_(kind),
        random_(seed),
        world_({.seed = seed, .records_traces = false}),
        cluster_(world_, kind.is_remote ? 4 : 3, [this](group& node, cluster_handle& cluster) {
          const std::string name = cluster.view().self;
          if (name != "n4") kind_.install(node, cluster, machines_[name]);
        }) {
    if (kind.is_remote) caller_nodes_ = {"n4"};
    add_load(innocent, usual_load, 0s);
  }

  void add_load(caller_role role, double fraction_of_capacity, duration begin = trouble_begin) {
    const auto mean_pause =
        std::chrono::round<duration>(1s / (fraction_of_capacity * kind_.capacity()));
    for (duration time = begin; time < load_end; time += random_.exponential(mean_pause))
      add_call(role, time);
  }
  void add_call(caller_role role, duration time) {
    world_.at(time, [this, role, time] { call(role, role == innocent && time >= counted_from_); });
  }
  void damage_machine(bool machine::* defect) {
    world_.at(trouble_begin, [this, defect] { machines_.at("n2").*defect = true; });
  }
  void sicken_worker() { world_.inject("sick_worker", "from: 5s, target: 'n2/*/echo/workers/*'"); }
  void cancel_backlog() {
    for (int count = 0; count < 10 * kind_.capacity(); ++count) add_call(cancelling, trouble_begin);
    world_.at(trouble_begin + 200ms, [this] { cancellation_.request_stop(); });
  }
  void restart_node() {
    std::erase(caller_nodes_, "n2");  // A load balancer sends nothing to a node that drains.
    world_.inject("node_crash", "how: stop, from: 8s, down: 5s, target: 'n2/*'");
  }

  [[nodiscard]] cell_outcome play(duration grace) {
    counted_from_ = trouble_begin + grace;
    outcome_.possible = kind_.capacity() * ((load_end - counted_from_) / one_second);
    for (duration time = trouble_begin + 10s; time < load_end; time += 4s) {
      for (const char* node : {"n1", "n2", "n3"})
        world_.at(time,
                  [this, node, &degraded = outcome_.degraded[time]] { inspect(node, degraded); });
    }
    outcome_.report = world_.run(load_end + 2s);
    outcome_.was_troubled = outcome_.calls > outcome_.possible;
    for (const auto& [name, host] : machines_) outcome_.was_troubled |= host.troubled_calls > 0;
    for (const auto& [name, effects] : outcome_.report.faults) outcome_.was_troubled |= effects > 0;
    return outcome_;
  }

 private:
  void inspect(const std::string& node, std::set<std::string>& degraded) {
    world_.request(node, {.path = "/health"}, [node, &degraded](const result<http_response>& page) {
      const auto has = [&](const std::string& text) {
        return page && page->body.find(text) != std::string::npos;
      };
      if (has("services/echo/calls") && has(concat({"shed on ", node}))) degraded.insert(node);
      if (has(concat({node, " is ejected from 'echo'"}))) degraded.insert(node);
    });
    world_.request(node, {.path = "/health/ready"},
                   [this, node](const result<http_response>& page) {
                     if (!page || page->status != 200) outcome_.unready.insert(node);
                   });
  }

  // Each role has an identity and keys of its own.
  [[nodiscard]] service<message, message> target_for(caller_role role) {
    constexpr std::size_t keys = 300;
    const std::string& node = caller_nodes_[random_.below(caller_nodes_.size())];
    if (!kind_.is_local && !handles_.contains(node))
      handles_.emplace(node, cluster_.handle(node).service<message, message>(service_name));
    const std::string caller = std::to_string(role);
    service<message, message> target = handles_[node];
    if (kind_.has_keys) {
      const std::string key = concat({caller, "-", std::to_string(random_.below(keys))});
      target = kind_.is_local ? machines_.at(node).local_keys.for_key(key).as_service()
                              : handles_.at(node).for_key(key);
    }
    return target.with_attributes(
        {.caller = caller,
         .cancel = role == cancelling ? cancellation_.get_token() : std::stop_token()});
  }

  void call(caller_role role, bool is_counted) {
    if (is_counted) ++outcome_.calls;
    const auto count = [this, is_counted](const result<message>& response) {
      if (!is_counted) return;
      if (response) {
        ++outcome_.successes;
      } else {
        ++outcome_.errors[response.error().code];
      }
    };
    message request;
    request.set_value(role);
    const duration deadline = role == cancelling ? 30s : 1s;
    if (kind_.is_streamed) {
      const auto read = [](const message&, const chunk_taken& taken) { taken(); };
      call_streamed(target_for(role), request, deadline, read, count);
    } else {
      target_for(role).call(request, deadline, count);
    }
  }

  const service_kind& kind_;
  rng random_;
  std::map<std::string, machine> machines_;
  std::vector<std::string> caller_nodes_{"n1", "n2", "n3"};
  std::stop_source cancellation_;
  duration counted_from_{0};
  cell_outcome outcome_;
  simulation world_;
  cluster_simulation cluster_;
  std::map<std::string, cluster_service<message, message>> handles_;  // by the node of the caller
};

struct situation {
  std::string name;
  std::function<void(cell_run&)> add_trouble = {};
  duration grace = default_grace;  // from `trouble_begin` until calls count
  double min_goodput = 0.98;
};

[[nodiscard]] inline std::vector<situation> situations() {
  return {
      {"quiet"},
      {"overload", [](cell_run& run) { run.add_load(innocent, excess_load); }, default_grace, 0.8},
      {"sick_worker", &cell_run::sicken_worker},
      {"bad_node", [](cell_run& run) { run.damage_machine(&machine::is_broken); }},
      {"slow_node", [](cell_run& run) { run.damage_machine(&machine::is_slow); }},
      {"poison", [](cell_run& run) { run.add_load(poisonous, usual_load / 20); }},
      {"hang", [](cell_run& run) { run.add_call(hanging, trouble_begin + default_grace); }},
      {"noisy", [](cell_run& run) { run.add_load(noisy, excess_load); }},
      {"cancel", &cell_run::cancel_backlog, 1s},
      {"drain", &cell_run::restart_node, 0s},
  };
}

}  // namespace troupe::matrix
