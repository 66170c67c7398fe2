#pragma once

#include "chaos/cluster/key_succession.hpp"
#include "chaos/cluster/simulated_cluster.hpp"

namespace troupe::chaos {

/// What must hold in a scenario, besides the rules that always do. Each includes those before it.
enum class expectation : std::uint8_t {
  nothing,
  no_lost_change,  // of a key in memory
  success          // of every call
};

/// Calls each kind of service from all members, and checks what must hold whatever the faults are:
///
/// - Each call gets exactly one reply, by its deadline unless its caller was paused.
/// - A request that must not be repeated is executed once at most.
/// - The counter of a key in the store never repeats a number or goes back.
/// - The same holds for a key in memory, as long as members come and go as planned.
/// - No key in memory has two owners, unless restarted seeds may have formed a second cluster.
/// - No request begins on a key after its deadline, and at rest one node at most has a key in its memory.
/// - No request begins later after the deadline of its caller than `peer_clock` allows.
/// - Metrics and log tell of the same events.
/// - A member trusts a lease only for as long as the store has granted it.
/// - No two members run the singleton at the same time, and no former owner writes after a later one.
class cluster_load {
 public:
  /// Adds the services, so it must exist before the members start.
  explicit cluster_load(simulated_cluster& target);

  void begin();
  void expect(expectation next);
  /// A link whose frames have all been slow knows the clock of its peer only as well as its handshake.
  void allow_slow_handshakes(bool is_allowed) { has_slow_handshakes_ = is_allowed; }
  void allow_second_cluster(bool is_allowed) { allows_second_cluster_ = is_allowed; }
  /// Calls each service and key from each of the hosts, again and again until that succeeds. The
  /// function that it returns says whether all have.
  [[nodiscard]] std::function<bool()> call_everything(const host_set& callers);
  /// Stops the calls, waits for the open ones, and reads the history of the database.
  void finish();

  [[nodiscard]] std::uint64_t calls() const noexcept { return last_call_; }
  [[nodiscard]] std::uint64_t accepted_writes() const noexcept { return accepted_writes_; }

 private:
  struct target_key {
    std::string service;
    std::string key = {};
  };

  [[nodiscard]] std::vector<target_key> targets() const;
  void call(std::size_t host, const target_key& target, std::function<void(bool)> done);
  void call_until_success(std::size_t host, const target_key& target,
                          const std::shared_ptr<int>& missing);
  void check_counts(simulated_member& process);
  void check_lateness(const cluster::wire::Call& call);
  void check_history();

  simulated_cluster& cluster_;
  cluster_world& world_;
  bool is_running_ = true;
  bool has_slow_handshakes_ = false;
  bool allows_second_cluster_ = false;
  key_succession succession_;
  expectation expected_ = expectation::nothing;
  int period_ = 0;  // Each change of the expectation begins a period with new keys in memory.
  std::uint64_t last_call_ = 0;
  std::uint64_t accepted_writes_ = 0;
  std::map<std::uint64_t, std::weak_ptr<simulated_member>> open_calls_;
  std::map<std::uint64_t, time_point> deadlines_;
  std::set<std::uint64_t> executed_;
  std::map<std::string, std::set<std::uint64_t>> counts_;  // that callers have received, by key
};

}  // namespace troupe::chaos
