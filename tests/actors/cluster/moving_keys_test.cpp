// Keys in memory while their owners change, and after their node was declared down.

#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

class moving_keys : public cluster_fixture {
 protected:
  void start_with(std::size_t count) {
    nodes.add_service("memory", wire::Offer::KEYED_IN_MEMORY, true);
    start(count);
  }
  /// Begins this many keys of the host with one request each.
  std::vector<std::string> begin_keys(std::size_t host, std::size_t count) {
    std::vector<std::string> names;
    service_directory directory(nodes[host].state().members());
    for (int number = 0; names.size() < count; ++number) {
      std::string name = std::to_string(number);
      if (!owner_of(name, directory.find("memory")->owners)->node->is_self) continue;
      begin_call(host, request_for("memory", name));
      names.push_back(std::move(name));
      if (names.size() % 1000 == 0) wait(10ms);
    }
    wait(10ms);
    return names;
  }
  std::string next_count(const std::string& key, std::size_t host = 0) {
    return call(host, request_for("memory", key, 10s));
  }
  void reset(const std::string& key) {
    call_request request = request_for("memory", key);
    request.call = order_call(wire::Order::RESET_KEY, "memory", key);
    begin_call(0, request);
    wait(100ms);
  }
  void heal() {
    world.network.heal();
    ASSERT_TRUE(come_to_agree());
    wait(4s);
  }
};

TEST_F(moving_keys, a_key_that_is_called_and_a_new_one_do_not_wait_for_the_rest) {
  start_with(2);
  const std::vector<std::string> names = begin_keys(1, 20'000);
  world.network.transit = [](std::size_t, std::size_t) { return std::optional<duration>(20ms); };
  on(1, [](cluster_state& state) { state.set_draining(true); });
  const auto old_key = begin_call(0, request_for("memory", names.back()));
  const auto new_key = begin_call(0, request_for("memory", "new"));
  ASSERT_TRUE(nodes.run_until([&] { return *old_key + *new_key == "21"; }, 1s, 1ms));
  EXPECT_GT(view(1).keys, 0U);
  ASSERT_TRUE(nodes.run_until([&] { return view(1).drained; }, 2s));
  EXPECT_EQ(view(0).keys, 20'001U);
  EXPECT_EQ(next_count(names.back()), "3");
}

TEST_F(moving_keys, are_searched_in_slices_and_none_is_lost_if_the_owners_change_meanwhile) {
  start_with(2);
  const std::vector<std::string> names = begin_keys(1, 20'000);
  const auto set_draining = [&](bool is_draining) {
    on(1, [&](cluster_state& state) { state.set_draining(is_draining); });
  };
  set_draining(true);
  EXPECT_LT(nodes[1].state().context().keys_due, time_point::max());
  for (const bool is_draining : {false, true, false, true}) {
    wait(2ms);
    set_draining(is_draining);
  }
  ASSERT_TRUE(nodes.run_until([&] { return view(1).drained; }, 2s));
  EXPECT_EQ(view(0).keys, 20'000U);
  EXPECT_EQ(view(1).keys, 0U);
}

TEST_F(moving_keys, a_node_that_returns_keeps_those_that_were_neither_begun_nor_erased) {
  start_with(3);
  const std::vector<std::string> names = begin_keys(2, 3);
  for (const std::string& name : names) EXPECT_EQ(next_count(name), "2");
  nodes.isolate({2});
  wait(6s);
  EXPECT_EQ(states(0), "up up down");
  EXPECT_EQ(next_count(names[0]), "1");
  reset(names[1]);
  heal();
  EXPECT_EQ(next_count(names[0]), "2");
  EXPECT_EQ(next_count(names[1]), "1");
  EXPECT_EQ(next_count(names[2]), "3");
  EXPECT_EQ(logged("keys_dropped service=memory keys=2"), 1);
}

TEST_F(moving_keys, a_node_keeps_them_over_several_pauses_and_pages_of_names) {
  start_with(3);
  const std::vector<std::string> names = begin_keys(2, 2500);
  for (int round = 0; round < 2; ++round) {
    nodes[2].pause();
    wait(6s);
    for (std::size_t index = 1; round == 0 && index < names.size(); ++index)
      begin_call(0, request_for("memory", names[index]));
    wait(1s);
    nodes[2].resume();
    heal();
  }
  EXPECT_EQ(logged("keys_dropped"), 1);
  EXPECT_EQ(logged("keys_dropped service=memory keys=2499"), 1);
  EXPECT_EQ(view(2).keys, 2500U);
}

TEST_F(moving_keys, a_node_brings_back_no_key_whose_handover_it_could_not_confirm) {
  start_with(3);
  const std::string name = key_of(2, "memory");
  on(2, [](cluster_state& state) { state.set_draining(true); });
  wait(1s);
  EXPECT_EQ(next_count(name), "1");
  on(2, [](cluster_state& state) { state.set_draining(false); });
  ASSERT_TRUE(nodes.run_until([&] { return view(2).keys == 1; }, 1s, 10us));
  nodes[2].pause();
  nodes.isolate({2});
  wait(6s);
  reset(name);
  nodes[2].resume();
  heal();
  EXPECT_EQ(next_count(name), "1");
}

TEST_F(moving_keys, two_nodes_that_return_together_keep_theirs) {
  start_with(5);
  const std::string first = begin_keys(3, 1).front();
  const std::string second = begin_keys(4, 1).front();
  nodes.isolate({3, 4});
  wait(7s);
  EXPECT_EQ(states(0), "up up up down down");
  heal();
  EXPECT_EQ(next_count(first) + next_count(second), "22");
}

TEST_F(moving_keys, a_node_drops_all_if_an_owner_of_the_time_between_is_gone) {
  start_with(5);
  const std::vector<std::string> names = begin_keys(4, 5000);
  nodes.isolate({4});
  wait(6s);
  nodes.kill(3);
  wait(6s);
  heal();
  EXPECT_EQ(view(4).keys, 0U);
  EXPECT_EQ(next_count(names.front()), "1");
  EXPECT_EQ(logged("keys_dropped service=memory keys=5000"), 1);
}

TEST_F(moving_keys, are_listed_in_slices) {
  start_with(1);
  begin_keys(0, 5000);
  std::vector<key_report> worst;
  on(0, [&](cluster_state& state) {
    state.incoming().find_worst_keys(5000, [&](const auto& found) { worst = found.at("memory"); });
  });
  EXPECT_TRUE(worst.empty());
  wait(10ms);
  EXPECT_EQ(worst.size(), 5000U);
}

// The majority calls some keys while a node is away. From then on, each call must continue the count of the last.
TEST_F(moving_keys, no_drawn_absence_brings_back_a_stale_state_or_loses_an_untouched_one) {
  const auto seed = static_cast<std::uint64_t>(testing::UnitTest::GetInstance()->random_seed());
  SCOPED_TRACE(seed);
  rng random(seed);
  start_with(4);
  std::map<std::string, int> counts;
  const auto call_some = [&](std::size_t host, bool may_begin_anew) {
    std::set<std::string> called;
    for (int round = 0; round < 20; ++round) {
      const std::string name = std::to_string(random.below(60));
      const int count = std::stoi(next_count(name, host));
      const bool is_first = called.insert(name).second;
      EXPECT_TRUE(count == counts[name] + 1 || (may_begin_anew && is_first && count == 1)) << name;
      counts[name] = count;
    }
  };
  for (int round = 0; round < 8; ++round) {
    const std::size_t absent = random.below(4);
    call_some(absent, false);
    random.chance(0.5) ? nodes[absent].pause() : nodes.isolate({absent});
    wait(random.between(6s, 9s));
    call_some((absent + 1) % 4, true);
    nodes[absent].resume();
    world.network.heal();
    ASSERT_TRUE(come_to_agree());
    call_some(random.below(4), false);
    wait(random.between(1s, 3s));
  }
}

}  // namespace
}  // namespace troupe::cluster
