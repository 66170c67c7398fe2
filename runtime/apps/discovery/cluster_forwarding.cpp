#include "runtime/apps/discovery/cluster_forwarding.hpp"

#include <troupe/blocking_pool.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <xxhash.h>

#include <algorithm>
#include <mutex>

#include "messages/discovery/forwarding.pb.h"

namespace troupe::detail {
namespace {

using cluster::wire::ForwardedDiscovery;
using cluster::wire::ForwardedResponse;
using cluster::wire::Invalidation;

constexpr const char* discovery_service = "discovery";
constexpr const char* cache_service = "discovery-cache";

/// Stands in for the HTTP server while a request of another node is handled.
class forwarded_exchange final : public http_exchange {
 public:
  forwarded_exchange(blocking_pool threads, call_context context, reply<ForwardedResponse> respond,
                     std::string node)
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
    for (const auto& [name, value] : response.headers) {
      if (name == "Troupe-Version") out.set_version(value);
    }
    reply_(std::move(out));
  }
  void resume(std::move_only_function<void()> work) override {
    threads_.run<success>(
        context_.remaining(),
        [work = std::move(work)]() mutable {
          work();
          return success{};
        },
        [respond = reply_](const result<success>& outcome) {
          if (!outcome) respond(outcome.error());
        });
  }
  void expire_at(time_point) override {}  // The call has a deadline already.

 private:
  blocking_pool threads_;
  call_context context_;
  reply<ForwardedResponse> reply_;
  std::string node_;
};

struct discovery_worker {
  std::shared_ptr<const discovery_backend> local;
  blocking_pool threads;
  std::string node;

  void operator()(const ForwardedDiscovery& forwarded, call_context& context,
                  reply<ForwardedResponse> respond) const {
    // A partial result is ready only at its deadline. The last fifth of the time is for its way back.
    const auto budget_ms = std::max(1.0, 0.8 * in_milliseconds(context.remaining()));
    const bool is_barred =
        forwarded.is_from_guest() && local->settings()->http.writes_need_operator;
    http_request request{
        .parameters = {{"details", forwarded.details() ? "true" : "false"},
                       {"deadline_ms", exact_number(budget_ms)}},
        .headers = {{"Content-Type", "application/x-protobuf"}, {"Accept", forwarded.accept()}},
        .body = forwarded.request(),
        .id = context.id(),
        .trace = context.trace(),
        .client = {forwarded.client()},
        .received = context.now(),
        .attributes = context.attributes(),
        .role = forwarded.is_from_guest() ? http_access::viewer : http_access::operator_,
        .may_write = !forwarded.may_not_write() && !is_barred};
    request.attributes.version = forwarded.version();
    const http_responder responder(
        std::make_shared<forwarded_exchange>(threads, context, std::move(respond), node));
    responder.resume(std::bind_front(handle_discover, local, std::move(request), responder));
  }
};

// Nodes of different versions must agree on it.
std::string affinity_key_of(const wire::discover_body& body) {
  auto hash = XXH3_64bits(body.capture.data(), body.capture.size());
  for (const auto& message : body.messages)
    hash = mix(hash, XXH3_64bits(message.bytes.data(), message.bytes.size()));
  return std::to_string(hash);
}

/// Returns `nullopt` if this node should do the work itself.
std::optional<http_response> http_response_of(result<ForwardedResponse> response) {
  if (!response &&
      (response.error().code == errc::deadline_exceeded || response.error().code == errc::poisoned))
    return error_response(response.error());
  if (!response) return std::nullopt;
  http_fields headers{{"Troupe-Node", response->node()}};
  if (!response->version().empty()) headers.emplace_back("Troupe-Version", response->version());
  return http_response{.status = response->status(),
                       .content_type = response->content_type(),
                       .body = std::move(*response->mutable_body()),
                       .headers = std::move(headers),
                       .retry_after = duration(response->retry_after_ns())};
}

void forward_discovery(cluster_handle& members, std::uint64_t message_limit_bytes,
                       const http_request& request, const wire::discover_body& body,
                       time_point deadline,
                       std::function<void(std::optional<http_response>)> done) {
  if (body.capture.size() > message_limit_bytes) return done(std::nullopt);
  ForwardedDiscovery forwarded;
  forwarded.set_request(wire::encode_body(body));
  forwarded.set_accept(std::string(request.header("Accept").value_or("")));
  forwarded.set_details(request.parameter("details") == "true");
  forwarded.set_client(request.client.value);
  forwarded.set_is_from_guest(request.role < http_access::operator_);
  forwarded.set_may_not_write(!request.may_write);
  call_attributes attributes = request.attributes;
  forwarded.set_version(
      std::exchange(attributes.version, {}));  // of the models, not of the service
  static_assert(static_cast<int>(call_priority::urgent) ==
                static_cast<int>(request_priority::urgent));
  // A node that hangs is noticed only after a second. Until then the hedge saves its requests.
  const call_options calls{.hedge_after = (deadline - request.received) / 2,
                           .priority = static_cast<call_priority>(body.priority),
                           .hedges_as_retries = true,
                           .cancels_if_local = true};
  const bool is_pinned = !forwarded.version().empty();
  members.service<ForwardedDiscovery, ForwardedResponse>(discovery_service, calls)
      .for_key(affinity_key_of(body))
      .with_attributes(std::move(attributes))
      .call(std::move(forwarded), deadline, {request.id, request.trace},
            [done = std::move(done), is_pinned](result<ForwardedResponse> response) {
              // The member has ignored the pin, or lacks that version.
              if (is_pinned && response && response->version().empty()) return done(std::nullopt);
              done(http_response_of(std::move(response)));
            });
}

/// Collects the members that have not confirmed an invalidation, and reports them when the last
/// response has released it. Thread-safe.
class invalidation_report {
 public:
  explicit invalidation_report(std::function<void(error)> done) : done_(std::move(done)) {}
  invalidation_report(const invalidation_report&) = delete;
  invalidation_report& operator=(const invalidation_report&) = delete;
  ~invalidation_report() {
    done_(missed_.empty()
              ? error{}
              : error{errc::unavailable,
                      concat({"all caches were invalidated but those of ", join(missed_, ", ")})});
  }

  void add_missed(const std::string& member) {
    const std::lock_guard hold(lock_);
    missed_.push_back(member);
  }

 private:
  std::function<void(error)> done_;
  std::mutex lock_;
  std::vector<std::string> missed_;
};

void invalidate_on_members(cluster_handle& members, std::optional<std::uint64_t> model_version,
                           std::function<void(error)> done) {
  const auto report = std::make_shared<invalidation_report>(std::move(done));
  Invalidation order;
  order.set_all_models(!model_version);
  order.set_model_version(model_version.value_or(0));
  const auto view = members.view();
  for (const auto& member : view.members) {
    if (member.name == view.self || std::ranges::count(member.services, cache_service) == 0)
      continue;
    members
        .service<Invalidation, success>(cache_service,
                                        {.priority = call_priority::urgent, .member = member.name})
        .call(order, std::chrono::seconds(3),
              [report, name = member.name](const result<success>& response) {
                if (!response) report->add_missed(name);
              });
  }
}

http_fields labels_of(cluster_handle& members) {
  const auto view = members.view();
  http_fields labels{{"Troupe-Node", view.self}};
  if (view.partitioned) labels.emplace_back("Troupe-Cluster", "partitioned");
  return labels;
}

}  // namespace

discovery_cluster share_discovery(group& services, cluster_handle& members,
                                  const discovery_backend& local) {
  const auto settings = local.settings();
  const blocking_pool threads(services, "discovery-threads", settings->http.threads, {},
                              worker_thread::borrowed);
  // Discovery has its own admission and breakers.
  services.add_function(
      discovery_service,
      discovery_worker{std::make_shared<discovery_backend>(local), threads, members.view().self},
      {.concurrent = settings->http.max_requests,
       .breaker = {.enabled = false},
       .idempotent = true});
  services.add_function(
      cache_service,
      [invalidate = local.invalidate](const Invalidation& order) -> result<success> {
        const auto version =
            order.all_models() ? std::nullopt : std::optional(order.model_version());
        if (error problem = invalidate(version)) return problem;
        return success{};
      },
      {.blocking = true,
       .breaker = {.enabled = false},
       .idempotent = true,
       .thread = worker_thread::borrowed});
  return {
      std::bind_front(forward_discovery, std::ref(members), settings->cluster.message_limit_bytes),
      std::bind_front(invalidate_on_members, std::ref(members)),
      std::bind_front(labels_of, std::ref(members))};
}

}  // namespace troupe::detail
