#include "runtime/discovery/cluster_forwarding.hpp"

#include <algorithm>

#include "messages/mix.hpp"
#include "messages/number_text.hpp"
#include "messages/text.hpp"
#include "runtime/cluster/cluster_client.hpp"

namespace troupe::detail {
namespace {

using cluster::wire::ForwardedDiscovery;
using cluster::wire::ForwardedResponse;
using cluster::wire::Invalidation;
using hub_ptr = std::shared_ptr<cluster::cluster_hub>;

constexpr const char* discovery_service = "discovery";
constexpr const char* cache_service = "discovery-cache";

/// Stands in for the HTTP server while a request of another node is handled.
class forwarded_exchange final : public http_exchange {
 public:
  forwarded_exchange(cluster::blocking_pool threads, call_context context,
                     reply<ForwardedResponse> respond, std::string node)
      : threads_(std::move(threads)),
        context_(std::move(context)),
        reply_(std::move(respond)),
        node_(std::move(node)) {}

  void respond(http_response response) override {
    // Another node may have room.
    if (response.status == 503) return reply_(error{errc::overloaded, response.body});
    ForwardedResponse out;
    out.set_status(response.status);
    out.set_content_type(response.content_type);
    out.set_body(std::move(response.body));
    out.set_retry_after_ns(response.retry_after.count());
    out.set_node(node_);
    reply_(std::move(out));
  }
  void resume(std::function<void()> work) override {
    threads_.run<success>(
        context_.remaining(),
        [work = std::move(work)] {
          work();
          return success{};
        },
        [respond = reply_](const result<success>& outcome) {
          if (!outcome) respond(outcome.error());
        });
  }
  void expire_at(time_point) override {}  // The call has a deadline already.

 private:
  cluster::blocking_pool threads_;
  call_context context_;
  reply<ForwardedResponse> reply_;
  std::string node_;
};

struct discovery_worker {
  std::shared_ptr<const discovery_backend> local;
  cluster::blocking_pool threads;
  std::string node;

  void operator()(const ForwardedDiscovery& forwarded, call_context& context,
                  reply<ForwardedResponse> respond) const {
    // A partial result is ready only at its deadline. The last fifth of the time is for its way back.
    const auto budget_ms = std::max(1.0, 0.8 * in_milliseconds(context.remaining()));
    http_request request{
        .parameters = {{"details", forwarded.details() ? "true" : "false"},
                       {"deadline_ms", exact_number(budget_ms)}},
        .headers = {{"Content-Type", "application/x-protobuf"}, {"Accept", forwarded.accept()}},
        .body = forwarded.request(),
        .id = context.id(),
        .trace = context.trace(),
        .client = {forwarded.client()},
        .received = context.now()};
    const http_responder responder(
        std::make_shared<forwarded_exchange>(threads, context, std::move(respond), node));
    responder.resume(std::bind_front(handle_discover, local, std::move(request), responder));
  }
};

std::string affinity_key_of(const wire::discover_body& body) {
  auto hash = cluster::stable_hash(body.capture);
  for (const auto& message : body.messages) hash = mix(hash, cluster::stable_hash(message.bytes));
  return std::to_string(hash);
}

std::optional<http_response> response_in(const cluster::wire::Reply& reply) {
  const auto problem = cluster::error_in(reply);
  if (problem.code == errc::deadline_exceeded) return error_response(problem);
  auto response = problem ? std::nullopt : deserialize<ForwardedResponse>(reply.payload());
  if (!response) return std::nullopt;
  return http_response{.status = response->status(),
                       .content_type = response->content_type(),
                       .body = std::move(*response->mutable_body()),
                       .headers = {{"Troupe-Node", response->node()}},
                       .retry_after = duration(response->retry_after_ns())};
}

void forward_discovery(const hub_ptr& hub, const http_request& request,
                       const wire::discover_body& body, time_point deadline,
                       std::function<void(std::optional<http_response>)> done) {
  if (body.capture.size() > hub->settings.message_limit_bytes) return done(std::nullopt);
  ForwardedDiscovery forwarded;
  forwarded.set_request(wire::encode_body(body));
  forwarded.set_accept(std::string(request.header("Accept").value_or("")));
  forwarded.set_details(request.parameter("details") == "true");
  forwarded.set_client(request.client.value);
  static_assert(static_cast<int>(call_priority::urgent) ==
                static_cast<int>(request_priority::urgent));
  auto call =
      cluster::make_call(discovery_service, codecs_of<service_of<discovery_worker>>(),
                         {request.id, request.trace}, static_cast<call_priority>(body.priority));
  call.set_key(affinity_key_of(body));
  call.set_payload(forwarded.SerializeAsString());
  // A node that hangs is noticed only after a second. Until then the hedge saves its requests.
  hub->call({.call = std::move(call),
             .deadline = deadline,
             .done = [done = std::move(done)](
                         const cluster::wire::Reply& reply) { done(response_in(reply)); },
             .hedge_after = (deadline - request.received) / 2,
             .hedge_budget = resilience::retry_budget::extra::retry,
             .cancels_if_local = true});
}

// `done` gets an error that names the members which have not confirmed it.
void invalidate_on_members(const hub_ptr& hub, std::optional<std::uint64_t> model_version,
                           std::function<void(error)> done) {
  using name_list = cluster::published<std::vector<std::string>>;
  // The last reply releases it.
  const std::shared_ptr<name_list> missed(new name_list, [done = std::move(done)](name_list* list) {
    const auto names = std::unique_ptr<name_list>(list)->get();
    done(names->empty()
             ? error{}
             : error{errc::unavailable,
                     concat({"all caches were invalidated but those of ", join(*names, ", ")})});
  });
  Invalidation order;
  order.set_all_models(!model_version);
  order.set_model_version(model_version.value_or(0));
  const auto view = hub->view->get();
  for (const auto& shown : view->members) {
    if (shown.name == view->self || std::ranges::count(shown.services, cache_service) == 0)
      continue;
    auto call = cluster::make_call(cache_service, codecs_of<service<Invalidation, success>>(), {},
                                   call_priority::urgent);
    call.set_target(shown.name);
    call.set_payload(order.SerializeAsString());
    const auto record = [missed, name = shown.name](const cluster::wire::Reply& reply) {
      if (cluster::error_in(reply))
        missed->update([&](std::vector<std::string>& names) { names.push_back(name); });
    };
    hub->call({std::move(call), hub->host->now() + std::chrono::seconds(3), record});
  }
}

http_fields labels_of(const hub_ptr& hub) {
  http_fields labels{{"Troupe-Node", hub->identity.name}};
  if (hub->view->get()->partitioned) labels.emplace_back("Troupe-Cluster", "partitioned");
  return labels;
}

}  // namespace

discovery_cluster share_discovery(group& root, const hub_ptr& hub, const discovery_backend& local) {
  const auto settings = local.settings();
  const cluster::blocking_pool threads(root, "discovery-threads", settings->http.threads);
  // Discovery has its own admission and breakers.
  root.add_function(
      discovery_service,
      discovery_worker{std::make_shared<discovery_backend>(local), threads, hub->identity.name},
      {.concurrent = settings->http.max_requests, .breaker = {.enabled = false}});
  root.add_function(
      cache_service,
      [invalidate = local.invalidate](const Invalidation& order) {
        invalidate(order.all_models() ? std::nullopt : std::optional(order.model_version()));
      },
      {.blocking = true});
  return {std::bind_front(forward_discovery, hub), std::bind_front(invalidate_on_members, hub),
          std::bind_front(labels_of, hub)};
}

}  // namespace troupe::detail
