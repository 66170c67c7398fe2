#include "chaos/cluster/fault_rounds.hpp"

#include <troupe/support/text.hpp>

#include "chaos/cluster/workload.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

class round_player {
 public:
  explicit round_player(std::uint64_t seed) : cluster_(seed), size_(3 + random_.below(5)) {
    world_.network.max_latency = random_.chance(0.5) ? 1ms : 20ms;
    load_.begin();
    heal();
    world_.require(world_.warnings == 0, "a cluster without faults logs no warning");
  }

  void play(const std::string& scenario) {
    load_.expect(scenario == "planned"  ? expectation::success
                 : scenario == "resets" ? expectation::no_lost_change
                                        : expectation::nothing);
    world_.events.run_for(random_.between(0s, 1s));
    world_.write_log("SCENARIO", scenario);
    load_.allow_slow_handshakes(std::set<std::string>{"storm", "bad-network"}.contains(scenario));
    load_.allow_second_cluster(scenario == "storm");
    if (scenario == "restart") {
      cluster_.kill(any_host());
      world_.events.run_for(random_.between(0s, 4s));
    } else if (scenario == "broken-link") {
      break_link();
    } else if (scenario == "bad-network") {
      degrade_network();
    } else if (scenario == "store-outage") {
      take_store_from_all();
    } else if (scenario == "lost-store") {
      take_store_from_one();
    } else if (scenario == "slow-store") {
      slow_down_store();
    } else if (scenario == "planned") {
      change_as_planned();
    } else if (scenario == "resets") {
      reset_links_during_handovers();
    } else if (scenario == "storm") {
      for (int step = 0; step < 25; ++step) disturb();
    } else {
      lose_minority(scenario);
    }
    heal();
  }

  [[nodiscard]] bool has_failed() const { return !world_.violations.empty(); }

  rounds_report finish() {
    load_.finish();
    return {.violations = world_.violations,
            .log = world_.log,
            .times = times_,
            .calls = load_.calls(),
            .accepted_writes = load_.accepted_writes(),
            .fenced_writes = world_.tables.status().fenced_writes,
            .events = world_.events.count()};
  }

 private:
  std::size_t any_host() { return random_.below(size_); }

  void start(std::size_t host) {
    cluster_.start(host, {.seeds = {0, 1, 2}, .clock_error = random_.between(-300s, 300s)});
  }

  void await(const std::string& goal, time_point since, duration limit,
             const std::function<bool()>& condition) {
    const bool reached =
        cluster_.run_until(condition, since + limit - world_.events.now()).has_value();
    world_.require(reached, concat({goal, " within ", std::to_string(limit / 1s), " s"}));
    times_[goal].push_back(world_.events.now() - since);
  }

  void heal() {
    world_.write_log("SCENARIO", "healing");
    world_.network.heal();
    world_.network.loss = 0;
    world_.is_store_down = false;
    world_.hosts_without_store.clear();
    for (std::size_t host = 0; host < size_; ++host) {
      if (!cluster_.members.contains(host)) start(host);
      cluster_[host].resume();
      set_draining(host, false);
    }
    const auto healed = world_.events.now();
    await("all agree after healing", healed, 5s, [&] { return cluster_.agrees(); });
    await("all is served after healing", healed, 10s, load_.call_everything(cluster_.hosts()));
    // A lease may still end, or a link time out, because of what was before.
    world_.events.run_for(5s);
    world_.require(cluster_.run_until(load_.call_everything(cluster_.hosts()), 6s).has_value(),
                   "all stays served");
  }

  void set_draining(std::size_t host, bool is_draining) {
    auto& process = cluster_[host];
    process.run([&process, is_draining] { process.state().set_draining(is_draining); });
  }

  // Half of the time the owner of the singleton is among them.
  host_set choose_minority(std::size_t count) {
    host_set chosen;
    for (const auto& [host, process] : cluster_.members) {
      if (process->runs_singleton() && random_.chance(0.5)) chosen.insert(host);
    }
    while (chosen.size() < count) chosen.insert(any_host());
    return chosen;
  }

  void lose_minority(const std::string& scenario) {
    const auto minority =
        choose_minority(scenario == "isolate" ? 1 : 1 + random_.below((size_ - 1) / 2));
    auto majority = cluster_.hosts();
    for (const auto host : minority) {
      majority.erase(host);
      if (scenario == "kill") cluster_.kill(host);
      if (scenario == "pause") cluster_[host].pause();
    }
    const bool is_partition = scenario != "kill" && scenario != "pause";
    const bool outgoing = random_.chance(0.5);
    if (is_partition)
      cluster_.isolate(minority, scenario != "one-way" || outgoing,
                       scenario != "one-way" || !outgoing);

    const auto began = world_.events.now();
    std::map<std::size_t, std::uint64_t> evictions;
    for (const auto host : majority) evictions[host] = cluster_[host].state().members().evictions();
    // The minority notices it within 2 s, and a singleton's last write follows 200 ms later.
    world_.events.after(2200ms, [this] {
      for (const auto& [host, process] : cluster_.members) process->store_writes = 0;
    });
    await("the failure is noticed", began, 2s,
          [&] { return all_see(majority, minority, &cluster::member::is_suspect); });
    const auto served = load_.call_everything(majority);
    await("the members are declared down", began, 5s,
          [&] { return all_see(majority, minority, &cluster::member::is_gone); });
    await("all is served elsewhere", began, 10s, served);
    world_.events.run_for(random_.between(0s, 3s));
    for (const auto& [host, count] : evictions) {
      world_.require(cluster_[host].state().members().evictions() == count,
                     "no member of the majority is evicted");
    }
    if (is_partition) check_minority(minority, majority);
  }

  void check_minority(const host_set& minority, const host_set& majority) {
    world_.require(all_see(minority, majority, &cluster::member::is_up),
                   "a minority declares nobody down");
    for (const auto host : minority) {
      world_.require(cluster_[host].state().view().partitioned,
                     "a minority knows that it is partitioned");
      world_.require(cluster_[host].store_writes == 0, "a minority writes nothing shared");
    }
  }

  bool all_see(const host_set& observers, const host_set& observed,
               const std::function<bool(const cluster::member&)>& holds) {
    return std::ranges::all_of(observers, [&](std::size_t observer) {
      return std::ranges::all_of(
          observed, [&](std::size_t host) { return holds(*cluster_.seen_by(observer, host)); });
    });
  }

  void break_link() {
    const auto declared = cluster_.count(cluster::event::declared_down);
    const auto from = any_host();
    for (std::size_t links = size_ < 6 ? 1 : 2; links > 0; --links)
      world_.network.cut(from, (from + 1 + random_.below(size_ - 1)) % size_);
    world_.events.run_for(2s);
    load_.expect(expectation::success);
    world_.events.run_for(8s);
    load_.expect(expectation::nothing);
    world_.require(cluster_.count(cluster::event::declared_down) == declared,
                   "one broken link evicts nobody");
  }

  void degrade_network() {
    const auto declared = cluster_.count(cluster::event::declared_down);
    world_.network.loss = 0.05;
    for (int step = 0; step < 6; ++step) {
      auto& process = cluster_[any_host()];
      process.pause();
      world_.events.run_for(2s);
      process.resume();
      world_.events.run_for(random_.between(1s, 4s));
    }
    world_.require(cluster_.count(cluster::event::declared_down) == declared,
                   "loss and pauses of 2 s evict nobody");
  }

  std::uint64_t withdrawals() {
    std::uint64_t total = 0;
    for (const auto& [host, process] : cluster_.members) total += process->logged["placement_left"];
    return total;
  }

  void take_store_from_all() {
    const std::uint64_t before = withdrawals();
    world_.is_store_down = true;
    world_.events.run_for(random_.between(100ms, 8s));
    world_.require(withdrawals() == before, "no key moves if all have lost the store");
  }

  // A write without a response may renew the lease of the singleton until the member withdraws.
  void take_store_from_one() {
    world_.hosts_without_store = choose_minority(1);
    const time_point began = world_.events.now();
    world_.events.run_for(cluster_section().lease_time);
    await("others serve its keys", began, 15s, load_.call_everything(cluster_.hosts()));
  }

  // Leases and keys change their owners meanwhile.
  void slow_down_store() {
    const duration latency = random_.between(50ms, cluster_section().lease_time);
    world_.max_store_latency = latency;
    for (int step = 0; step < 6; ++step) {
      set_draining(any_host(), random_.chance(0.5));
      world_.events.run_for(random_.between(0s, 4s));
    }
    world_.max_store_latency = cluster_world::usual_store_latency;
    world_.events.run_for(2 * latency);
  }

  // The changes overlap. The first host only serves, so that there is always a place for the keys.
  void change_as_planned() {
    host_set leaving;
    const auto end_departed = [&] {
      std::erase_if(leaving, [&](std::size_t host) {
        const bool has_departed = cluster_[host].state().has_departed();
        if (has_departed) cluster_.kill(host);
        return has_departed;
      });
      return leaving.empty();
    };
    for (int step = 0; step < 12; ++step) {
      const auto host = 1 + random_.below(size_ - 1);
      if (!cluster_.members.contains(host)) {
        start(host);
      } else if (random_.chance(0.5)) {
        set_draining(host, !cluster_[host].state().view().draining);
      } else if (leaving.insert(host).second) {
        cluster_[host].run([&] { cluster_[host].state().leave(world_.events.now() + 5s); });
      }
      world_.events.run_for(random_.between(0ms, random_.chance(0.3) ? 30ms : 1s));
      end_departed();
    }
    await("a member leaves", world_.events.now(), 3s, end_departed);
  }

  // A link that ends before the reply to a handover leaves the key on two nodes.
  void reset_links_during_handovers() {
    for (int step = 0; step < 30; ++step) {
      const auto host = any_host();
      set_draining(host, !cluster_[host].state().view().draining);
      world_.events.run_for(random_.between(0ms, 2 * world_.network.max_latency));
      cluster_[host].run(
          [&] { cluster_[host].state().links().disconnect(cluster_[any_host()].name()); });
      world_.events.run_for(random_.exponential(100ms));
    }
  }

  void disturb() {
    const auto host = any_host();
    if (!cluster_.members.contains(host)) return start(host);
    switch (random_.below(8)) {
      case 0: cluster_.kill(host); break;
      case 1: cluster_[host].pause(); break;
      case 2: cluster_[host].resume(); break;
      case 3: cluster_.isolate({host, any_host()}); break;
      case 4: world_.network.cut(host, any_host()); break;
      case 5: world_.network.heal(); break;
      case 6: set_draining(host, random_.chance(0.5)); break;
      default: world_.is_store_down = random_.chance(0.3);
    }
    world_.events.run_for(random_.exponential(1s));
  }

  simulated_cluster cluster_;
  cluster_world& world_ = cluster_.world;
  rng& random_ = world_.random;
  std::size_t size_;
  cluster_load load_{cluster_};
  std::map<std::string, std::vector<duration>> times_;
};

}  // namespace

rounds_report play_rounds(std::uint64_t seed, int rounds,
                          const std::vector<std::string>& scenarios) {
  round_player player(seed);
  rng choice(~seed);
  for (int round = 0; round < rounds && !player.has_failed(); ++round)
    player.play(scenarios[choice.below(scenarios.size())]);
  return player.finish();
}

}  // namespace troupe::chaos
