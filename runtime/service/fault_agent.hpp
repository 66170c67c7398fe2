#pragma once

#include <troupe/process.hpp>

#include "runtime/service/worker/worker_seam.hpp"

namespace troupe::detail {

/// The seam of a worker in a live test. A worker in the node suffers in `before_handler`; an isolated one asks
/// `next_fault`, and passes that on to its process.
class live_seam : public worker_seam {
 public:
  struct request_fault {
    process_fault defect = process_fault::none;
    duration delay{0};
    error failure = {};
  };

  /// Counts as an effect. It waits for the harness if the job may be poisoned.
  [[nodiscard]] virtual request_fault next_fault(const service_job& job) = 0;
  [[nodiscard]] virtual bool is_slow() const = 0;
  /// The process of an isolated worker has started.
  virtual void note_hello() = 0;
};

/// Injects the faults that a chaos harness orders. It exists only in a process that the harness has started with an
/// `agent_setup`, and has no port and no route: it connects to the harness, whose side is `chaos::node_agent`.
///
///   orders:    list; kill, cure {path}; plant {path, defect}; sicken {path, delay}; end_hangs
///   reports:   actors; service; listening {port}; planted, sick {path}
///   requests:  poison {path, ends_node, time_left, timer} -> {defect}; store -> {delay}
///
/// Times are in nanoseconds. Thread-safe.
class fault_agent : public interface {
 public:
  /// Gives the next request of an isolated worker a defect. Returns false if it cannot have that one.
  using planter = std::function<bool(process_fault)>;

  /// Null in production and in worker processes. Throws std::runtime_error if the harness is gone.
  [[nodiscard]] static fault_agent* of_this_process();

  virtual void note_actor(const std::string& path, const caf::actor_addr& started) = 0;
  virtual void note_service(const std::string& branch, const service_options& options) = 0;
  virtual void note_listening(std::uint16_t http_port) = 0;
  /// `plant` is empty unless the worker is isolated.
  [[nodiscard]] virtual std::shared_ptr<live_seam> seam_of(const std::string& path,
                                                           planter plant) = 0;
  /// Executes a call to the database as the faults allow. After an error it may have been executed.
  [[nodiscard]] virtual error use_store(duration timeout, const std::function<void()>& call) = 0;
};

}  // namespace troupe::detail
