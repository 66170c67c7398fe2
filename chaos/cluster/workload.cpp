#include "chaos/cluster/workload.hpp"

#include <troupe/support/text.hpp>

#include <utility>

namespace troupe::chaos {
namespace {

constexpr duration call_time = std::chrono::seconds(2);
constexpr duration mean_call_gap = std::chrono::milliseconds(15);
constexpr int keys_per_service = 6;

}  // namespace

cluster_load::cluster_load(simulated_cluster& target) : cluster_(target), world_(target.world) {
  using cluster::wire::Offer;
  cluster_.add_service("repeatable", Offer::STATELESS, true);
  cluster_.add_service("once", Offer::STATELESS);
  cluster_.add_service("in-memory", Offer::KEYED_IN_MEMORY);
  cluster_.add_service("in-store", Offer::KEYED_IN_STORE, true,
                       {.idle_time = world_.random.chance(0.5) ? mean_call_gap : duration{0}});
  cluster_.add_service("singleton", Offer::SINGLETON);
  world_.on_execution = [this](std::size_t host, const cluster::wire::Call& call) {
    world_.require(call.service() == "repeatable" || call.service() == "in-store" ||
                       executed_.insert(call.request_id()).second,
                   "a request that must not be repeated is executed once at most");
    world_.require(call.service() != "singleton" || cluster_[host].runs_singleton(),
                   "only the owner of the lease serves a singleton");
    check_lateness(call);
    return error{};
  };
  world_.on_change = [this](const cluster::wire::Call& call, std::uint64_t predecessor) {
    if (call.service() != "in-memory") return;
    if (allows_second_cluster_) return void(succession_ = {});
    world_.require(succession_.add({.key = call.key(),
                                    .request = call.request_id(),
                                    .predecessor = predecessor,
                                    .call_time = deadlines_.at(call.request_id()) - call_time,
                                    .time = world_.events.now()}),
                   "no key in memory has two owners");
  };
}

std::vector<cluster_load::target_key> cluster_load::targets() const {
  std::vector<target_key> out{{"repeatable"}, {"repeatable", "key"}, {"once"}, {"singleton"}};
  for (int index = 0; index < keys_per_service; ++index) {
    out.push_back({"in-store", std::to_string(index)});
    out.push_back({"in-memory", concat({std::to_string(period_), "/", std::to_string(index)})});
  }
  return out;
}

void cluster_load::expect(expectation next) {
  if (std::exchange(expected_, next) != next) ++period_;
}

void cluster_load::begin() {
  if (!is_running_) return;
  world_.events.after(world_.random.exponential(mean_call_gap), [this] { begin(); });
  const auto& members = cluster_.members;
  const auto owners = std::ranges::count_if(
      members, [](const auto& entry) { return entry.second->runs_singleton(); });
  world_.require(owners <= 1, "no two members run the singleton at the same time");
  if (members.empty()) return;
  const auto& [host, caller] =
      *std::next(members.begin(), static_cast<int>(world_.random.below(members.size())));
  // A load balancer sends nothing to a node that drains.
  if (caller->is_paused() || caller->state().members().self().record.draining()) return;
  const auto choices = targets();
  call(host, choices[world_.random.below(choices.size())], [](bool) {});
}

void cluster_load::call(std::size_t host, const target_key& target,
                        std::function<void(bool)> done) {
  auto& caller = cluster_[host];
  const auto id = ++last_call_;
  const auto deadline = world_.events.now() + call_time;
  auto& counts = counts_.try_emplace(target.key, std::set<std::uint64_t>{0}).first->second;
  deadlines_[id] = deadline;
  open_calls_[id] = caller.weak_from_this();
  cluster::call_request request{
      .call = {}, .deadline = deadline, .done = {}, .hedge_after = std::chrono::milliseconds(50)};
  request.call.set_service(target.service);
  request.call.set_key(target.key);
  request.call.set_request_id(id);
  // It goes in pieces.
  if (target.service == "once" && id % 8 == 0) request.call.set_payload(std::string(200'000, 'x'));
  request.done = [=, this, &caller, &counts, count_before = *counts.rbegin(), period = period_,
                  done = std::move(done)](const cluster::wire::Reply& reply) {
    world_.require(open_calls_.erase(id) == 1, "no call gets two replies");
    world_.require(world_.events.now() <= std::max(deadline, caller.resumed()),
                   "each call gets its reply in time");
    const auto problem = cluster::error_in(reply);
    const auto expected = period == period_ ? expected_ : expectation::nothing;
    if (problem) {
      world_.require(expected != expectation::success,
                     concat({"planned changes cost no call: ", target.service, " from ",
                             caller.name(), ": ", problem.text}));
    } else if (target.service == "in-store" ||
               (target.service == "in-memory" && expected != expectation::nothing)) {
      const auto count = std::stoull(reply.payload());
      world_.require(counts.insert(count).second && count > count_before,
                     concat({"no key of ", target.service, " loses a change"}));
    }
    done(!problem);
  };
  caller.run([&caller, request] { caller.state().outgoing().start(request); });
}

void cluster_load::call_until_success(std::size_t host, const target_key& target,
                                      const std::shared_ptr<int>& missing) {
  if (!is_running_ || !cluster_.members.contains(host)) return;
  call(host, target, [=, this](bool succeeded) {
    if (succeeded) {
      --*missing;
    } else {
      world_.events.after(mean_call_gap, [=, this] { call_until_success(host, target, missing); });
    }
  });
}

std::function<bool()> cluster_load::call_everything(const host_set& callers) {
  const auto missing = std::make_shared<int>(0);
  for (const auto host : callers) {
    for (const auto& target : targets()) {
      ++*missing;
      call_until_success(host, target, missing);
    }
  }
  return [missing] { return *missing == 0; };
}

void cluster_load::finish() {
  is_running_ = false;
  world_.events.run_for(2 * call_time);
  for (const auto& [id, caller] : open_calls_)
    world_.require(caller.expired(), "each call gets a reply");
  std::uint64_t keys = 0;
  for (const auto& [host, process] : cluster_.members) {
    check_counts(*process);
    const auto view = process->state().view();
    keys += view.keys;
    world_.require(view.open_calls == 0, "a node at rest holds no call");
    world_.require(view.connections == cluster_.members.size() - 1,
                   "a node at rest has one connection for each other member");
  }
  // Two of the counted keys belong to services without state.
  world_.require(keys + 2 <= counts_.size(), "a key at rest is in the memory of one node at most");
  check_history();
}

void cluster_load::check_lateness(const cluster::wire::Call& call) {
  constexpr int max_hops = 2;
  constexpr duration max_pause = std::chrono::seconds(30);
  const duration fastest_frame = has_slow_handshakes_ ? cluster::link_table::handshake_intervals *
                                                            cluster_section().heartbeat_interval
                                                      : world_.network.max_latency;
  const duration tolerance = fastest_frame + max_pause / cluster::peer_clock::drift_divisor;
  world_.require(world_.events.now() <= deadlines_.at(call.request_id()) + max_hops * tolerance,
                 "no request begins after the deadline of its caller");
}

void cluster_load::check_counts(simulated_member& process) {
  using cluster::event;
  for (const auto& [kind, name] : {std::pair{event::suspected, "member_suspect"},
                                   {event::stalled, "node_stalled"},
                                   {event::link_lost, "link_lost"},
                                   {event::connect_failed, "connect_failed"},
                                   {event::lease_acquired, "lease_acquired"},
                                   {event::lease_lost, "lease_ended"}}) {
    const auto counted = process.state().context().counters.events[static_cast<std::size_t>(kind)];
    const auto logged = process.logged[name];
    // Only some of the failed attempts to connect are logged.
    world_.require(kind == event::connect_failed ? counted >= logged : counted == logged,
                   concat({"metrics and log agree on ", name}));
  }
}

// The value of a singleton's write is the name of its writer.
void cluster_load::check_history() {
  const auto rows = world_.tables.query([](store::sql_connection& connection) {
    return connection.execute(R"(
        SELECT count(*), total(fencing < earlier_fencing OR (lease = 'singleton' AND fencing = earlier_fencing AND value != earlier_value))
        FROM (SELECT *, lag(fencing) OVER by_time AS earlier_fencing, lag(value) OVER by_time AS earlier_value
              FROM history WINDOW by_time AS (PARTITION BY lease ORDER BY time_ms, rowid)))");
  });
  accepted_writes_ = std::stoull(rows->at(0).at(0));
  world_.require(std::stod(rows->at(0).at(1)) == 0, "no former owner writes after a later one");
}

}  // namespace troupe::chaos
