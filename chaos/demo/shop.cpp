#include "chaos/demo/shop.hpp"

#include <troupe/alerts.hpp>
#include <troupe/anomalies.hpp>
#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/text.hpp>
#include <troupe/task.hpp>
#include <troupe/tracing.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <nlohmann/json.hpp>

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;
// What travels between nodes is a message of Protobuf.
using item = google::protobuf::StringValue;
using amount = google::protobuf::Int32Value;

amount amount_of(int value) {
  amount message;
  message.set_value(value);
  return message;
}

struct stock {
  amount operator()(const item& /*ordered*/) const { return amount_of(12); }
};

struct pricing {
  amount operator()(const item& /*ordered*/) const { return amount_of(250); }
};

struct pricing_with_discounts {
  result<amount> operator()(const item& /*ordered*/, call_context& context) const {
    if (context.random().chance(0.5)) return error{errc::internal, "the discount is missing"};
    return amount_of(225);
  }
};

struct labels {
  item operator()(const item& ordered) const { return ordered; }
};

struct checkout {
  task<amount> operator()(const item& ordered, call_context& /*context*/) const {
    const result<amount> available = co_await stocks.call(ordered);
    if (!available) co_return available.error();
    const result<item> label = co_await printer.call(ordered);
    if (!label) co_return label.error();
    co_return co_await prices.call(ordered);
  }

  service<item, amount> stocks;
  service<item, amount> prices;
  service<item, item> printer;
};

class shop final : public node_module {
 public:
  explicit shop(const module_context& node) : node_(node) {}

  void add_services(group& services) override {
    if (node_.name() != front_node) {
      services.add<stock>("stock", {.idempotent = true});
      return;
    }
    const auto printer = services.add<labels>(
        "labels", {.idempotent = true,
                   .isolated = true,
                   .isolation = {.max_memory_bytes = 128U << 20U, .max_run_time = 500ms}});
    const checkout worker{
        .stocks = node_.find<cluster_handle>().service<item, amount>("stock"),
        .prices = services.add<pricing>("pricing", {.workers = 3, .idempotent = true}),
        .printer = printer};
    services.add_version<pricing_with_discounts>("pricing", "2.0");
    take_order_ =
        route_to(services.add_function("checkout", worker, {.concurrent = 256, .idempotent = true}))
            .handler;
  }

  // Routes are declared before their services exist, and get requests only afterwards.
  [[nodiscard]] std::vector<http_route> routes() override {
    if (node_.name() != front_node) return {};
    http_route route = route_to({});
    route.handler = [this](http_request request, http_responder respond) {
      take_order_(std::move(request), std::move(respond));
    };
    return {route};
  }

 private:
  static http_route route_to(const service<item, amount>& target) {
    return service_route("checkout", target, 3s);
  }

  const module_context node_;
  http_handler take_order_;
};

void start_canary(scenario_clients& clients) {
  clients.request(front_node,
                  {.method = "POST",
                   .path = "/v1/rollouts/start",
                   .parameters = {{"service", "pricing"},
                                  {"version", "2.0"},
                                  {"steps", "25,50,100"},
                                  {"reason", "new discounts"}}},
                  [&clients](const result<http_response>& response) {
                    if (response && response->status == 200) return;
                    clients.violate(concat({"the canary starts: ",
                                            response ? response->body : response.error().text}));
                  });
}

// On a busy machine, the nodes may be behind the scenario.
bool eventually(scenario_clients& clients, const http_request& query,
                bool (*holds)(const nlohmann::json&)) {
  for (int attempt = 0; attempt < 40; ++attempt) {
    const result<http_response> response = clients.request(front_node, query);
    if (response && response->status == 200 && holds(nlohmann::json::parse(response->body)))
      return true;
    clients.wait(250ms);
  }
  return false;
}

bool is_rolled_back(const nlohmann::json& status) {
  const nlohmann::json& rollout = status.at("services").at(0).at("rollout");
  return rollout.is_object() && rollout.at("phase") == "rolled_back";
}

bool are_all_up(const nlohmann::json& view) {
  return std::ranges::all_of(
      view.at("members"), [](const nlohmann::json& member) { return member.at("state") == "up"; });
}

void add_customers(scenario_clients& clients, const workload_plan& plan) {
  clients.load(front_node, {.rate = plan.rate, .deadline = plan.deadline, .request = [](rng&) {
                              return order_of_tea();
                            }});
  clients.at(canary_time, [&clients] { start_canary(clients); });
  clients.require("the bad version is rolled back",
                  [&clients] { return eventually(clients, rollout_query(), is_rolled_back); });
  clients.require("all members are up again",
                  [&clients] { return eventually(clients, {.path = "/v1/cluster"}, are_all_up); });
}

}  // namespace

http_request order_of_tea() {
  return {.method = "POST",
          .path = "/v1/services/checkout",
          .headers = {{"Content-Type", "application/json"}},
          .body = R"("tea")"};
}

http_request rollout_query() {
  return {.path = "/v1/rollouts", .parameters = {{"service", "pricing"}}};
}

workload_definition shop_workload() {
  return {
      .name = "shop",
      .about = "A checkout that calls three other services.",
      .modules = {define_module<shop>("shop").needs("cluster"), rollouts_module(), tracing_module(),
                  anomalies_module(), alerts_module(), cluster_module(), store_module()},
      .clients = add_customers};
}

}  // namespace troupe::chaos
