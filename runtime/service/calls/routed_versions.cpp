#include "runtime/service/calls/routed_versions.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::detail {

std::shared_ptr<const start_outcome> reachable_version::started() const {
  if (parts_.local.started) return parts_.local.started;
  auto running = std::make_shared<start_outcome>();
  running->set({});
  return running;
}

std::uint64_t reachable_version::open_requests() const {
  return parts_.local.client ? parts_.local.client->open_requests() : 0;
}

std::size_t reachable_version::suspended_requests() const {
  return parts_.local.client ? parts_.local.client->suspended_requests() : 0;
}

std::vector<series_use> reachable_version::series() const {
  if (parts_.member.empty()) return {};
  const std::string path = concat({"services/", parts_.member});
  return {{parts_.client, "troupe_router_", {{"router", path}}},
          {parts_.local.breaker_metrics, "troupe_breaker_", {{"dependency", path}}}};
}

std::optional<worker_usage> reachable_version::usage() const {
  const std::shared_ptr<process_hub> hub = parts_.processes.lock();
  return hub ? hub->meters.usage_of(parts_.service->name, parts_.name) : std::nullopt;
}

routed_versions::routed_versions(std::shared_ptr<const service_identity> service,
                                 std::shared_ptr<service_host> host,
                                 std::shared_ptr<version_router> router)
    : service_(std::move(service)),
      host_(std::move(host)),
      router_(std::move(router)),
      log_(host_->parts().log) {}

// A keyed service is divided by its keys, so that a state does not change its version with each caller.
result<version_route> routed_versions::route_of(const outgoing_request& request) const try {
  const call_attributes& attributes = or_defaults(request.attributes);
  const std::string* const key = service_->is_keyed ? key_of(request.content) : nullptr;
  result<version_route> route =
      router_->route({.request = request,
                      .attributes = attributes,
                      .routing_key = key != nullptr ? *key : attributes.routing_key,
                      .now = host_->now(),
                      .is_item = request.origin.is_item() || request.is_item});
  if (route &&
      (!route->version || reachable_version::parts_of(*route->version).service != service_))
    route = error{errc::bad_config,
                  concat({"the router of '", service_->name, "' chose none of its versions"})};
  return route;
} catch (...) {
  return error{errc::crashed, "the router of versions threw: " + text_of(std::current_exception())};
}

error routed_versions::send(outgoing_request& request,
                            std::move_only_function<void(any_result)>& done) {
  const bool is_nested = static_cast<bool>(request.id);
  host_->assign_ids(request.id, request.trace);
  result<version_route> route = route_of(request);
  if (!route) return route.error();
  const shared_attributes own = route->standby ? request.attributes : nullptr;
  address(request, *route->version);
  if (const auto& local = reachable_version::parts_of(*route->version).local.client)
    local->cover_by_fallback(request, done);
  if (route->standby) {
    outgoing_request copy = request;
    copy.attributes = own;
    cover_by_standby(*route, std::move(copy), done);
  }
  dispatch(*std::move(route), request, done, is_nested);
  return {};
}

void routed_versions::address(outgoing_request& request, const service_version& version) {
  if (!request.attributes) return;
  if (const auto& receipt = request.attributes->receipt) *receipt = {version.name(), request.id};
  request.attributes = passed_on(request.attributes);
}

void routed_versions::dispatch(version_route&& route, outgoing_request& request,
                               std::move_only_function<void(any_result)>& done, bool is_nested) {
  // The response may come, and free the route, before the sending has returned.
  const std::shared_ptr<const service_version> version = route.version;
  routed_service_client* const local = reachable_version::parts_of(*version).local.client.get();
  if (local != nullptr) ++open_requests_;
  done = [self = shared_from_this(), chosen = std::move(route),
          cancel = or_defaults(request.attributes).cancel,
          caller = std::move(done)](any_result response) mutable {
    self->finish(chosen, cancel, caller, std::move(response));
  };
  error problem;
  if (local != nullptr) {
    problem = local->send_to_router(request, done, is_nested);
  } else if (const auto permit = is_nested ? host_->enter_nested() : host_->enter()) {
    version->client()->send(std::move(request), std::exchange(done, {}));
  } else {
    problem = permit.error();
  }
  if (problem) deliver_response(std::move(done), not_run(std::move(problem)), log_);
}

void routed_versions::cover_by_standby(const version_route& route, outgoing_request request,
                                       std::move_only_function<void(any_result)>& done) {
  if (!done) return;
  done = [self = shared_from_this(), request = std::move(request), standby = route.standby,
          caller = std::move(done),
          is_local = reachable_version::parts_of(*route.version).local.client !=
                     nullptr](any_result response) mutable {
    if (response || response.error().code == errc::deadline_exceeded ||
        self->is_imposed(response.error(), is_local, or_defaults(request.attributes).cancel) ||
        !claim_further_attempt(request.attributes))
      return caller(std::move(response));
    self->repeat(request, standby->name(), response.error(), std::move(caller));
  };
}

void routed_versions::repeat(outgoing_request request, const std::string& version,
                             const error& failure,
                             std::move_only_function<void(any_result)> caller) {
  request.attributes =
      merged(std::make_shared<const call_attributes>(call_attributes{.version = version}),
             request.attributes);
  request.sent = {};  // The standby is not to blame for the time so far.
  result<version_route> route = route_of(request);
  if (!route) return caller(failure);
  address(request, *route->version);
  std::move_only_function<void(any_result)> done =
      [caller = std::move(caller), has_run = failure.may_have_run](any_result response) mutable {
        if (response || !has_run) return caller(std::move(response));
        error problem = std::move(response).error();
        problem.may_have_run = true;
        caller(std::move(problem));
      };
  dispatch(*std::move(route), request, done, true);
}

// A worker can give these three codes too.
bool routed_versions::is_imposed(const error& problem, bool is_local,
                                 const std::stop_token& cancel) const {
  if (problem.code == errc::rate_limited) return is_caused_by(failure_cause::limit, problem);
  if (problem.code == errc::cancelled) return cancel.stop_requested();
  return problem.code == errc::stopping && !(is_local && host_->enter());
}

void routed_versions::finish(const version_route& route, const std::stop_token& cancel,
                             std::move_only_function<void(any_result)>& caller,
                             any_result response) {
  const bool is_local = reachable_version::parts_of(*route.version).local.client != nullptr;
  if (is_local) --open_requests_;
  try {  // The caller must get its response all the same.
    if (route.before_caller)
      route.before_caller(response, !response && is_imposed(response.error(), is_local, cancel));
  } catch (...) {
    log_.error("callback_threw", {{"reason", text_of(std::current_exception())}});
  }
  if (!route.after_caller) {
    if (caller) caller(std::move(response));
    return;
  }
  if (!response) response.error().may_have_run = true;  // A shadow may get the request.
  if (caller) caller(response);
  route.after_caller(response);
}

error routed_versions::invalidate(const any_value& request) {
  error outcome{errc::bad_input, "the service has no cache on this node"};
  for (const auto& version : router_->versions()) {
    const reachable_version::contents& parts = reachable_version::parts_of(*version);
    if (!parts.local.client || parts.service != service_) continue;
    error problem = parts.local.client->invalidate_locally(request);
    // One version with a cache is enough, and each other error counts.
    if (problem.code != errc::bad_input && (problem || outcome.code == errc::bad_input))
      outcome = std::move(problem);
  }
  return outcome;
}

}  // namespace troupe::detail
