#include <poll.h>

#include "runtime/modules/rollouts/rollout_tables.hpp"
#include "tests/runtime/rollouts/simulated_shop.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::test {
namespace {

struct byte_count {
  int bytes = 0;
  int operator()(const int& /*request*/) const { return bytes; }
};

struct shop_on_postgresql {
  shop_on_postgresql(const store::real_postgresql& server, const std::string& file)
      : running(settings_for(server, file), rollout_modules()) {
    running.find_module<model_registry>().serve("pricing", [](const model_files& files) {
      return byte_count{static_cast<int>(files.at(0).bytes.size())};
    });
  }

  static options settings_for(const store::real_postgresql& server, const std::string& file) {
    options settings;
    settings.log.level = "off";
    settings.store = {.postgresql = server.address(),
                      .password_file = server.password_file(),
                      .file = file,
                      .timeout = 30s};
    return settings;
  }

  node running;
  rollouts_handle& rollouts = running.find_module<rollouts_handle>();
  service<int, int> prices = running.add<byte_count>("pricing");
};

template <class Condition>
void wait_until(const Condition& condition) {
  while (!condition()) ::poll(nullptr, 0, 10);
}

TEST(nodes_on_postgresql, keep_their_last_gates_over_a_restart_while_it_is_down) {
  store::real_postgresql server;
  const temporary_folder folder;
  const auto start = [&] { return std::make_unique<shop_on_postgresql>(server, folder / "store"); };
  auto shop = start();
  static_cast<void>(shop->rollouts.gate("checkout", true));
  ASSERT_FALSE(shop->rollouts.change_gate("checkout", {.kind = gate_order::action::off}));
  ASSERT_FALSE(shop->rollouts.change_gate("search", {.tenants = {"ann"}}));
  shop.reset();
  for (const auto& file : std::filesystem::directory_iterator(folder / ""))
    EXPECT_EQ(static_cast<unsigned>(file.status().permissions()), 0600U) << file;
  server.crash();
  shop = start();
  EXPECT_FALSE(shop->rollouts.gate("checkout", true)->is_open());
  EXPECT_TRUE(shop->rollouts.gate("search")->is_open("ann"));
  EXPECT_FALSE(shop->rollouts.gate("search")->is_open("ben"));

  server.start();
  wait_until([&] {
    return !shop->rollouts.change_gate("checkout", {.kind = gate_order::action::remove});
  });
  shop.reset();
  server.crash();
  EXPECT_TRUE(start()->rollouts.gate("checkout", true)->is_open());
}

TEST(nodes_on_postgresql, share_models_rewards_verdicts_and_gates_and_outlast_its_crash) {
  store::real_postgresql server;
  const temporary_folder folder;
  shop_on_postgresql first(server, folder / "first");
  shop_on_postgresql second(server, folder / "second");
  const auto gate = second.rollouts.gate("checkout");
  ASSERT_FALSE(first.running.find_module<model_registry>().add(
      {"pricing", "2", {{"bytes", std::string("\0\xff'", 3)}}}, {"it's new", "ada"}));
  rollout_options options{.steps = {{50, 0s}, {100}}, .criteria = {{0.3}, {0.3, true}, {0.3}}};
  options.rewards = rollout_rewards{.wait = 2s};
  ASSERT_FALSE(first.rollouts.start("pricing", {"2"}, options));
  const auto receipt = std::make_shared<call_receipt>();
  wait_until([&] {
    const int price = *second.prices.with_attributes({.receipt = receipt}).call(1, 1min);
    static_cast<void>(first.rollouts.reward("pricing", receipt->id, price / 3.0));
    return second.rollouts.status("pricing")->active == "2";
  });
  ASSERT_FALSE(first.rollouts.change_gate("checkout", {}));
  wait_until([&] { return gate->is_open(); });

  server.crash();
  EXPECT_EQ(first.rollouts.roll_back("pricing").code, errc::unavailable);
  wait_until([&] { return !second.rollouts.status("pricing")->problem.empty(); });
  EXPECT_EQ(*second.prices.call(1, 1min), 3);
  server.start();
  wait_until([&] { return !first.rollouts.roll_back("pricing"); });
  wait_until([&] { return *second.prices.call(1, 1min) == 0; });

  const durable_store& shared = first.running.find_module<durable_store>();
  std::vector<rollouts::history_entry> history;
  ASSERT_FALSE(rollouts::read_tables(shared, [&](auto& connection) {
    history = rollouts::read_history(connection, "pricing", 100);
  }));
  EXPECT_EQ(history.at(0).user, "ada");
  EXPECT_TRUE(history.at(0).detail.ends_with("reason: it's new"));
  EXPECT_EQ(shared.verify_audit()->problem, "");
}

}  // namespace
}  // namespace troupe::test
