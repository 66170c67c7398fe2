#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/module/node_lifecycle.hpp>
#include <troupe/result.hpp>
#include <troupe/service_options.hpp>
#include <troupe/support/awaited_value.hpp>

#include <functional>
#include <optional>

#include "runtime/node/tree_parts.hpp"

namespace troupe::detail {

class worker_seam;

/// The node in which services run. Services know it only by this interface, because the handles of a
/// simulation outlast the crashes of their node. Thread-safe.
class service_host : public interface {
 public:
  /// To be used only with a permit, like `system`.
  [[nodiscard]] virtual const tree_parts& parts() const = 0;
  [[nodiscard]] virtual caf::actor_system& system() const = 0;
  /// Permission to use the node. Returns an error while it starts or stops, and after it was
  /// destroyed.
  [[nodiscard]] virtual result<node_lifecycle::permit> enter() const = 0;
  /// The same for calls that belong to an accepted request, which are still allowed while the node
  /// waits for its open requests.
  [[nodiscard]] virtual result<node_lifecycle::permit> enter_nested() const { return enter(); }

  /// Null in a simulation. It may outlive the node.
  [[nodiscard]] virtual std::shared_ptr<watchdog> watch() const { return nullptr; }

  [[nodiscard]] virtual time_point now() const = 0;
  /// The running handler has worked for this long. Only simulations need to know.
  virtual void simulate_cost(duration /*cost*/) {}
  /// Makes the random numbers of workers differ between processes and between simulated starts.
  [[nodiscard]] virtual std::uint64_t entropy() const { return 0; }
  /// Null outside of chaos tests.
  [[nodiscard]] virtual std::shared_ptr<worker_seam> seam_of(const std::string& /*path*/,
                                                             const caf::actor_addr& /*worker*/) {
    return nullptr;
  }
  /// Whether `seam_of` may return one.
  [[nodiscard]] virtual bool has_seams() const { return true; }
  /// A branch gets workers with these options. Only simulations need to know.
  virtual void note_workers(const std::string& /*branch*/, const service_options& /*options*/) {}
  /// Generates the ids that are missing.
  virtual void assign_ids(request_id& id, trace_id& trace) = 0;

  /// Returns an error if the calling thread must not block.
  [[nodiscard]] virtual error check_blocking() const { return {}; }
  /// Like `thread_clock::prepare_wait`: a simulation executes its events here.
  [[nodiscard]] virtual time_point prepare_wait(const std::function<bool()>& is_done,
                                                time_point until) = 0;
};

/// Blocks until `value` is set or `until` is reached.
template <class T>
[[nodiscard]] std::optional<T> wait_for(service_host& host, const awaited_value<T>& value,
                                        time_point until) {
  return value.wait_until(host.prepare_wait([&] { return value.ready(); }, until));
}

}  // namespace troupe::detail
