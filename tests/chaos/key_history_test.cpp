#include <troupe/cluster_simulation.hpp>
#include <troupe/linearizability.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

namespace troupe {
namespace {

using namespace std::chrono_literals;
using sum_message = google::protobuf::Int64Value;

struct counter {
  sum_message sum;

  sum_message operator()(const sum_message& amount) {
    sum.set_value(sum.value() + amount.value());
    return sum;
  }
  [[nodiscard]] sum_message save() const { return sum; }
  void restore(const sum_message& saved) { sum = saved; }
};

history_report count_across_a_crash(key_recovery recovery) {
  call_history history;
  simulation world;
  const cluster_simulation cluster(world, 3, [&](group& /*node*/, cluster_handle& members) {
    members.add_keyed<counter>("counters", {.recovery = recovery});
  });
  world.inject("node_crash", "target: 'n2/*', from: 3025ms, down: 1s");
  for (int turn = 0; turn < 300; ++turn) {
    world.at(turn * 50ms, [&, key = std::to_string(turn % 11), adds = turn % 2 == 0] {
      sum_message amount;
      amount.set_value(adds ? 1 : 0);
      const std::size_t call = adds ? history.begin(key, "add", "1") : history.begin(key, "read");
      cluster.service<sum_message, sum_message>(adds ? "n1" : "n3", "counters", key)
          .call(amount, 1s, [&history, call](const result<sum_message>& sum) {
            if (sum) history.complete(call, std::to_string(sum->value()));
          });
    });
  }
  const simulation_report played = world.run(17s);
  EXPECT_TRUE(played.passed()) << played;
  return history.check(counter_model());
}

TEST(the_history_of_keys, is_linearizable_across_a_crash_between_calls_only_if_they_are_stored) {
  const history_report stored = count_across_a_crash(key_recovery::store);
  EXPECT_TRUE(stored.passed()) << stored;
  const history_report in_memory = count_across_a_crash(key_recovery::empty);
  EXPECT_EQ(in_memory.verdict, history_verdict::violated) << in_memory;
}

}  // namespace
}  // namespace troupe
