#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/thread_clock.hpp>

#include <cstdint>
#include <memory>

#include "runtime/http/http_server.hpp"

namespace troupe::detail {

/// What a simulation learns from the workers of services, and does to them. See `service_host`.
class simulated_work : public interface {
 public:
  virtual void begin_request() = 0;
  virtual void simulate_cost(duration cost) = 0;
  [[nodiscard]] virtual error check_blocking() const = 0;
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
};

}  // namespace troupe::detail
