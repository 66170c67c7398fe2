// A program of plain CAF with two actors: back_office TAXES_PORT PRICING_PORT

#include <caf/io/all.hpp>

#include <iostream>
#include <map>

#include "messages.hpp"

namespace back_office {

using caf_shop::order;
using caf_shop::pricing_actor;

caf::behavior taxes() {
  return {[](int net) { return net + net / 10; }};
}

pricing_actor::behavior_type pricing(pricing_actor::pointer self, const caf::actor& tax_office) {
  return {[self, tax_office](const order& request) {
    const std::map<std::string, int> cents = {{"tea", 250}, {"coffee", 300}};
    const int net = cents.at(request.item) * request.count;  // throws for other items
    auto price = self->make_response_promise<int>();
    self->request(tax_office, std::chrono::seconds(5), net).then([price](int gross) mutable {
      price.deliver(gross);
    });
    return price;
  }};
}

}  // namespace back_office

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv + 1, argv + argc);
  const int taxes_port = std::stoi(words.at(0));
  const int pricing_port = std::stoi(words.at(1));
  caf::actor_system_config config;
  caf_shop::register_types(config);
  caf::actor_system system(config.load<caf::io::middleman>());
  const auto publish = [&](const auto& actor, int port) {
    if (!system.middleman().publish(actor, static_cast<std::uint16_t>(port), "127.0.0.1", true))
      std::cerr << "the port " << port << " is in use\n";
  };
  const caf::actor taxes = system.spawn(back_office::taxes);
  publish(taxes, taxes_port);
  publish(system.spawn(back_office::pricing, taxes), pricing_port);
} catch (...) {
  std::cerr << "usage: back_office TAXES_PORT PRICING_PORT\n";
  return 2;
}
