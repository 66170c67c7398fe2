// The test of docs/tutorials/caf.md.

#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include "pricing.hpp"

namespace caf_shop {

troupe::simulation_report play(const troupe::simulation_options& options) {
  troupe::simulation world(options);
  auto& node = world.node("shop");
  const auto taxes = node.add_function("taxes", [](const int& net) { return net + net / 10; });
  const auto prices =
      node.add_function("pricing", pricing{taxes}, {.workers = 2, .idempotent = true});
  world.inject("crash", "how: kill, every: 1s, target: '*/pricing/workers/*'");
  const auto two_teas = [](troupe::rng& /*random*/) { return order{"tea", 2}; };
  const auto check = [&](const order& /*request*/, const troupe::result<int>& price) {
    if (!price || *price != 550) world.violate("two teas cost 550 cents");
  };
  world.load(prices, {.rate = 100, .request = two_teas, .on_response = check});
  return world.run(std::chrono::seconds(10));
}

TEST(pricing, answers_each_till_while_its_workers_are_killed) {
  const auto found = troupe::explore(3, play);
  EXPECT_TRUE(found.passed()) << found;
}

}  // namespace caf_shop
