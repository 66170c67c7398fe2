#include <troupe/cluster_simulation.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/rollouts.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/contains.hpp"

namespace troupe::canary_item_tests {
namespace {

using namespace std::chrono_literals;
using amount = google::protobuf::Int32Value;

template <errc Code>
struct stage_version {
  result<amount> operator()(const amount& item) const {
    if (Code == errc::none || item.value() == 0) return item;
    if (Code == errc::crashed) throw std::runtime_error("a defect");
    return error{Code, "a defect"};
  }
  [[nodiscard]] amount save() const { return {}; }
  void restore(const amount& /*saved*/) {}
};

class a_canary_of_a_stage : public testing::Test {
 protected:
  a_canary_of_a_stage() {
    const auto install = [this](group& host, cluster_handle& members) {
      for (const auto& [name, attempts] : {std::pair("model", 2U), std::pair("once", 1U)}) {
        local_.emplace(name, host.add<stage_version<errc::none>>(name, {.retries = {attempts}}));
        host.add_version<stage_version<errc::internal>>(name, "fails");
      }
      host.add_version<stage_version<errc::deadline_exceeded>>("model", "late");
      members.add_keyed<stage_version<errc::none>>("keys", {.recovery = key_recovery::store});
      members.add_keyed_version<stage_version<errc::crashed>>("keys", "fails");
    };
    for (const char* name : {"n1", "n2"}) cluster_.add_node(name, install, {rollouts_module()});
    wait(1s);
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  rollouts_handle& rollouts() { return world_.find_module<rollouts_handle>("n1"); }

  /// The items have 9 keys and all come to one node. The canary fails each second. Returns how many arrive.
  int play(const pipeline_stages<amount>& stages, const std::string& version, int count) {
    EXPECT_FALSE(rollouts().start(stages.definitions()[0].name, {version}, {.steps = {{50}}}));
    wait(2s);
    const pipeline_inlet<amount> inlet(1000);
    add_pipeline(world_.node("n1"), "items", inlet.source(), stages,
                 sink_function<amount>([this](const amount&) { ++arrived_; }), {.ordered = true},
                 discarding_sink<amount>());
    for (int index = 0; index < count; ++index) {
      amount item;
      item.set_value(index % 2 * index);
      EXPECT_FALSE(inlet.offer(item, {.key = std::to_string(index % 9)}));
    }
    wait(5s);
    return arrived_;
  }

  int arrived_ = 0;
  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
  std::map<std::string, service<amount, amount>> local_;  // on the first node
};

TEST_F(a_canary_of_a_stage, loses_no_item_and_is_rolled_back_in_spite_of_few_keys) {
  EXPECT_EQ(play(stage("model", local_["model"]), "fails", 1000), 1000);
  EXPECT_EQ(rollouts().status("model")->phase, rollout_phase::rolled_back);
}

TEST_F(a_canary_of_a_stage, hands_no_failed_call_of_another_caller_to_the_active_version) {
  EXPECT_FALSE(rollouts().start("model", {"fails"}, {.steps = {{50}}}));
  wait(2s);
  amount request;
  request.set_value(1);
  int failures = 0;
  for (int key = 0; key < 8; ++key) {
    const call_attributes attributes{.routing_key = std::to_string(key),
                                     .idempotency_key = std::to_string(key),
                                     .accepts_changed_request = true};
    failures += local_["model"].with_attributes(attributes).call(request, 1s) ? 0 : 1;
  }
  EXPECT_GT(failures, 0);
}

TEST_F(a_canary_of_a_stage, that_is_late_does_not_get_the_next_attempt) {
  EXPECT_EQ(play(stage("model", local_["model"], {.deadline = 1s}), "late", 18), 18);
  EXPECT_PRED2(contains, rollouts().status("model")->reason, "100.00 % errors");
}

TEST_F(a_canary_of_a_stage, with_stored_keys_loses_no_item) {
  EXPECT_EQ(play(stage("keys", cluster_.handle("n1").service<amount, amount>("keys")), "fails", 18),
            18);
  EXPECT_PRED2(contains, rollouts().status("keys")->reason, "100.00 % errors");
}

TEST_F(a_canary_of_a_stage, with_one_attempt_repeats_nothing_and_counts_the_keys_of_all_nodes) {
  const int failed_keys =
      18 - play(stage("once", local_["once"], {.retries = {.attempts = 1}}), "fails", 18);
  EXPECT_GT(failed_keys, 1);
  EXPECT_PRED2(contains, rollouts().status("once")->reason,
               std::to_string(failed_keys) + " calls or keys");
}

}  // namespace
}  // namespace troupe::canary_item_tests
