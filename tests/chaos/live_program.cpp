// A program as a user would write it: each member of a cluster counts, and says which members it sees.

#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/simulation.hpp>

#include <algorithm>

namespace {

using namespace std::chrono_literals;

class roll_call final : public troupe::node_module {
 public:
  explicit roll_call(const troupe::module_context& node) : node_(node) {}

  void add_services(troupe::group& services) override {
    members_ = services.add_function("members", [node = node_](const int& /*unused*/) {
      return std::ranges::count(node.cluster().value().members, troupe::member_state::up,
                                &troupe::cluster_member::state);
    });
  }

  [[nodiscard]] std::vector<troupe::http_route> routes() override {
    const auto handler = [this](const troupe::http_request&,
                                const troupe::http_responder& respond) {
      members_.call(0, 1s, [respond](const troupe::result<std::ptrdiff_t>& count) {
        respond(count ? troupe::http_response{.body = std::to_string(*count)}
                      : troupe::error_response(count.error()));
      });
    };
    return {
        {.path = "/v1/members", .name = "members", .description = "Counts.", .handler = handler}};
  }

 private:
  troupe::module_context node_;
  troupe::service<int, std::ptrdiff_t> members_;
};

bool sees_all(troupe::scenario_clients& clients, const std::string& node) {
  for (int attempt = 0; attempt < 60; ++attempt, clients.wait(500ms)) {
    const auto response = clients.request(node, {.path = "/v1/members"});
    if (response && response->body == "3") return true;
  }
  return false;
}

void add_clients(bool is_strict, troupe::scenario_clients& clients,
                 const troupe::workload_plan& plan) {
  const auto check = [&clients, is_strict](const troupe::http_request&,
                                           const troupe::result<troupe::http_response>& response) {
    if (!is_strict || !response || response->status != 200) return;
    if (response->body != "3") clients.violate("no member is ever missed");
  };
  clients.load("n1",
               {.rate = plan.rate,
                .deadline = plan.deadline,
                .request = [](troupe::rng&) { return troupe::http_request{.path = "/v1/members"}; },
                .on_response = check});
  for (const std::string& node : plan.nodes)
    clients.require("all see each other", [&clients, node] { return sees_all(clients, node); });
}

void drill_roles(troupe::scenario_clients& clients, const std::string& node) {
  const auto response = clients.request(
      node, {.path = "/v1/members", .headers = {{"Authorization", "Bearer viewer"}}});
  if (!response || response->status != 403) clients.violate("a viewer is rejected");
}

}  // namespace

int main(int count, char** arguments) {
  const troupe::workload_definition workload{
      .name = "roll_call",
      .modules = {troupe::define_module<roll_call>("roll_call").needs("cluster"),
                  troupe::cluster_module(), troupe::store_module()},
      .clients = std::bind_front(add_clients, false),
      .client_drills = {{"roles", drill_roles}}};
  troupe::workload_definition strict = workload;  // A busy machine can break its rule too.
  strict.name = "strict";
  strict.clients = std::bind_front(add_clients, true);
  return troupe::chaos_main(count, arguments, {workload, strict});
}
