#include <gtest/gtest.h>

#include <troupe/keeper.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store_watch.hpp>

namespace troupe::store::watch_tests {
namespace {

using namespace std::chrono_literals;
using numbers = std::vector<std::int64_t>;

/// Its worker crashes at the first 13, and rejects the first 14.
struct price_list final : node_module {
  explicit price_list(const module_context& context) : node(context) {
    auto& watcher = node.find<store_watcher>();
    for (const char* query : {"SELECT 'tea'", "SELECT revision FROM no_table"})
      watcher.add_listener(query, [](store_change, const auto&) { ADD_FAILURE(); });
    watcher.add_listener("SELECT max(revision) FROM prices",
                         [this](store_change, const auto& /*done*/) { ++unconfirmed; });
    watcher.watch("SELECT max(revision) FROM prices", revisions);
  }
  void add_services(group& services) override {
    const auto note = [this](const store_change& change) -> result<success> {
      const bool is_new = std::ranges::count(seen, change.number) == 0;
      seen.push_back(change.number);
      if (is_new && change.number == 13) throw std::runtime_error("bad luck");
      if (is_new && change.number == 14) return error{errc::unavailable, "not now"};
      return success{};
    };
    revisions.start(node, services, "prices", {}, [note](worker_context&) { return note; });
  }

  module_context node;
  keeper<store_change> revisions;
  numbers seen;
  int unconfirmed = 0;
};

struct a_store_watcher : testing::Test {
  a_store_watcher() {
    auto prices = define_module<price_list>("prices").tables(
        {"prices"}, {{"CREATE TABLE prices (revision BIGINT)"}});
    prices.declaration().uses_store_on_demand = true;
    auto cluster =
        define_module<idle>("cluster").needs("store");  // The store then waits for its first use.
    world.node("shop", {troupe::store_module(), cluster, prices});
  }
  struct idle final : node_module {
    explicit idle(const module_context& /*node*/) {}
  };

  durable_store& store() { return world.find_module<durable_store>("shop"); }
  price_list& module() { return world.find_module<price_list>("shop"); }
  void write_at(duration time, std::int64_t revision) {
    world.at(time, [this, revision] {
      ASSERT_TRUE(store().query("INSERT INTO prices VALUES ($1)", {revision}));
    });
  }

  simulation world;
};

TEST_F(a_store_watcher, creates_no_store_and_then_notifies_once_of_each_change_beside_bad_queries) {
  world.at(10s, [this] { EXPECT_FALSE(store().exists()); });
  write_at(11s, 1);
  write_at(14s, 1);
  write_at(15s, 2);
  world.at(15s + 260ms, [this] { EXPECT_EQ(module().seen, (numbers{1, 2})); });
  EXPECT_TRUE(world.run(40s).passed());
  EXPECT_EQ(module().seen, (numbers{1, 2}));
  EXPECT_EQ(module().unconfirmed, 1);
}

TEST_F(a_store_watcher, repeats_a_message_until_a_worker_has_handled_it) {
  write_at(1s, 13);
  write_at(5s, 14);
  EXPECT_EQ(world.run(10s).restarts, 1U);
  EXPECT_EQ(module().seen, (numbers{13, 13, 14, 14}));
}

TEST_F(a_store_watcher, goes_on_after_crashes_and_an_outage) {
  world.inject("crash", "how: kill, target: '*/store-watch', every: 1s, lasts: 6s");
  world.inject("store_stall", "from: 8s, lasts: 5s");
  write_at(500ms, 1);
  write_at(20s, 2);
  EXPECT_GT(world.run(21s).restarts, 2U);
  EXPECT_EQ(module().seen.back(), 2);
}

}  // namespace
}  // namespace troupe::store::watch_tests
