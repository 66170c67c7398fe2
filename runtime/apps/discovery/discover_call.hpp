#pragma once

#include <troupe/discovery.hpp>
#include <troupe/http.hpp>
#include <troupe/module/thread_clock.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "runtime/apps/discovery/additions.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe {
class learning_handle;
}  // namespace troupe

namespace troupe::detail {

class model_calls;

class request_memo;

/// What the HTTP handlers use of the other nodes of a cluster. Callbacks are called on any thread.
struct discovery_cluster {
  // The callback gets `nullopt` if this node must handle the request itself.
  std::function<void(const http_request&, const wire::discover_body&, time_point deadline,
                     std::function<void(std::optional<http_response>)>)>
      forward;
  std::function<void(std::optional<std::uint64_t> model_version, std::function<void(error)>)>
      invalidate_others;
  std::function<http_fields()> headers;  // They name this node, and say if it is partitioned.
};

/// The functions and settings of the discovery module that its HTTP handlers use.
struct discovery_backend {
  std::function<std::shared_ptr<const options>()> settings;
  std::function<void(discovery_request, std::function<void(discovery_outcome)>)> discover;
  std::function<void()> count_rejection;
  // Blocks until the shared cache has confirmed it. Memory is emptied even if it returns an error.
  std::function<error(std::optional<std::uint64_t> model_version)> invalidate;
  std::function<result<std::string>(std::uint64_t from)> cache_page;
  std::shared_ptr<const thread_clock> clock = std::make_shared<thread_clock>();
  // See `request_dispatcher::discover_with_short_deadline`. If it is empty, `discover` is used.
  std::function<void(discovery_request, std::function<void(discovery_outcome)>)>
      discover_with_short_deadline = {};
  // Returns null outside of a cluster, and for requests that another node has forwarded.
  std::function<std::shared_ptr<const discovery_cluster>()> cluster = [] { return nullptr; };
  std::shared_ptr<request_memo> memo = {};  // may be null
  // See `model_versions::choose`. It is empty in a node without the registry.
  std::function<result<std::shared_ptr<model_calls>>(const discovery_request&)> choose_models = {};
  std::shared_ptr<const node_steps> additions = std::make_shared<node_steps>();
  learning_handle* learning = nullptr;  // null in a node without that module
};

/// Handles POST /v1/discover. It reads the capture on the calling thread, and returns without waiting
/// for the results. The deadline counts from the time when the request was received completely.
void handle_discover(std::shared_ptr<const discovery_backend> node, http_request request,
                     http_responder respond);

}  // namespace troupe::detail
