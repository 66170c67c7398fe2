// A program for three nodes: POST /v1/services/checkout calls "stock", which calls "ledger". `shop.service` says which
// of them a node runs. The request is an item, and the names of some items are faults. The response has the headers
// that the ledger would send to another system. With the variable SHOP_CANARY, "stock" also has a bad version 3.0.
// With SHOP_ON_CALL, the nodes look for anomalies and raise alerts. The service "carts" has only keys whose mailboxes stay full.

#include <troupe/actors.hpp>
#include <troupe/alerts.hpp>
#include <troupe/anomalies.hpp>
#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/program.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/task.hpp>
#include <troupe/tracing.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe::traced_shop {
namespace {

using item = google::protobuf::StringValue;

bool has_canary() { return secure_getenv("SHOP_CANARY") != nullptr; }

struct role_settings {
  std::string service = "checkout";
};

struct checkout {
  service<item, item> stock;

  task<item> operator()(const item& request, call_context& context) const {
    trace_span span = context.span("reserve");
    span.set("shop.count", 2);
    const result<item> response = co_await stock.call(request);
    span.end();
    if (request.value() == "unpaid") co_return error{errc::internal, "the secret card is declined"};
    co_return response;
  }
};

struct stock {
  service<item, item> ledger;
  double errors = 0;
  std::shared_ptr<request_id> last = std::make_shared<request_id>();

  task<item> operator()(const item& request, call_context& context) const {
    const bool is_retry = std::exchange(*last, context.id()) == context.id();
    if (request.value() == "poison" || (request.value() == "fragile" && !is_retry))
      throw std::runtime_error("the secret shelf broke");
    if (request.value() == "lost" || context.random().chance(errors))
      co_return error{errc::internal, "the shelf is empty"};
    if (request.value() == "heavy") co_await context.sleep(std::chrono::milliseconds(150));
    co_return co_await ledger.call(request);
  }
};

struct ledger {
  durable_store store;

  result<item> operator()(const item& /*request*/, call_context& context) const {
    if (const auto rows = store.query("SELECT 'secret'"); !rows) return rows.error();
    context.log().info("booked");
    item response;
    for (const auto& [name, value] : context.trace_headers())
      response.mutable_value()->append(value).append(" ");
    return response;
  }
};

struct cart {
  task<int> operator()(const int& /*article*/, call_context& context) const {
    co_await context.sleep(std::chrono::hours(1));
    co_return 0;
  }
};

void fill_carts(group& services) {
  const auto carts =
      services.add_keyed<cart>("carts", {.service = {.deadline = std::chrono::hours(1)}});
  const auto fill = [](const actor_ref<cart>& target, int waiting) {
    for (int article = 0; article <= waiting; ++article) static_cast<void>(target.send(article));
  };
  fill(carts.for_key("ann@example.org"), 1200);
  fill(carts.spawn(), 300);
  fill(carts.for_key("<img src=\"page/icon.svg\">\x1b[2J"), 40);
}

class shop final : public node_module {
 public:
  explicit shop(const module_context& node)
      : role_(node.settings<role_settings>().service), cluster_(node.find<cluster_handle>()) {}

  std::vector<http_route> routes() override {
    http_route route = route_to({});
    route.handler = [this](http_request request, http_responder respond) {
      handler_(std::move(request), std::move(respond));
    };
    return {route};
  }

  void add_services(group& services) override {
    if (role_ == "stock") {
      services.add_function(role_, stock{cluster_.service<item, item>("ledger")},
                            {.idempotent = true, .version = "2.0"});
      stock canary{cluster_.service<item, item>("ledger"), 0.5};
      if (has_canary())
        services.add_version_workers(role_, "3.0", [canary](worker_context&) { return canary; });
    } else if (role_ == "carts") {
      fill_carts(services);
    } else if (role_ == "ledger") {
      services.add_function(role_, ledger{cluster_.store()}, {.blocking = true});
    } else {
      handler_ =
          route_to(services.add_function(role_, checkout{cluster_.service<item, item>("stock")}))
              .handler;
    }
  }

 private:
  static http_route route_to(const service<item, item>& target) {
    return service_route("checkout", target, std::chrono::seconds(30));
  }

  std::string role_;
  cluster_handle& cluster_;
  http_handler handler_;
};

}  // namespace
}  // namespace troupe::traced_shop

int main(int count, char** arguments) {
  using namespace troupe;
  const module_definition module =
      define_module<traced_shop::shop>("shop").needs("cluster").settings({keys::text(
          "shop.service", &traced_shop::role_settings::service, "what this node runs")});
  program shop{
      .name = "shop",
      .description = "Sells on three nodes.",
      .modules = {module, {tracing_module(), tracing_commands}, cluster_module(), store_module()}};
  if (traced_shop::has_canary()) shop.modules.emplace_back(rollouts_module(), rollouts_commands);
  if (secure_getenv("SHOP_ON_CALL") != nullptr)
    shop.modules.insert(shop.modules.end(), {anomalies_module(), alerts_module()});
  return run_program(shop, count, arguments);
}
