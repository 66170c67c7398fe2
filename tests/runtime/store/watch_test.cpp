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

/// Its first writer throws while `is_broken`, after it has written.
struct roll_call final : node_module {
  explicit roll_call(const module_context& node) : presence(node.find<store_presence>()) {
    presence.join([this](sql_connection& connection) {
      connection.execute("INSERT INTO beats VALUES (1)");
      if (is_broken) throw std::runtime_error("broken");
    });
    presence.join();
    presence.join(
        [](sql_connection& connection) { connection.execute("INSERT INTO beats VALUES (2)"); });
  }

  store_presence& presence;
  bool is_broken = false;
};

struct the_presence_of_nodes : testing::Test {
  using names = std::vector<std::string>;

  the_presence_of_nodes() {
    world.node("shop",
               {troupe::store_module(), define_module<roll_call>("roll").needs("store").tables(
                                            {"beats"}, {{"CREATE TABLE beats (writer BIGINT)"}})});
  }

  durable_store& store() { return world.find_module<durable_store>("shop"); }
  roll_call& module() { return world.find_module<roll_call>("shop"); }
  int count(const std::string& rows) {
    return store().select<int>("SELECT count(*) FROM " + rows)->at(0);
  }
  static void plant(sql_connection& connection, const std::string& id, const std::string& value) {
    connection.execute("INSERT INTO troupe_settings VALUES ($1, $2)", {":node:" + id, blob{value}});
  }
  static names names_in(const std::vector<present_node>& nodes) {
    names out;
    for (const present_node& node : nodes) out.push_back(node.name);
    std::ranges::sort(out);
    return out;
  }
  result<std::vector<present_node>> present() {
    std::vector<present_node> nodes;
    const error problem =
        store().read([&](sql_connection& connection) { nodes = present_nodes(connection); });
    if (problem) return problem;
    return nodes;
  }

  simulation world;
};

TEST_F(the_presence_of_nodes, ends_after_seven_seconds_and_is_removed_after_a_minute) {
  world.at(1s, [this] {
    ASSERT_FALSE(store().transaction([](sql_connection& connection) {
      const std::int64_t now = connection.select<std::int64_t>("SELECT troupe_now()").at(0);
      plant(connection, "1:a", std::to_string(now - 6999) + " a b");
      plant(connection, "1:b", std::to_string(now - 7000) + " late");
      plant(connection, "2:c", "a later form");
      EXPECT_EQ(names_in(present_nodes(connection)), (names{"a b", "troupe"}));
      EXPECT_EQ(names_in(present_nodes(connection, 7001ms)), (names{"a b", "late", "troupe"}));
      EXPECT_THROW(static_cast<void>(present_nodes(connection, 60'001ms)), sql_error);
    }));
  });
  world.at(53s, [this] { EXPECT_EQ(count("troupe_settings"), 4); });
  world.at(57s, [this] {
    EXPECT_EQ(count("troupe_settings"), 2);
    EXPECT_EQ(present()->at(0).id, module().presence.node_id());
  });
  EXPECT_TRUE(world.run(58s).passed());
}

TEST_F(the_presence_of_nodes, names_a_damaged_record_until_the_next_heartbeat) {
  world.at(1s, [this] {
    ASSERT_FALSE(store().transaction(
        [](sql_connection& connection) { plant(connection, "1:a", "soon shop"); }));
    EXPECT_NE(present().error().text.find(":node:1:a is damaged"), std::string::npos);
  });
  world.at(3s, [this] { EXPECT_EQ(present()->size(), 1U); });
  EXPECT_TRUE(world.run(4s).passed());
}

TEST_F(the_presence_of_nodes, has_one_heartbeat_for_all_modules_and_outlasts_a_writer_that_throws) {
  world.at(1s, [this] { module().is_broken = true; });
  world.at(11s, [this] {
    EXPECT_EQ(count("beats WHERE writer = 1"), 1);
    EXPECT_EQ(count("beats WHERE writer = 2"), 6);
    EXPECT_EQ(present()->size(), 1U);
    module().is_broken = false;
  });
  world.at(15s, [this] { EXPECT_EQ(count("beats WHERE writer = 1"), 3); });
  EXPECT_TRUE(world.run(16s).passed());
}

TEST_F(the_presence_of_nodes, goes_on_after_crashes_and_an_outage) {
  world.inject("crash", "how: kill, target: '*/store-presence', every: 1s, lasts: 9s");
  world.inject("store_stall", "from: 11s, lasts: 15s");
  world.at(10s, [this] { EXPECT_EQ(present()->size(), 1U); });
  world.at(25s, [this] { EXPECT_TRUE(module().presence.is_cut_off()); });
  world.at(32s, [this] {
    EXPECT_FALSE(module().presence.is_cut_off());
    EXPECT_EQ(present()->size(), 1U);
  });
  EXPECT_GT(world.run(33s).restarts, 4U);
}

}  // namespace
}  // namespace troupe::store::watch_tests
