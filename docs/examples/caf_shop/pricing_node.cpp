// The Troupe node of docs/tutorials/caf.md.

#include <troupe/caf_node.hpp>
#include <troupe/module.hpp>
#include <troupe/program.hpp>

#include "pricing.hpp"

namespace caf_shop {

struct shop_settings {
  std::uint16_t port = 0;
};

class shop_module : public troupe::node_module {
 public:
  explicit shop_module(const troupe::module_context& node)
      : port_(node.settings<shop_settings>().port), caf_(node.find<troupe::caf_node>()) {}

  void add_services(troupe::group& services) override {
    const auto taxes = caf_.actor<tax_office>("taxes");
    const auto prices =
        services.add_function("pricing", pricing{taxes}, {.workers = 2, .idempotent = true});
    caf_.publish<pricing_actor>(prices, port_);
  }

 private:
  std::uint16_t port_;
  troupe::caf_node caf_;
};

}  // namespace caf_shop

int main(int argc, char** argv) {
  const troupe::module_definition shop =
      troupe::define_module<caf_shop::shop_module>("shop").needs("caf").settings(
          {troupe::keys::number("shop.port", &caf_shop::shop_settings::port, 0, 65535,
                                "the port at which tills ask for prices")});
  return troupe::run_program({.name = "pricing_node",
                              .description = "Computes prices for the tills.",
                              .modules = {shop, troupe::caf_module(caf_shop::register_types)}},
                             argc, argv);
}
