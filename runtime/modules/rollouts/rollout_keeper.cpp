#include "runtime/modules/rollouts/rollout_keeper.hpp"

#include <algorithm>

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr duration lease_period = 1s;
constexpr duration reading_period = 1s;  // The reports of others change no revision.
// Transactions run one at a time, so each node reports less often the more there are.
constexpr duration report_time_of_a_node = 30ms;

node_report without_counts(node_report report) {
  for (auto& [name, service] : report.services) {
    for (auto& [version, own] : service.versions) own.requests = own.errors = 0;
  }
  return report;
}

/// The position of this node among all, and their number.
std::pair<std::uint32_t, std::uint32_t> rank_for_gates(const node_reports& others,
                                                       const std::string& own_id) {
  return {static_cast<std::uint32_t>(std::distance(others.begin(), others.lower_bound(own_id))),
          static_cast<std::uint32_t>(others.size() + 1)};
}

}  // namespace

void rollout_keeper::tick() {
  // A simulation calls timers while the last tick still waits for the store, and the waits would add up.
  if (deps_.node.now() < end_of_tick_) return;
  deps_.versions.apply();
  deps_.gates.watch_openings(std::bind_front(troubled_binding, std::cref(deps_.node)),
                             rank_for_gates(*follower_.state()->others, deps_.versions.node().id));
  const error problem = !follower_.has_left_ && follower_.is_awake() ? exchange() : error{};
  if (problem) next_reading_ = {};
  // The record of a local rollback waits there, and no other module may use the store. That reports its failures itself.
  if (!problem && follower_.is_awake() &&
      (!std::exchange(has_seen_outbox_, true) || deps_.store.status().queued_writes > 0))
    static_cast<void>(deps_.store.recover());
  if (problem.text != *follower_.problem_.get()) follower_.problem_.set(problem.text);
  end_of_tick_ = deps_.node.now();
}

void rollout_keeper::operator()(const keeper_message& message) {
  std::visit([this](const auto& content) { receive(content); }, message);
}

void rollout_keeper::receive(const store_change& changed) {
  if (changed.number == follower_.revision()) return;
  next_reading_ = {};
  tick();
}

void rollout_keeper::receive(const leave_order& /*order*/) {
  if (!report(std::nullopt)) static_cast<void>(leader_.release());
}

error rollout_keeper::exchange() {
  const time_point now = deps_.node.now();
  const bool reads = leader_.is_leader() || now >= next_reading_;
  if (reads) next_reading_ = now + reading_period;
  error problem = reads ? follower_.read() : error{};
  if (!problem) problem = read_passed_rewards();
  if (!problem) problem = report_if_due();
  if (!problem && reads) problem = settle_first_plans();
  if (!problem) problem = hold_lease();
  if (!problem && reads && leader_.is_leader()) problem = advance_rollouts();
  return problem ? problem : advance_gates();
}

error rollout_keeper::read_passed_rewards() {
  const auto has_rewards = [](const auto& named) {
    return named.second.latest.splits() && named.second.latest.options.rewards;
  };
  if (std::ranges::none_of(*follower_.state()->plans, has_rewards)) return {};
  return read_tables(deps_.store, [this](sql_connection& connection) {
    for (const auto& reward :
         read_rewards(connection, deps_.versions.node().id, reward_sequence_)) {
      if (const auto router = deps_.versions.router_of(reward.service))
        router->split().add_reward({reward.call}, reward.value);
    }
  });
}

std::map<std::string, step_tally> rollout_keeper::own_tallies() const {
  std::map<std::string, step_tally> tallies = deps_.versions.own_tallies();
  for (auto& [name, tally] : tallies) {
    for (auto& [id, own] : tally.participants) {
      // So an idle node writes once a second.
      own.seen = std::chrono::floor<std::chrono::seconds>(own.seen);
      own.has_left = follower_.has_left_;
    }
  }
  for (auto& [name, seen] : deps_.gates.openings())
    tallies.emplace(tally_name_of_gate(name), std::move(seen.tally));
  return tallies;
}

error rollout_keeper::report_if_due() {
  const time_point now = deps_.node.now();
  const node_report current = deps_.versions.report();
  node_report shape = without_counts(current);
  const bool has_news = !heir_->waiting_rewards.empty() || own_tallies() != heir_->reported_tallies;
  // After a failure, also of the node's heartbeat, each tick tries again, so the problem stays known.
  is_report_due_ = is_report_due_ || follower_.presence_.is_cut_off();
  if (shape == reported_ && !is_report_due_ && !(has_news && now >= next_report_)) return {};
  error problem = report(current);
  is_report_due_ = static_cast<bool>(problem);
  if (problem) return problem;
  follower_.has_reported_ = true;
  next_report_ = now + report_time_of_a_node * std::ssize(*follower_.state()->others);
  reported_ = std::move(shape);
  return {};
}

// The tallies are taken within the transaction, so it cannot write back examples that an erasure has removed.
error rollout_keeper::report(const std::optional<node_report>& current) {
  const std::string& id = deps_.versions.node().id;
  reward_batch batch;
  batch.rewards.reserve(heir_->waiting_rewards.size());
  for (const queued_reward& queued : heir_->waiting_rewards) batch.rewards.push_back(queued.reward);
  std::map<std::string, step_tally> tallies;
  error problem = deps_.store.transaction([&](sql_connection& connection) {
    write_node(connection, id, current);
    tallies = own_tallies();
    for (const auto& [subject, tally] : tallies) {
      if (tally != heir_->reported_tallies[subject]) write_tally(connection, subject, id, tally);
    }
    if (!batch.rewards.empty()) write_rewards(connection, id, batch);
  });
  if (!problem) *heir_ = {{}, std::move(tallies)};
  return problem;
}

// Otherwise a new program would take over when the older nodes are restarted.
error rollout_keeper::settle_first_plans() const {
  const published<known_state>::version state = follower_.state();
  node_reports nodes = *state->others;
  nodes[deps_.versions.node().id] = reported_;
  for (const auto& named : reported_.services) {
    const std::string& name = named.first;
    const plan first = first_plan(nodes, name);
    if (state->plans->contains(name) || first.primary == named.second.first_version) continue;
    auto problem = deps_.store.transaction([&](sql_connection& connection) {
      if (!read_plan(connection, name)) write_plan(connection, name, first);
    });
    if (problem) return problem;
  }
  return {};
}

error rollout_keeper::hold_lease() {
  const time_point now = deps_.node.now();
  const auto is_open = [](const auto& named) { return named.second.latest.is_open(); };
  if (std::ranges::none_of(*follower_.state()->plans, is_open)) {
    next_lease_call_ = now;
    return leader_.release();
  }
  if (now < next_lease_call_) return {};
  next_lease_call_ = now + lease_period;
  return leader_.hold();
}

// A decision counts only if the plan is still the one that was judged, and the lease still this node's.
error rollout_keeper::advance_rollouts() {
  const store_time now = follower_.state()->now;
  const node_view view = deps_.versions.view();
  for (const auto& named : view.services) {
    const std::string& name = named.first;
    const plan& judged = named.second.current;
    plan next = judged;
    const change happened = advance(next, readiness_of(view.nodes, name, next.latest),
                                    named.second.tally, now, deps_.settings().ready_time);
    if (next == judged) continue;
    auto problem = commit("rollout", name, happened, [&](sql_connection& connection) {
      if (!leader_.confirm(connection) || read_plan(connection, name) != judged) return false;
      write_plan(connection, name, next);
      return true;
    });
    if (problem) return problem;
  }
  return {};
}

// Each node judges them, without the lease. A decision
// counts only if the rule is still the one that was judged, so it is made once, and never undoes a kill switch.
error rollout_keeper::advance_gates() {
  const published<known_state>::version state = follower_.state();
  for (const auto& named : deps_.gates.openings()) {
    const std::string& name = named.first;
    const gate_rule& judged = *named.second.stored;
    gate_rule next = judged;
    const change happened = advance_gate(next, named.second.objection,
                                         state->with_others(name, named.second.tally), state->now);
    if (happened.action.empty()) continue;
    auto problem = commit("gate", name, happened, [&](sql_connection& connection) {
      if (read_gate(connection, name) != judged) return false;
      next.opening->since = read_head(connection).now;  // The last reading may be a second old.
      write_gate(connection, name, next);
      return true;
    });
    if (problem) return problem;
  }
  return {};
}

error rollout_keeper::commit(std::string_view kind, const std::string& subject,
                             const change& happened,
                             const std::function<bool(sql_connection&)>& write) {
  bool is_written = false;
  error problem = deps_.store.transaction([&](sql_connection& connection) {
    is_written = write(connection);
    if (is_written) record_change(connection, kind, subject, happened, nullptr, deps_.random());
  });
  if (problem || happened.action.empty()) return problem;
  if (is_written) deps_.on_change(kind, subject, happened);
  return follower_.read();
}

}  // namespace troupe::rollouts
