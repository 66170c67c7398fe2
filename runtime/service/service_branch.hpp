#pragma once

#include <troupe/group.hpp>
#include <troupe/module/router.hpp>
#include <troupe/module/supervision.hpp>

#include <memory>
#include <string>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

class local_keys;
class worker_pool;

/// What connects the actors of a service with those who use it.
struct service_connections {
  std::string path;
  std::shared_ptr<service_host> host;
  std::shared_ptr<actor_slot> router;
  service_policies policies;
  std::shared_ptr<start_outcome> started;
  std::string caller = path;  // of its nested calls; the same for all versions of a service
  routing::span_target spans = {};
  std::shared_ptr<dispatcher> calls = {};  // null for a `bare_worker`
  // With one, no request waits behind a slow one while another `blocking` worker is free.
  std::uint32_t requests_per_thread = 1;
  code_site site = {};
  service_environment node = {};
  std::shared_ptr<worker_pool> pool = {};  // null if the number of workers cannot change
  std::shared_ptr<own_service> self = {};
  std::weak_ptr<local_keys> keys = {};
};

/// Returns `bad_config` with the reason if the options cannot hold.
[[nodiscard]] error check(const service_options& options);

/// See `call_protection`.
[[nodiscard]] bool frees_slots(const service_options& options);

/// The name of the objective of the service at `path`.
[[nodiscard]] std::string objective_name(const std::string& path);

/// The actors of one service. If one is restarted, so are those after it (rest_for_one).
///
///   policies   one_for_one
///     breaker, cache
///   objective  the monitor of its objective, if it has one
///   router     distributes the requests
///   workers    one_for_one
///     worker-<n>
///   keys       the alarm of its keys, if it has them in memory
///
/// A `bare_worker` is only that worker.
[[nodiscard]] supervision::supervised_child service_child(const tree_parts& parts,
                                                          const service_definition& definition,
                                                          const service_connections& connections);

}  // namespace troupe::detail
