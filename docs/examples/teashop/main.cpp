// The program of docs/tutorials/service.md.

#include <troupe/alerts.hpp>
#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/program.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/tracing.hpp>

#include "services.hpp"

namespace teashop {

struct shop_settings {
  bool pricing = true;
};

class shop_module : public troupe::node_module {
 public:
  explicit shop_module(const troupe::module_context& node)
      : settings_(node.settings<shop_settings>()), cluster_(node.find<troupe::cluster_handle>()) {}

  void add_services(troupe::group& services) override {
    if (settings_.pricing) {
      services.add<pricing>("pricing", {.workers = 3, .idempotent = true});
      services.add_version<discount_pricing>("pricing", "2.0");
      services.add_version<careful_pricing>("pricing", "2.1");
    }
    const auto prices = cluster_.service<shop::Order, shop::Price>("pricing");
    orders_ = services.add_function("checkout", checkout{prices});
  }

  std::vector<troupe::http_route> routes() override {
    troupe::http_route route = troupe::service_route("checkout", orders_, std::chrono::seconds(5));
    route.access = troupe::http_access::local;  // no token on loopback
    return {route};
  }

 private:
  shop_settings settings_;
  troupe::cluster_handle& cluster_;
  troupe::service<shop::Order, shop::Price> orders_;
};

}  // namespace teashop

int main(int argc, char** argv) {
  const troupe::module_definition shop =
      troupe::define_module<teashop::shop_module>("teashop").needs("cluster").settings(
          {troupe::keys::flag("teashop.pricing", &teashop::shop_settings::pricing,
                              "whether this node computes prices")});
  return troupe::run_program({.name = "teashop",
                              .description = "Sells tea and coffee.",
                              .modules = {shop,
                                          troupe::store_module(),
                                          {troupe::cluster_module(), troupe::cluster_commands},
                                          {troupe::tracing_module(), troupe::tracing_commands},
                                          {troupe::alerts_module(), troupe::alerts_commands},
                                          {troupe::rollouts_module(), troupe::rollouts_commands}}},
                             argc, argv);
}
