// The test of docs/tutorials/service.md.

#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include <iostream>

#include "services.hpp"

namespace teashop {

shop::Order two_teas(troupe::rng& /*random*/) {
  shop::Order order;
  order.set_item("tea");
  order.set_count(2);
  return order;
}

troupe::simulation_report play(const troupe::simulation_options& options, bool idempotent) {
  troupe::simulation world(options);
  auto& node = world.node("shop");
  const auto prices = node.add<pricing>("pricing", {.workers = 3, .idempotent = idempotent});
  const auto orders = node.add_function("checkout", checkout{prices});
  world.inject("crash", "share: 1%, target: '*/pricing/workers/*'");
  const auto check = [&](const shop::Order&, const troupe::result<shop::Price>& price) {
    if (!price || price->amount() != 6) world.violate("two teas cost 6");
  };
  world.load(orders, {.rate = 20, .request = two_teas, .on_response = check});
  return world.run(std::chrono::seconds(10));
}

TEST(teashop, a_second_attempt_hides_a_crash) {
  const auto found = troupe::explore(3, [](const auto& options) { return play(options, true); });
  EXPECT_TRUE(found.passed()) << found;
}

TEST(teashop, with_one_attempt_the_customer_sees_it) {
  const auto found = troupe::explore(3, [](const auto& options) { return play(options, false); });
  EXPECT_FALSE(found.passed());
  std::cout << found << '\n';
}

}  // namespace teashop
