#include "runtime/modules/rollouts/store_follower.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr const char* lease_name = "rollouts:judge";
constexpr duration lease_time = 3s;
constexpr duration lease_period = 1s;
constexpr duration heartbeat_period = 2s;
constexpr duration others_period = 1s;
// Transactions run one at a time, so each node reports less often the more there are.
constexpr duration report_time_of_a_node = 30ms;
constexpr std::size_t max_waiting_rewards = 10'000;

bool has_open_rollout(const plan_map& plans) {
  return std::ranges::any_of(plans, [](const auto& each) { return each.second.latest.is_open(); });
}

// Another node has the lease, which is no problem.
error unless_fenced(const error& problem) {
  return problem.code == errc::fenced ? error{} : problem;
}

node_report without_counts(node_report report) {
  for (auto& [name, service] : report.services) {
    for (auto& [version, own] : service.versions) own.requests = own.errors = 0;
  }
  return report;
}

}  // namespace

bool store_follower::is_awake() const {
  if (!is_awake_ && (deps_.versions.has_versions_of_program() || deps_.store.exists()))
    is_awake_ = true;
  return is_awake_;
}

void store_follower::tick() {
  const std::lock_guard hold(tick_lock_);
  const bool uses_store = !has_left_ && is_awake();
  const error problem = uses_store ? exchange() : error{};
  if (problem || !uses_store) deps_.versions.apply();
  const std::lock_guard hold_status(status_lock_);
  problem_ = problem.text;
}

error store_follower::exchange() {
  const time_point now = deps_.now();
  const bool with_others = lease_ || now >= next_reading_of_others_;
  if (auto problem = read(with_others)) return problem;
  if (with_others) next_reading_of_others_ = now + others_period;
  if (auto problem = report()) return problem;
  if (auto problem = with_others ? settle_first_plans() : error{}) return problem;
  if (auto problem = hold_lease()) return problem;
  return lease_ && with_others ? advance_rollouts() : error{};
}

// After an error the next tick reads it, and reports the problem.
void store_follower::catch_up() {
  is_awake_ = true;
  static_cast<void>(read(true));
}

error store_follower::read(bool with_others) {
  const std::lock_guard hold(reading_lock_);
  known_state state = deps_.versions.state();
  table_head head;
  std::optional<gate_table::rule_map> gates;
  auto problem = read_tables(deps_.store, [&](sql_connection& connection) {
    head = read_head(connection);
    if (head.revision != revision_) {
      state.plans = std::make_shared<const plan_map>(read_plans(connection));
      gates = read_gates(connection);
    }
    if (with_others) read_others(connection, state);
    read_passed_rewards(connection, *state.plans);
  });
  if (problem) return problem;
  state.now = head.now;
  if (gates) report_rollbacks(*deps_.versions.state().plans, state);
  if (gates) deps_.gates.set_stored(*std::move(gates));
  deps_.versions.set_state(std::move(state));
  revision_ = head.revision;
  return {};
}

// Each node reports them, because the judge may die right after its decision. A node that starts reports a fresh one.
void store_follower::report_rollbacks(const plan_map& before, const known_state& after) const {
  for (const auto& [service, current] : *after.plans) {
    const rollout& latest = current.latest;
    const auto earlier = before.find(service);
    const bool is_known = earlier != before.end() && earlier->second.latest == latest;
    if (latest.phase == rollout_phase::rolled_back && !is_known && after.now - latest.since < 2min)
      deps_.on_rollback(service, latest);
  }
}

void store_follower::read_others(sql_connection& connection, known_state& state) {
  const std::string& id = deps_.versions.node().id;
  state.others = std::make_shared<const node_reports>(read_other_nodes(connection, id));
  auto tallies = std::make_shared<std::map<std::string, step_tally>>();
  for (const auto& [service, each] : *state.plans) {
    if (!each.latest.is_activation())
      tallies->emplace(service, read_other_tallies(connection, service, each.latest, id));
  }
  state.tallies = std::move(tallies);
  const auto owner = connection.execute(
      "SELECT owner FROM troupe_leases WHERE name = $1 AND expires_ms > troupe_now()",
      {lease_name});
  const std::lock_guard hold(status_lock_);
  judge_ = owner.empty() ? "" : owner[0].at(0);
}

void store_follower::read_passed_rewards(sql_connection& connection, const plan_map& plans) {
  const auto has_rewards = [](const auto& each) {
    return each.second.latest.splits() && each.second.latest.options.rewards;
  };
  if (std::ranges::none_of(plans, has_rewards)) return;
  for (const auto& reward : read_rewards(connection, deps_.versions.node().id, reward_sequence_)) {
    if (const auto router = deps_.versions.router_of(reward.service))
      router->split().add_reward({reward.call}, reward.value);
  }
}

error store_follower::report(bool is_last) {
  const time_point now = deps_.now();
  const node_report current = deps_.versions.report();
  node_report shape = without_counts(current);
  auto tallies = deps_.versions.own_tallies();
  std::unique_lock hold(status_lock_);
  const bool has_news = tallies != reported_tallies_ || !waiting_rewards_.rewards.empty();
  if (!is_last && shape == reported_ && now < next_heartbeat_ && !(has_news && now >= next_report_))
    return {};
  const reward_batch rewards = waiting_rewards_;
  hold.unlock();
  const std::string& id = deps_.versions.node().id;
  auto problem = deps_.store.transaction([&](sql_connection& connection) {
    write_node(connection, id, is_last ? std::nullopt : std::optional(current));
    for (const auto& [service, tally] : tallies) {
      if (tally != reported_tallies_[service]) write_tally(connection, service, id, tally);
    }
    if (!rewards.rewards.empty()) write_rewards(connection, id, rewards);
  });
  // After a failure each tick tries again, so the problem stays known.
  next_heartbeat_ = problem ? now : now + heartbeat_period;
  if (problem) return problem;
  next_report_ = now + report_time_of_a_node * std::ssize(*deps_.versions.state().others);
  reported_ = std::move(shape);
  reported_tallies_ = std::move(tallies);
  hold.lock();
  std::vector<passed_reward>& waiting = waiting_rewards_.rewards;
  waiting.erase(waiting.begin(), waiting.begin() + std::ssize(rewards.rewards));
  return {};
}

// Otherwise a new program would take over when the older nodes are restarted.
error store_follower::settle_first_plans() {
  const known_state state = deps_.versions.state();
  node_reports nodes = *state.others;
  nodes[deps_.versions.node().id] = reported_;
  for (const auto& each : reported_.services) {
    const std::string& name = each.first;
    const plan first = first_plan(nodes, name);
    if (state.plans->contains(name) || first.primary == each.second.first_version) continue;
    auto problem = deps_.store.transaction([&](sql_connection& connection) {
      if (!read_plan(connection, name)) write_plan(connection, name, first);
    });
    if (problem) return problem;
  }
  return {};
}

error store_follower::hold_lease() {
  const time_point now = deps_.now();
  if (!has_open_rollout(*deps_.versions.state().plans)) {
    const error problem = lease_ ? std::exchange(lease_, std::nullopt)->release() : error{};
    next_lease_call_ = now;
    return unless_fenced(problem);
  }
  if (now < next_lease_call_) return {};
  const version_table::identity& node = deps_.versions.node();
  const std::string owner = concat({node.name, "#", node.id});
  std::unique_lock hold(status_lock_);
  const bool is_free = judge_.empty() || judge_ == owner;
  hold.unlock();
  error problem;
  if (lease_) {
    problem = lease_->renew(lease_time);
  } else if (is_free) {
    auto acquired = deps_.store.acquire(lease_name, owner, lease_time);
    if (acquired) {
      lease_ = *std::move(acquired);
    } else {
      problem = acquired.error();
    }
  }
  if (problem) lease_.reset();
  if (lease_ || problem) next_lease_call_ = now + lease_period;
  return unless_fenced(problem);
}

// A decision counts only if the plan is still the one that was judged, and the lease still this node's.
error store_follower::advance_rollouts() {
  const store_time now = deps_.versions.state().now;
  const node_view view = deps_.versions.view();
  for (const auto& each : view.services) {
    const std::string& name = each.first;
    const plan& judged = each.second.current;
    plan next = judged;
    const change happened = advance(next, readiness_of(view.nodes, name, next.latest),
                                    each.second.tally, now, deps_.settings().ready_time);
    if (next == judged) continue;
    bool is_written = false;
    auto problem = deps_.store.transaction([&](sql_connection& connection) {
      const auto held =
          connection.execute("SELECT 1 FROM troupe_leases WHERE name = $1 AND fencing = $2",
                             {lease_name, static_cast<std::int64_t>(lease_->fencing())});
      if (held.empty() || read_plan(connection, name) != judged) return;
      write_plan(connection, name, next);
      record_change(connection, "rollout", name, happened, nullptr, deps_.random());
      is_written = true;
    });
    if (problem) return problem;
    if (!is_written || happened.action.empty()) continue;
    deps_.on_change(name, happened);
    if (auto late = read(false)) return late;
  }
  return {};
}

// If that fails, the report and the lease run out by themselves.
void store_follower::leave() {
  has_left_ = true;
  const std::unique_lock hold(tick_lock_, 100ms);  // A store that hangs must not delay the stop.
  if (!hold || revision_ < 0 || !problem().empty() || report(true)) return;
  if (lease_) static_cast<void>(lease_->release());
}

bool store_follower::pass_on(passed_reward reward) {
  const std::lock_guard hold(status_lock_);
  if (waiting_rewards_.rewards.size() >= max_waiting_rewards) return false;
  waiting_rewards_.rewards.push_back(std::move(reward));
  return true;
}

std::string store_follower::problem() const {
  const std::lock_guard hold(status_lock_);
  if (problem_.empty()) return {};
  return concat({revision_ < 0 ? "this node runs its first versions and the defaults of its gates: "
                               : "this node keeps its last split and gates: ",
                 problem_});
}

std::string store_follower::judge() const {
  const std::lock_guard hold(status_lock_);
  return judge_.substr(0, judge_.rfind('#'));
}

}  // namespace troupe::rollouts
