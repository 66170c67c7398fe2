#include "chaos/services/workload.hpp"

#include <troupe/module.hpp>
#include <troupe/support/number_text.hpp>

#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

constexpr int cents_per_item = 250;
constexpr int shipping_cents = 490;

constexpr int total_of(int items) { return cents_per_item * items + shipping_cents; }

/// "orders" asks "prices", and adds the shipping. POST /v1/total asks "orders".
class shop final : public node_module {
 public:
  explicit shop(const module_context& /*node*/) {}

  [[nodiscard]] service<int, int> orders() const { return orders_.value(); }

  void add_services(group& services) override {
    const auto prices =
        services.add_function("prices",
                              [](const int& items, call_context& context) {
                                context.simulated_cost(context.random().between(200us, 2000us));
                                return cents_per_item * items;
                              },
                              {.workers = 3, .idempotent = true});
    orders_ = services.add_function(
        "orders",
        [prices](const int& items, call_context& context, const reply<int>& respond) {
          prices.call(items, context, [respond](const result<int>& price) {
            respond(price ? result<int>(*price + shipping_cents) : price);
          });
        },
        {.workers = 2, .idempotent = true});
  }

  std::vector<http_route> routes() override {
    return {{.method = "POST",
             .path = "/v1/total",
             .name = "total",
             .description = "What 1 to 255 items cost, in cents.",
             .request_body = {http_content{}},
             .handler = std::bind_front(&shop::serve_total, this)}};
  }

 private:
  void serve_total(const http_request& request, const http_responder& respond) const {
    const auto items = parse_number<std::uint8_t>(request.body);
    if (!items || *items == 0) {
      return respond(error_response({errc::bad_input, "items must be from 1 to 255"}));
    }
    orders().call(*items, 1s, [respond](const result<int>& total) {
      respond(total ? http_response{.body = std::to_string(*total)}
                    : error_response(total.error()));
    });
  }

  std::optional<service<int, int>> orders_;
};

void send_orders(troupe::simulation& world, const workload_plan& plan) {
  for (const auto& node : plan.nodes) {
    const auto orders = world.find_service<shop>(node, &shop::orders);
    world.load(orders, {.rate = plan.rate / static_cast<double>(plan.nodes.size()),
                        .deadline = plan.deadline,
                        .request = [](rng& random) { return random.between(1, 99); },
                        .on_response =
                            [&world](const int& items, const result<int>& total) {
                              if (total && *total != total_of(items))
                                world.violate("totals are right");
                            }});
    world.require(node + " takes orders again",
                  [orders] { return static_cast<bool>(orders.call(1, 1s)); });
  }
}

http_request total_request(std::string items) {
  return {.method = "POST",
          .path = "/v1/total",
          .headers = {{"Content-Type", "application/json"}},
          .body = std::move(items)};
}

http_response expect_status(troupe::simulation& world, const std::string& node,
                            const http_request& sent, int status) {
  auto response = world.request(node, sent);
  if (response && response->status == status) return *std::move(response);
  throw std::runtime_error(sent.path + " gives " +
                           (response ? std::to_string(response->status) : response.error().text) +
                           " and not " + std::to_string(status));
}

void drill_http(troupe::simulation& world, const std::string& node) {
  expect_status(world, node, {.path = "/health/ready"}, 200);
  expect_status(world, node, total_request("0"), 400);
  if (expect_status(world, node, total_request("3"), 200).body != std::to_string(total_of(3))) {
    world.violate("the route gives the total of the service");
  }
  if (expect_status(world, node, {.path = "/metrics"}, 200).body.find("services/prices") ==
      std::string::npos) {
    world.violate("/metrics shows the services");
  }
}

// The other keys may differ from those of the scenario, which a reload reports and passes over.
void drill_reload(troupe::simulation& world, const std::string& node) {
  const http_request large = total_request(std::string(2047, '0') + "3");
  options limited;
  limited.http.body_limit_bytes = 1024;
  for (const auto& [settings, status] : {std::pair(limited, 413), std::pair(options(), 200)}) {
    if (const auto report = world.reload(node, settings); !report) {
      throw std::runtime_error("a reload fails: " + report.error().text);
    }
    expect_status(world, node, large, status);
  }
}

}  // namespace

workload_definition services_workload() {
  return {.name = "services",
          .about = "Orders to two plain services of a module, of which one calls the other.",
          .modules = {define_module<shop>("shop")},
          .install = send_orders,
          .drills = {{"http", drill_http}, {"reload", drill_reload}}};
}

}  // namespace troupe::chaos
