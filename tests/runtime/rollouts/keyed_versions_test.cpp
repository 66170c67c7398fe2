#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <set>

#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

using count_message = google::protobuf::Int32Value;

/// Counts the calls of its key, and responds with 1,000 times its version more.
template <int Version>
struct call_counter {
  count_message calls = {};

  count_message operator()(const count_message& /*request*/) {
    calls.set_value(calls.value() + 1);
    count_message response;
    response.set_value(1000 * Version + calls.value());
    return response;
  }
  [[nodiscard]] count_message save() const { return calls; }
  void restore(const count_message& saved) {
    if (Version == 3) throw std::runtime_error("an old form of the state");
    calls = saved;
  }
};

class a_keyed_service_with_versions : public testing::TestWithParam<key_recovery> {
 protected:
  a_keyed_service_with_versions() {
    const auto install = [](group&, cluster_handle& members) {
      members.add_keyed<call_counter<1>>("counters", {.recovery = GetParam()});
      members.add_keyed_version<call_counter<2>>("counters", "2.0");
      members.add_keyed_version<call_counter<3>>("counters", "3.0");
    };
    for (const char* name : {"n1", "n2", "n3"})
      cluster_.add_node(name, install, {rollouts_module()});
    wait(2s);
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  rollouts_handle& rollouts() { return world_.find_module<rollouts_handle>("n1"); }

  /// Returns the keys by the version that has answered, with 0 for an error. Each must have all of its state.
  std::map<int, std::set<int>> call_keys() {
    std::map<int, std::set<int>> keys;
    wait(1s);
    for (int key = 0; key < 120; ++key) {
      const auto target =
          cluster_.service<count_message, count_message>("n1", "counters", std::to_string(key));
      const result<count_message> response = target.call({}, 5s);
      keys[response ? response->value() / 1000 : 0].insert(key);
      if (!response) continue;
      EXPECT_EQ(response->value() % 1000, ++calls_[key]) << key;
    }
    return keys;
  }

  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
  std::map<int, int> calls_;
};

TEST_P(a_keyed_service_with_versions,
       keeps_its_states_through_a_canary_a_promotion_and_a_rollback) {
  EXPECT_EQ(call_keys()[1].size(), 120U);
  ASSERT_FALSE(rollouts().start("counters", {"2.0"}, {.steps = {{50}}}));
  auto divided = call_keys();
  EXPECT_NEAR(static_cast<double>(divided[2].size()), 60, 20);
  cluster_.handle("n3").drain();
  EXPECT_EQ(call_keys(), divided) << "a key keeps its version, also on another node";
  ASSERT_FALSE(rollouts().promote("counters"));
  EXPECT_EQ(call_keys()[2].size(), 120U);
  ASSERT_FALSE(rollouts().roll_back("counters"));
  EXPECT_EQ(call_keys()[1].size(), 120U);
}

TEST_P(a_keyed_service_with_versions, rolls_back_a_version_that_cannot_restore_and_loses_no_state) {
  call_keys();
  ASSERT_FALSE(rollouts().start("counters", {"3.0"}, {.steps = {{25}}}));
  EXPECT_FALSE(call_keys()[0].empty());
  EXPECT_EQ(call_keys()[1].size(), 120U);
  EXPECT_EQ(rollouts().status("counters")->phase, rollout_phase::rolled_back);
}

TEST_P(a_keyed_service_with_versions, counts_each_key_as_evidence_on_whichever_node_it_lives) {
  ASSERT_FALSE(rollouts().start("counters", {"2.0"}, {.steps = {{50}}}));
  const std::size_t keys = call_keys()[2].size();
  wait(2s);
  EXPECT_PRED2(contains, world_.request("n2", {.path = "/v1/rollouts"})->body,
               std::string("\"units\":").append(std::to_string(keys)).append(",\"value\""));
}

INSTANTIATE_TEST_SUITE_P(with, a_keyed_service_with_versions,
                         testing::Values(key_recovery::empty, key_recovery::store),
                         [](const auto& tested) { return tested.index == 0 ? "empty" : "store"; });

TEST(a_version_for_keys, is_only_for_a_keyed_service_which_takes_no_other) {
  simulation world;
  cluster_simulation cluster(world, 0, {});
  const auto install = [](group& node, cluster_handle& members) {
    using counter = call_counter<1>;
    node.add<counter>("plain");
    members.add_singleton<counter>("single");
    members.add_keyed<counter>("keyed");
    for (const char* name : {"plain", "single", "missing"})
      EXPECT_THROW(members.add_keyed_version<counter>(name, "2.0"), std::invalid_argument) << name;
    for (const char* name : {"keyed", "single"})
      EXPECT_THROW(node.add_version<counter>(name, "2.0"), std::invalid_argument) << name;
  };
  cluster.add_node("n1", install, {rollouts_module()});
}

}  // namespace
}  // namespace troupe::test
