#include "runtime/cluster/cluster_routes.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/cluster/entities/listing_route.hpp"
#include "runtime/cluster/entities/pending_routes.hpp"
#include "runtime/cluster/membership/loss_reports.hpp"
#include "runtime/cluster/quarantine/quarantine_routes.hpp"

namespace troupe::cluster {
namespace {

constexpr duration max_leave_time = std::chrono::seconds(30);

constexpr const char* view_schema = R"({
  "type": "object", "required": ["self", "state", "partitioned", "members"],
  "properties": {
    "self": {"type": "string"}, "address": {"type": "string"}, "state": {"type": "string"},
    "partitioned": {"type": "boolean"}, "draining": {"type": "boolean"}, "drained": {"type": "boolean"},
    "problem": {"type": "string", "description": "Why the node writes nothing shared, if it does not."},
    "open_calls": {"type": "integer"}, "keys": {"type": "integer"},
    "members": {"type": "array", "items": {
      "type": "object", "required": ["name", "state", "address"],
      "properties": {
        "name": {"type": "string"}, "state": {"enum": ["joining", "up", "suspect", "down", "left"]},
        "address": {"type": "string"}, "version": {"type": "string"}, "incarnation": {"type": "integer"},
        "capacity": {"type": "integer"}, "load": {"type": "integer"}, "draining": {"type": "boolean"},
        "services": {"type": "array", "items": {"type": "string"}},
        "link": {"type": ["object", "null"], "additionalProperties": {"type": "integer"}}}}}}})";

http_response view_response(const cluster_view& view) {
  using json = nlohmann::ordered_json;
  auto members = json::array();
  for (const auto& shown : view.members) {
    const json link{{"sent_bytes", shown.sent_bytes},
                    {"received_bytes", shown.received_bytes},
                    {"backlog_bytes", shown.backlog_bytes}};
    members.push_back({{"name", shown.name},
                       {"state", to_string(shown.state)},
                       {"address", shown.address},
                       {"version", shown.version},
                       {"incarnation", shown.incarnation},
                       {"capacity", shown.capacity},
                       {"load", shown.load},
                       {"draining", shown.draining},
                       {"services", shown.services},
                       {"link", shown.linked ? link : json()}});
  }
  const json page{{"self", view.self},
                  {"address", view.address},
                  {"state", to_string(view.state)},
                  {"partitioned", view.partitioned},
                  {"draining", view.draining},
                  {"drained", view.drained},
                  {"problem", view.problem},
                  {"open_calls", view.open_calls},
                  {"keys", view.keys},
                  {"members", members}};
  return {.body = concat({page.dump(-1, ' ', false, json::error_handler_t::replace), "\n"})};
}

void list_keys(const std::shared_ptr<cluster_hub>& hub, const http_request& /*request*/,
               const http_responder& respond) {
  constexpr std::size_t keys_per_service = 20;
  const auto show = [respond](const incoming_calls::key_reports& found) {
    using json = nlohmann::ordered_json;
    json page{{"keys", json::array()}};
    for (const auto& [service, keys] : found) {
      for (const key_report& each : keys) {
        page["keys"].push_back({{"service", service},
                                {"key", each.key},
                                {"failures", each.failures},
                                {"last_error", to_string(each.last_error)},
                                {"waiting", each.waiting},
                                {"busy_ms", in_milliseconds(each.busy_time)}});
      }
    }
    respond({.body = concat({page.dump(-1, ' ', false, json::error_handler_t::replace), "\n"})});
  };
  const bool is_posted = hub->post(
      {[show](cluster_state& state) { state.incoming().find_worst_keys(keys_per_service, show); }});
  if (!is_posted) respond(error_response({errc::unavailable, "the links of this node do not run"}));
}

class order_handler {
 public:
  explicit order_handler(std::shared_ptr<cluster_hub> hub) : hub_(std::move(hub)) {}

  void handle(const std::string& order, const http_request& request,
              const http_responder& respond) {
    const std::string removed(request.parameter("member").value_or(""));
    if (const auto problem = admit({request.user, concat({"cluster ", order}),
                                    removed.empty() ? hub_->setup().identity.name : removed})) {
      return respond(error_response(problem));
    }
    hub_->change_desired([&](desired_state& desired) {
      if (order == "leave" && !desired.leave_deadline) {
        desired.leave_deadline = request.received + max_leave_time;
        desired.end_moves_by(request.received, *desired.leave_deadline);
      }
      if (order != "remove") desired.draining = order == "drain" || desired.leave_deadline;
    });
    const bool is_posted = hub_->post({[order, removed, respond](cluster_state& state) {
      const auto problem = order == "remove" ? state.remove(removed) : error{};
      respond(problem ? error_response(problem) : view_response(state.view()));
    }});
    if (!is_posted)
      respond(error_response({errc::unavailable, "the links of this node do not run"}));
  }

  // The audit log does not get the key, which may name a person.
  void reset_key(const http_request& request, const http_responder& respond) {
    const std::string service(request.parameter("service").value_or(""));
    if (const auto problem = admit({request.user, "cluster reset key", service}))
      return respond(error_response(problem));
    hub_->call({.call = order_call(wire::Order::RESET_KEY, service,
                                   std::string(request.parameter("key").value_or(""))),
                .deadline = hub_->now() + std::chrono::seconds(10),
                .done = [respond](const wire::Reply& reply) {
                  const error problem = error_in(reply);
                  respond(problem ? error_response(problem) : http_response{.body = "{}\n"});
                }});
  }

  void acknowledge(const http_request& request, const http_responder& respond) {
    if (const auto problem =
            admit({request.user, "cluster acknowledge", hub_->setup().identity.name}))
      return respond(error_response(problem));
    std::vector<loss_report> cleared;
    if (const auto problem = hub_->store().transaction([&](store::sql_connection& connection) {
          cleared = clear_losses(connection, request.user);
        }))
      return respond(error_response(problem));
    hub_->note_store_use(store_use::cleared_losses);
    nlohmann::ordered_json page{{"cleared", cleared.size()}};
    if (!cleared.empty()) page["period"] = lost_period(cleared);
    respond({.body = concat({page.dump(), "\n"})});
  }

  error admit(const audit_entry& entry) {
    {
      const std::lock_guard hold(lock_);
      rate_.refill(hub_->now());
      if (!rate_.try_take(1))
        return {errc::rate_limited, "too many orders for the cluster", rate_.wait_for(1)};
    }
    auto problem = hub_->store().audit(entry, when_down::queue);
    if (problem)
      problem.text = concat({"the order cannot be recorded in the audit log: ", problem.text});
    return problem;
  }

 private:
  const std::shared_ptr<cluster_hub> hub_;
  // No worker owns the bucket, because orders must be limited while the links do not run.
  std::mutex lock_;
  resilience::token_bucket rate_{{.tokens = 1, .burst = 10}, hub_->now()};
};

}  // namespace

std::vector<http_route> cluster_routes(const std::shared_ptr<cluster_hub>& hub, bool has_keys) {
  std::vector<http_route> routes{
      {.path = "/v1/cluster",
       .name = "cluster",
       .description = "Returns the members of the cluster as this node sees them, with their links "
                      "and services.",
       .access = http_access::local,
       .executor = http_executor::status,
       .response_body = {{.schema = "Cluster"}},
       .schemas = {{"Cluster", view_schema}},
       .handler = [view = hub->shared_view()](const http_request&, const http_responder& respond) {
         respond(view_response(*view->get()));
       }}};
  routes.back().admits_limited_tokens = true;
  const auto handler = std::make_shared<order_handler>(hub);
  if (has_keys) {
    routes.push_back({.path = "/v1/cluster/keys",
                      .name = "cluster_keys",
                      .description = "Returns the worst keys of each keyed service on this node.",
                      .access = http_access::operator_,
                      .executor = http_executor::status,
                      .handler = std::bind_front(list_keys, hub)});
    routes.push_back(listing_route(hub));
    add_pending_routes(routes, hub, std::bind_front(&order_handler::admit, handler));
    routes.push_back({.method = "POST",
                      .path = "/v1/cluster/acknowledge",
                      .name = "cluster_order",
                      .description = "Deletes the reports of commits that the database has lost.",
                      .access = http_access::admin,
                      .executor = http_executor::control,
                      .handler = std::bind_front(&order_handler::acknowledge, handler)});
    routes.push_back({.method = "POST",
                      .path = "/v1/cluster/keys/reset",
                      .name = "cluster_order",
                      .description = "Deletes the state and the timers of a key, on any node.",
                      .access = http_access::admin,
                      .executor = http_executor::control,
                      .handler = std::bind_front(&order_handler::reset_key, handler)});
    routes.back().parameters = {
        {.name = "service", .description = "The name of the service.", .required = true},
        {.name = "key", .description = "The key.", .required = true}};
  }
  if (has_keys) add_quarantine_routes(routes, hub);
  if (!hub->settings().enabled()) return routes;
  const auto add = [&](const std::string& order, http_access access, const char* description) {
    routes.push_back({.method = "POST",
                      .path = concat({"/v1/cluster/", order}),
                      .name = "cluster_order",
                      .description = description,
                      .access = access,
                      .executor = http_executor::control,
                      .response_body = {{.schema = "Cluster"}},
                      .schemas = {{"Cluster", view_schema}},
                      .handler = std::bind_front(&order_handler::handle, handler, order)});
  };
  add("drain", http_access::operator_, "Begins to move the work of this node to other members.");
  add("resume", http_access::operator_, "Ends the drain.");
  add("leave", http_access::operator_, "Drains for 30 s at most, and then leaves the cluster.");
  add("remove", http_access::admin, "Declares a suspect member down without a majority.");
  routes.back().parameters = {
      {.name = "member", .description = "The name of the member.", .required = true}};
  return routes;
}

}  // namespace troupe::cluster
