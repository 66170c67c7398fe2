#pragma once

#include <troupe/cluster.hpp>

#include <atomic>
#include <limits>

#include "actors/cluster/key_table.hpp"
#include "runtime/drivers/cluster/lease_slot.hpp"
#include "runtime/service/service_client.hpp"

namespace troupe::cluster {

class direct_keys;
struct keyed_response;

/// A service of this node, as the cluster knows it.
struct local_service {
  static constexpr double never_spills = std::numeric_limits<double>::infinity();

  // It has no signature if its types are not serializable, and is not offered then.
  wire::Offer offer;
  detail::service_codecs codecs = {};
  std::shared_ptr<detail::routed_service_client> client = {};  // null for a periodic task
  std::uint64_t concurrency =
      0;  // requests that it handles at the same time with its first workers
  std::shared_ptr<detail::dispatcher> calls = {};  // null for a direct service
  // See `local_services::set_spill_threshold`. It is null if calls leave only beyond the concurrency.
  std::shared_ptr<std::atomic<double>> spill_threshold = {};
  key_limits limits = {};
  std::shared_ptr<direct_keys> direct = {};  // of keys in memory
  std::shared_ptr<lease_slot> lease = {};  // of a singleton

  /// Decodes the request, sends it to a worker, and encodes the response. `done` is called on any thread.
  void execute(wire::Call&& call, time_point deadline, key_state state, call_control control,
               local_services::callback done) const;
  /// Makes or destroys the worker of a singleton.
  void set_lease(std::uint64_t fencing, time_point valid_until) const;
};

/// Return the error of a conversion that the program has written, instead of its exception.
[[nodiscard]] result<std::string> encode(const detail::codec& type, const detail::any_value& value);
[[nodiscard]] detail::any_result decode(const detail::codec& type, const std::string& bytes);
/// Whether one of these two has given the error, on any node.
[[nodiscard]] bool is_conversion_error(const error& problem);

/// Returns an error unless a worker of a key has given this response, which may be null, to this request.
[[nodiscard]] error check_keyed_response(const keyed_response* response, const void* request);

/// The supervised worker behind a singleton. It has the program's worker while the node has the lease.
[[nodiscard]] std::unique_ptr<detail::any_worker> make_singleton_runner(
    detail::singleton_factory make, std::shared_ptr<lease_slot> slot);

}  // namespace troupe::cluster
