#include "runtime/modules/rollouts/store_follower.hpp"

#include <troupe/support/text.hpp>

#include "runtime/modules/rollouts/rollout_keeper.hpp"

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr long max_waiting_rewards = 10'000;

std::map<std::string, step_tally> read_all_tallies(sql_connection& connection,
                                                   const known_state& state,
                                                   const std::string& own_id) {
  std::map<std::string, step_tally> tallies;
  const auto add = [&](const std::string& subject, const rollout& latest) {
    tallies.emplace(subject, read_other_tallies(connection, subject, latest, own_id));
  };
  for (const auto& [service, current] : *state.plans) {
    if (!current.latest.is_activation()) add(service, current.latest);
  }
  for (const auto& [name, rule] : *state.gates) {
    if (rule.is_opening()) add(tally_name_of_gate(name), *rule.opening);
  }
  return tallies;
}

// A node that starts reports only a fresh one.
bool is_new_failure(const rollout& latest, bool is_known, store_time now) {
  return latest.phase == rollout_phase::rolled_back && !is_known && now - latest.since < 2min;
}

bool has_failure(const plan& known, std::uint64_t id) {
  return (known.latest.id == id && known.latest.phase == rollout_phase::rolled_back) ||
         (known.earlier_failure && known.earlier_failure->id == id);
}

}  // namespace

store_follower::store_follower(dependencies deps)
    : deps_(std::move(deps)),
      candidate_(deps_.store, "rollouts:judge",
                 concat({deps_.versions.node().name, "#", deps_.versions.node().id}),
                 rollout_keeper::lease_time) {
  // A store that was deleted has no gates.
  if (deps_.store.exists())
    deps_.gates.set_stored(std::make_shared<const gate_map>(saved_gates_.rules()));
}

void store_follower::start(group& services) {
  keeper_.start(deps_.node, services, "rollouts", {.period = period},
                [this](worker_context& context) { return rollout_keeper(*this, context); });
  deps_.node.find<store_watcher>().watch("SELECT revision FROM rollout_head", keeper_);
  // It brings the counts up to date, and keeps other nodes from deleting the row for its age.
  presence_.join([this](sql_connection& connection) {
    if (has_reported_ && !has_left_)
      write_node(connection, deps_.versions.node().id, deps_.versions.report());
  });
}

bool store_follower::is_awake() const {
  if (!is_awake_ && (deps_.versions.has_versions_of_program() || deps_.store.exists()))
    is_awake_ = true;
  return is_awake_;
}

// After an error the keeper reads it, and reports the problem.
void store_follower::catch_up() {
  is_awake_ = true;
  static_cast<void>(read());
}

error store_follower::read() {
  const published<known_state>::version base = state();
  const std::string& id = deps_.versions.node().id;
  known_state next = *base;
  auto problem = read_tables(deps_.store, [&](sql_connection& connection) {
    const table_head head = read_head(connection);
    next.now = head.now;
    if (std::exchange(next.revision, head.revision) != head.revision) {
      next.plans = std::make_shared<const plan_map>(read_plans(connection));
      next.gates = std::make_shared<const gate_map>(read_gates(connection));
    }
    next.others = std::make_shared<const node_reports>(read_other_nodes(connection, id));
    next.tallies = std::make_shared<const std::map<std::string, step_tally>>(
        read_all_tallies(connection, next, id));
    next.judge = candidate_.holder(connection).value_or(lease_holder{}).owner;
  });
  if (problem) return problem;
  // A reading that another has overtaken is dropped. Without one, the store itself has gone back, as after a restore.
  state_.update([&](known_state& current) {
    if (next.moment() < current.moment() && current.moment() != base->moment()) return;
    take_over(current, next);
    if (next.gates != current.gates) saved_gates_.set(*next.gates);
    current = next;
  });
  return {};
}

// Each node reports failures, because the judge may die right after its decision.
void store_follower::take_over(const known_state& before, const known_state& after) const {
  deps_.gates.set_stored(after.gates);
  deps_.versions.set_state(after);
  if (after.revision == before.revision) return;
  for (const auto& [service, current] : *after.plans) {
    const auto earlier = before.plans->find(service);
    const plan known = earlier == before.plans->end() ? plan{} : earlier->second;
    for (const rollout& ended : {current.earlier_failure.value_or(rollout{}), current.latest}) {
      if (is_new_failure(ended, has_failure(known, ended.id), after.now))
        deps_.on_rollback(service, ended);
    }
  }
  for (const auto& [name, rule] : *after.gates) {
    const auto earlier = before.gates->find(name);
    const bool is_known = earlier != before.gates->end() && earlier->second.opening == rule.opening;
    if (rule.opening && is_new_failure(*rule.opening, is_known, after.now))
      deps_.on_closing(name, *rule.opening);
  }
}

// A store that hangs must not delay the stop. The report and the lease then run out by themselves.
void store_follower::leave() {
  has_left_ = true;
  if (revision() >= 0 && problem().empty()) static_cast<void>(keeper_.call(leave_order{}, 500ms));
}

bool store_follower::pass_on(passed_reward reward) {
  if (reward_ticket_.use_count() > max_waiting_rewards) return false;
  keeper_.send(queued_reward{std::move(reward), reward_ticket_});
  return true;
}

std::string store_follower::problem() const {
  const published<std::string>::version reason = problem_.get();
  if (reason->empty()) return {};
  return concat({revision() < 0
                     ? "this node runs its first versions, with the gates that it has last seen: "
                     : "this node keeps its last split and gates: ",
                 *reason});
}

std::string store_follower::judge() const {
  const std::string owner = state()->judge;
  return owner.substr(0, owner.rfind('#'));
}

}  // namespace troupe::rollouts
