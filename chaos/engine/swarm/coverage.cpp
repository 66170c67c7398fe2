#include "chaos/engine/swarm/coverage.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <optional>

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

struct state_machine {
  std::string name;
  std::string first_state;
  std::vector<std::string> transitions;  // all that are possible
};

const std::vector<state_machine>& state_machines() {
  static const auto all = [] {
    std::vector<state_machine> out{
        {"breaker",
         "closed",
         {"closed -> open", "open -> half_open", "half_open -> open", "half_open -> closed",
          "open -> closed", "closed -> forced_open", "open -> forced_open",
          "half_open -> forced_open", "forced_closed -> forced_open", "closed -> forced_closed",
          "open -> forced_closed", "half_open -> forced_closed", "forced_open -> forced_closed",
          "forced_open -> closed", "forced_closed -> closed"}},
        {"load", "at ease", {"at ease -> overloaded", "overloaded -> at ease"}},
        {"node",
         "new",
         {"new -> up", "new -> stopping", "new -> down", "up -> stopping", "up -> down",
          "stopping -> down", "down -> up", "down -> stopping", "down -> down"}}};
    for (const auto kind :
         {actor_kind::supervisor, actor_kind::router, actor_kind::coordinator, actor_kind::worker,
          actor_kind::shard, actor_kind::breaker, actor_kind::monitor, actor_kind::ingress}) {
      out.push_back({concat({"actor ", to_string(kind)}),
                     "new",
                     {"new -> running", "new -> failed", "running -> crashed", "running -> stopped",
                      "crashed -> running", "crashed -> failed", "stopped -> running",
                      "stopped -> failed", "failed -> running", "failed -> failed"}});
    }
    return out;
  }();
  return all;
}

struct state_change {
  std::string machine;
  std::string state;
};

std::optional<state_change> change_of(const event_record& event) {
  const auto of_actor = [&](const char* state) {
    return state_change{concat({"actor ", to_string(kind_of(event.path))}), state};
  };
  switch (event.kind) {
    case event_kind::breaker: return state_change{"breaker", event.text};
    case event_kind::load: return state_change{"load", event.text};
    case event_kind::node_up: return state_change{"node", "up"};
    case event_kind::node_stopping: return state_change{"node", "stopping"};
    case event_kind::node_down: return state_change{"node", "down"};
    case event_kind::started: return of_actor("running");
    case event_kind::start_failed: return of_actor("failed");
    case event_kind::ended: return of_actor(event.orderly ? "stopped" : "crashed");
    default: return std::nullopt;
  }
}

}  // namespace

void coverage::add_transitions(const scenario& played, const run_history& history) {
  std::map<std::uint32_t, std::map<std::string, std::string>>
      states;  // by node, and by machine and path
  std::set<std::string> faults_on;
  for (const auto& event : history.events) {
    if (event.kind == event_kind::fault_on) faults_on.insert(event.text);
    if (event.kind == event_kind::fault_off) faults_on.erase(event.text);
    const auto change = change_of(event);
    if (!change) continue;
    const auto& machine =
        *std::ranges::find(state_machines(), change->machine, &state_machine::name);
    auto& of_node = states[event.node];
    if (event.kind == event_kind::node_down)
      std::erase_if(of_node, [](const auto& entry) { return entry.first != "node"; });
    auto& state = of_node.try_emplace(machine.name + event.path, machine.first_state).first->second;
    const auto transition = concat({std::exchange(state, change->state), " -> ", change->state});
    // An actor that is killed with its supervisor has no event for its end.
    if (std::ranges::count(machine.transitions, transition) == 0) continue;
    reached_ += transitions_[machine.name].insert(transition).second ? 1U : 0U;
    for (const auto& fault : played.faults) {
      if (faults_on.contains(fault.name))
        reached_ +=
            pairs_.insert(concat({machine.name, transition, fault.family->name})).second ? 1U : 0U;
    }
  }
}

std::size_t coverage::add(const scenario& played, const run_result& result) {
  const auto before = reached_;
  add_transitions(played, result.history);
  for (const auto& [counter, value] : result.counters) {
    auto& was_above_zero = counters_[counter];
    if (value <= 0) continue;
    reached_ += std::exchange(was_above_zero, true) ? 0U : 1U;
    for (const auto& fault : played.faults)
      reached_ += pairs_.insert(concat({counter, fault.family->name})).second ? 1U : 0U;
  }
  return reached_ - before;
}

std::vector<coverage::machine_report> coverage::machines() const {
  std::vector<machine_report> out;
  for (const auto& machine : state_machines()) {
    const auto found = transitions_.find(machine.name);
    auto& report = out.emplace_back(machine_report{machine.name, 0, {}});
    for (const auto& transition : machine.transitions) {
      if (found != transitions_.end() && found->second.contains(transition)) {
        ++report.reached;
      } else {
        report.missing.push_back(transition);
      }
    }
  }
  return out;
}

std::vector<std::string> coverage::missing_counters() const {
  std::vector<std::string> out;
  for (const auto& [counter, was_above_zero] : counters_) {
    if (!was_above_zero) out.push_back(counter);
  }
  return out;
}

}  // namespace troupe::chaos
