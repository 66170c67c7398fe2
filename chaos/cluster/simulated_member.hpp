#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "chaos/engine/network/simulated_network.hpp"
#include "runtime/cluster/cluster_state.hpp"
#include "runtime/store/database.hpp"

namespace troupe::chaos {

/// What all members of a simulated cluster share.
struct cluster_world {
  static constexpr duration usual_store_latency = std::chrono::milliseconds(5);

  explicit cluster_world(std::uint64_t seed);

  rng random;
  event_queue events;
  simulated_network network;
  store::database tables;  // a real SQLite database in memory, whose clock is the virtual one
  bool is_store_down = false;
  std::set<std::size_t> hosts_without_store;
  duration max_store_latency = usual_store_latency;  // of a request, and again of its response
  std::vector<std::string> log;                      // of all members, with times
  bool keeps_log = true;
  std::uint64_t warnings = 0;  // in the logs, but for those that need no fault
  std::vector<std::string> violations;
  /// Is called for each request that a service begins. It may return an error as the response.
  std::function<error(std::size_t host, const cluster::wire::Call&)> on_execution = [](auto&&...) {
    return error{};
  };
  /// Is called for each request that changes a key, with the id of the last request in that state, or 0.
  std::function<void(const cluster::wire::Call&, std::uint64_t)> on_change = [](auto&&...) {};
  std::function<void(const cluster::wire::Frame&)> on_frame;  // that a member sends; may be null

  void write_log(std::string_view source, std::string_view text);
  void require(bool holds, std::string_view rule);
};

struct member_options {
  std::string name = {};                // empty: "node-" and the number of the host
  std::vector<std::size_t> seeds = {};  // hosts
  cluster_section settings = {};
  cluster::protocol_range protocol = {};
  duration clock_error{0};   // of its wall clock
  bool shares_store = true;  // Otherwise it opens the store only for a service that needs it.
  cluster::remembered_members remembered = {};
};

/// One process from its start to its end. It drives a `cluster_state` as the actor of a real node does.
///
/// Its stateless services respond with its name and the payload. A keyed service counts the requests for
/// each key. A singleton writes to the store five times a second, and never looks at the time.
class simulated_member final : public std::enable_shared_from_this<simulated_member>,
                               public socket_owner,
                               private cluster::network,
                               private cluster::local_services,
                               private cluster::lease_store {
 public:
  simulated_member(cluster_world& world, std::size_t host, const member_options& options);

  /// Runs the action in the process: at once, or when its pause ends.
  void run(event_queue::action work);
  void pause() { is_paused_ = true; }
  void resume();

  [[nodiscard]] cluster::cluster_state& state() noexcept { return state_; }
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] bool is_paused() const noexcept { return is_paused_; }
  [[nodiscard]] time_point resumed() const noexcept { return resumed_; }
  [[nodiscard]] bool runs_singleton() const {
    return fencing_ != 0 && world_.events.now() < valid_until_;
  }

  void accepted(std::uint64_t socket, const std::string& address) override;
  void received(std::uint64_t socket, std::string bytes) override;
  void closed(std::uint64_t socket) override;

  duration max_cost = std::chrono::milliseconds(5);  // of a request
  std::uint32_t extra_load = 0;
  cluster::local_actors* own_actors = nullptr;  // for watches
  std::uint64_t store_writes = 0;               // that it has begun
  std::map<std::string, std::uint64_t> logged;  // lines, by event

 private:
  [[nodiscard]] cluster::connection_id connect(const std::string& address) override;
  void establish(cluster::connection_id socket, const cluster::wire::Hello& hello) override {
    streams_.at(socket).establish(hello);
  }
  [[nodiscard]] error send(cluster::connection_id socket,
                           const cluster::wire::Frame& frame) override;
  [[nodiscard]] cluster::link_traffic traffic(cluster::connection_id socket) const override {
    return streams_.at(socket).traffic();
  }
  void close(cluster::connection_id socket) override;
  [[nodiscard]] bool may_use_name(cluster::connection_id, const std::string&) const override {
    return true;
  }
  void execute(cluster::wire::Call&& call, time_point deadline, cluster::call_control control,
               local_services::callback done) override;
  void run_key(const cluster::wire::Call& call, time_point deadline, cluster::key_state key,
               cluster::turn_callback done);
  void respond_after_cost(event_queue::action respond);
  [[nodiscard]] cluster::local_actors* actors() override { return own_actors; }
  [[nodiscard]] std::unique_ptr<cluster::key_memory> memory_of(const std::string& service) override;
  void set_lease(const std::string& service, std::uint64_t fencing,
                 time_point valid_until) override;
  [[nodiscard]] std::uint32_t load() const override { return open_requests_ + extra_load; }
  void execute(cluster::store_request request, lease_store::callback done) override;

  void read(std::uint64_t socket, std::string_view bytes);
  void flush(std::uint64_t socket);
  void run_after(duration delay, event_queue::action work);
  void check_lease(const std::string& service);
  void write_as_singleton(const std::string& service, std::uint64_t fencing);

  cluster_world& world_;
  std::size_t host_;
  std::string name_;
  std::string owner_;  // of its leases
  bool is_paused_ = false;
  time_point resumed_;
  std::vector<event_queue::action> postponed_;
  std::set<time_point> alarms_;
  std::uint32_t open_requests_ = 0;
  std::uint64_t fencing_ = 0;
  time_point valid_until_;
  std::map<std::uint64_t, cluster::link_stream> streams_;
  cluster::cluster_state state_;
};

}  // namespace troupe::chaos
