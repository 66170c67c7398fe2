// A program of plain CAF that asks for one price: till PRICING_PORT ITEM COUNT

#include <caf/io/all.hpp>

#include <iostream>

#include "messages.hpp"

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto port = static_cast<std::uint16_t>(std::stoi(words.at(0)));
  const caf_shop::order order{words.at(1), std::stoi(words.at(2))};
  caf::actor_system_config config;
  caf_shop::register_types(config);
  caf::actor_system system(config.load<caf::io::middleman>());
  const auto print_error = [&](const caf::error& reason) {
    std::cout << "no price: " << system.render(reason) << '\n';
  };
  const auto pricing = system.middleman().remote_actor<caf_shop::pricing_actor>("127.0.0.1", port);
  if (!pricing) {
    print_error(pricing.error());
    return 0;
  }
  const caf::scoped_actor self(system);
  self->request(*pricing, std::chrono::seconds(5), order)
      .receive([](int cents) { std::cout << cents << " cents\n"; }, print_error);
} catch (...) {
  std::cerr << "usage: till PRICING_PORT ITEM COUNT\n";
  return 2;
}
