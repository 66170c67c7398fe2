#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/thread_clock.hpp>
#include <troupe/service_options.hpp>
#include <troupe/simulated_server.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/http/http_server.hpp"

namespace troupe::detail {

class worker_seam;

/// What a simulation learns from the workers of services, and does to them. See `service_host`.
class simulated_work : public interface {
 public:
  [[nodiscard]] virtual std::shared_ptr<worker_seam> seam_of(const std::string& path,
                                                             const caf::actor_addr& worker) = 0;
  virtual void simulate_cost(duration cost) = 0;
  [[nodiscard]] virtual error check_blocking() const = 0;
  /// What workers have leaked since the node started. A simulation knows no other memory.
  [[nodiscard]] virtual std::uint64_t memory_bytes() const { return 0; }
  virtual void note_workers(const std::string& /*branch*/, const service_options& /*options*/) {}
  /// A call has got an id of its own.
  virtual void note_new_call(request_id /*id*/, const trace_id& /*trace*/) {}
};

/// The sockets by which a simulated node reaches the others. No function calls back before it has returned.
class simulated_links : public interface {
 public:
  struct listener {
    std::function<void(std::uint64_t socket, std::string address)> accepted;
    std::function<void(std::uint64_t socket, std::string bytes)> received;
    std::function<void(std::uint64_t socket)> closed;
  };

  [[nodiscard]] virtual std::string name() const = 0;
  [[nodiscard]] virtual std::string address() const = 0;
  /// The addresses of all nodes so far.
  [[nodiscard]] virtual std::vector<std::string> seeds() const = 0;
  virtual void listen(listener events) = 0;
  /// Closes all sockets, and ends `listen`.
  virtual void shut_down() = 0;
  [[nodiscard]] virtual std::uint64_t connect(const std::string& address) = 0;
  virtual void send(std::uint64_t socket, std::string_view bytes) = 0;
  virtual void close(std::uint64_t socket) = 0;
};

/// The clock and the faults of the database of a simulated node.
class simulated_store : public interface {
 public:
  /// A time of the simulation's own clock plus this is the time since 1970.
  static constexpr duration epoch = std::chrono::years(50);

  /// The clock of the database.
  [[nodiscard]] virtual time_point now() const = 0;
  /// The wall clock of the node's host, on the same scale.
  [[nodiscard]] virtual time_point host_time() const = 0;
  /// Changes with each failover.
  [[nodiscard]] virtual std::uint64_t generation() const = 0;
  /// The module says how to copy the file of a database, since a simulation may be built without one.
  virtual void allow_failover(void (*copy)(const std::string& from, const std::string& to)) = 0;
  /// Executes a call, unless a fault drops it. After an error it may have been executed.
  [[nodiscard]] virtual error use(const std::function<void()>& call) = 0;
};

/// They are null outside of simulations, and in those that do not play them.
struct simulated_services {
  std::shared_ptr<simulated_links> links = {};
  std::shared_ptr<simulated_store> store = {};
  simulated_server outside = {};
};

/// What a simulation gives a node in place of threads, clocks, sockets and the random device. Such a node
/// lacks the metrics of a process.
struct simulated_process {
  caf::actor_system& system;  // shared by all nodes; it outlives them
  actor_clock actor_time;
  std::shared_ptr<const thread_clock> thread_time;
  std::uint64_t boot = 0;  // see `request_id_generator`
  http::server_factory start_server;
  std::shared_ptr<simulated_work> work = {};  // may be null
  simulated_services surroundings = {};
  std::function<void(tracer&)> prepare_tracer =
      {};  // before the modules are constructed; may be empty
  duration clock_lead{0};  // by which its monotonic clock has begun ahead of the simulation's
};

}  // namespace troupe::detail
