#include "chaos/services/isolated_workload.hpp"

#include <troupe/module.hpp>
#include <troupe/protobuf.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe::chaos {
namespace {

using number_message = google::protobuf::Int32Value;

/// POST /v1/services/squares
class square_module final : public node_module {
 public:
  explicit square_module(const module_context& /*node*/) {}

  void add_services(group& services) override {
    const auto square = [](number_message number) {
      number.set_value(number.value() * number.value());
      return number;
    };
    const service_isolation limits{.max_memory_bytes = 128U << 20U,
                                   .max_run_time = std::chrono::milliseconds(500)};
    handler_ =
        route_to(services.add_function("squares", square,
                                       {.idempotent = true, .isolated = true, .isolation = limits}))
            .handler;
  }

  // Routes are declared before their services exist, and get requests only afterwards.
  [[nodiscard]] std::vector<http_route> routes() override {
    http_route route = route_to({});
    route.handler = [this](http_request request, http_responder respond) {
      handler_(std::move(request), std::move(respond));
    };
    return {route};
  }

 private:
  static http_route route_to(const service<number_message, number_message>& squares) {
    return service_route("squares", squares, std::chrono::seconds(3));
  }

  http_handler handler_;
};

void send_numbers(scenario_clients& clients, const workload_plan& plan) {
  const auto draw = [](rng& random) {
    return http_request{.method = "POST",
                        .path = "/v1/services/squares",
                        .headers = {{"Content-Type", "application/json"}},
                        .body = std::to_string(random.between(1, 999))};
  };
  const auto check = [&clients](const http_request& sent, const result<http_response>& response) {
    const int number = std::stoi(sent.body);
    if (response && response->status == 200 && std::stoi(response->body) != number * number)
      clients.violate("each caller gets the square of its own number");
  };
  for (const std::string& node : plan.nodes) {
    clients.load(node, {.rate = plan.rate / static_cast<double>(plan.nodes.size()),
                        .deadline = plan.deadline,
                        .request = draw,
                        .on_response = check});
  }
}

}  // namespace

workload_definition isolated_workload() {
  return {.name = "isolated",
          .about = "Calls to a service whose worker is a process with limits of time and memory.",
          .modules = {define_module<square_module>("squares")},
          .clients = send_numbers};
}

}  // namespace troupe::chaos
