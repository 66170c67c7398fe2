// When keys and singletons leave a node that fails them, and when they stay.

#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/support/contains.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using tally = google::protobuf::Int32Value;

/// A request says how many seconds it takes.
struct tally_worker {
  std::function<error()> check;
  tally total = {};

  result<tally> operator()(const tally& request, call_context& context) {
    context.simulated_cost(request.value() * 1s);
    if (const error problem = check()) return problem;
    total.set_value(total.value() + 1);
    return total;
  }
  [[nodiscard]] tally save() const { return total; }
  void restore(const tally& saved) { total = saved; }
};

/// The parameter is the number of stored keys, or 0 for a singleton, which begins on n1.
class failing_owner : public testing::TestWithParam<int> {
 protected:
  void start(std::size_t nodes) {
    cluster_.emplace(world_, nodes, [this](group& /*node*/, cluster_handle& cluster) {
      const auto make = [this, node = cluster.view().self](const auto&) {
        return tally_worker{
            [this, node] { return broken_.contains(node) ? error{code_, "broken"} : error{}; }};
      };
      if (keys_ == 0) {
        cluster.add_singleton<tally_worker>("tally", {}, make);
      } else {
        cluster.add_keyed<tally_worker>("tally", {.recovery = recovery_}, make);
      }
    });
    ASSERT_EQ(failures_in(3s), 0);
    ASSERT_TRUE(hosts_.contains("n1"));
    departures_ = 0;
  }

  /// Makes ten calls a second.
  int failures_in(duration time) {
    int failures = 0;
    for (; time > 0s; time -= 100ms) {
      const std::string key = keys_ == 0 ? "" : std::to_string(calls_++ % keys_);
      const auto response = cluster_->service<tally, tally>("n1", "tally", key).call({}, 2s);
      if (!response) ++failures;
      if (response && keys_ > 0) {
        EXPECT_EQ(response->value(), ++totals_[key]);
      }
      cluster_->handle("n1").wait_until([](const cluster_view&) { return false; }, 100ms);
      count_departures();
    }
    return failures;
  }

  void count_departures() {
    const cluster_view view = cluster_->handle("n1").view();
    for (const cluster_member& node : view.members) {
      if (std::ranges::count(node.services, "tally") > 0) {
        hosts_.insert(node.name);
      } else {
        departures_ += hosts_.erase(node.name);
      }
    }
  }

  void eject_first_of(std::size_t nodes) {
    start(nodes);
    broken_ = {"n1"};
    EXPECT_GT(failures_in(5s), 0);
    EXPECT_FALSE(hosts_.contains("n1"));
  }

  std::string health_page() { return world_.request("n1", {.path = "/health"})->body; }

  int keys_ = GetParam();
  key_recovery recovery_ = key_recovery::store;
  int calls_ = 0;
  errc code_ = errc::internal;
  std::set<std::string> broken_;
  std::set<std::string> hosts_;
  std::size_t departures_ = 0;
  std::map<std::string, int> totals_;
  simulation world_{{.records_traces = false}};
  std::optional<cluster_simulation> cluster_;
};

TEST_P(failing_owner, hands_over_says_so_and_returns_after_its_rest) {
  eject_first_of(3);
  EXPECT_EQ(failures_in(20s), 0);
  EXPECT_TRUE(contains(health_page(), "n1 is ejected from 'tally'"));
  broken_.clear();
  EXPECT_EQ(failures_in(15s), 0);
  EXPECT_FALSE(contains(health_page(), "n1 is ejected"));
  EXPECT_EQ(hosts_.contains("n1"), keys_ > 0);
  EXPECT_EQ(departures_, 1U);
}

TEST_P(failing_owner, rests_twice_as_long_if_it_still_fails) {
  eject_first_of(3);
  failures_in(35s);
  EXPECT_EQ(failures_in(50s), 0);
  EXPECT_EQ(departures_, keys_ > 0 ? 2U : 1U);
}

TEST_P(failing_owner, is_the_last_to_hand_over_if_the_fault_follows_the_state) {
  eject_first_of(3);
  broken_ = {"n1", "n2", "n3"};
  EXPECT_EQ(failures_in(10s), 100);
  EXPECT_FALSE(contains(health_page(), "n1 is ejected"));
  EXPECT_EQ(failures_in(80s), 800);
  EXPECT_EQ(departures_, 1U);
}

TEST_P(failing_owner, returns_at_once_if_its_only_successor_drains) {
  eject_first_of(2);
  broken_.clear();
  cluster_->handle("n2").drain();
  failures_in(2s);
  EXPECT_TRUE(hosts_.contains("n1"));
}

TEST_P(failing_owner, keeps_its_state_if_it_is_alone) {
  start(1);
  broken_ = {"n1"};
  EXPECT_EQ(failures_in(10s), 100);
  EXPECT_EQ(departures_, 0U);
}

TEST_P(failing_owner, keeps_its_state_after_bad_input) {
  start(3);
  broken_ = {"n1"};
  code_ = errc::bad_input;
  EXPECT_GT(failures_in(10s), 10);
  EXPECT_EQ(departures_, 0U);
}

INSTANTIATE_TEST_SUITE_P(singleton, failing_owner, testing::Values(0));
INSTANTIATE_TEST_SUITE_P(stored, failing_owner, testing::Values(60));

class busy_owner : public failing_owner {};

TEST_P(busy_owner, keeps_its_state_while_a_long_call_makes_others_miss_their_deadlines) {
  start(3);
  tally request;
  request.set_value(20);
  bool has_succeeded = false;
  cluster_->service<tally, tally>("n1", "tally")
      .call(request, 1min,
            [&](const result<tally>& response) { has_succeeded = static_cast<bool>(response); });
  EXPECT_GT(failures_in(25s), 6);
  EXPECT_TRUE(has_succeeded);
  EXPECT_EQ(departures_, 0U);
}

INSTANTIATE_TEST_SUITE_P(singleton, busy_owner, testing::Values(0));

class failing_memory : public failing_owner {
 protected:
  failing_memory() { recovery_ = key_recovery::empty; }
};

TEST_P(failing_memory, hands_its_keys_over_with_their_states_and_gets_them_back) {
  start(3);
  EXPECT_EQ(failures_in(3s), 0);
  broken_ = {"n1"};
  EXPECT_GT(failures_in(5s), 0);
  EXPECT_EQ(failures_in(20s), 0);
  EXPECT_TRUE(contains(health_page(), "n1 is ejected from 'tally'"));
  EXPECT_EQ(cluster_->handle("n1").view().keys, 0U);
  broken_.clear();
  EXPECT_EQ(failures_in(15s), 0);
  EXPECT_GT(cluster_->handle("n1").view().keys, 0U);
}

TEST_P(failing_memory, keeps_its_keys_if_they_fail_on_each_node) {
  start(3);
  broken_ = {"n1", "n2", "n3"};
  EXPECT_EQ(failures_in(20s), 200);
  EXPECT_FALSE(contains(health_page(), "is ejected"));
}

TEST_P(failing_memory, keeps_its_keys_while_a_long_call_makes_others_miss_their_deadlines) {
  start(3);
  tally request;
  request.set_value(20);
  cluster_->service<tally, tally>("n1", "tally", "long")
      .call(request, 1min, [](const result<tally>&) {});
  EXPECT_GT(failures_in(25s), 5);
  for (const char* node : {"n1", "n2", "n3"})
    EXPECT_FALSE(contains(world_.request(node, {.path = "/health"})->body, "is ejected"));
}

INSTANTIATE_TEST_SUITE_P(all, failing_memory, testing::Values(60));

class failing_keys : public failing_owner {};

TEST_P(failing_keys, stay_if_they_fail_on_each_node) {
  start(3);
  broken_ = {"n1", "n2", "n3"};
  EXPECT_EQ(failures_in(20s), 200);
  EXPECT_EQ(departures_, 0U);
}

INSTANTIATE_TEST_SUITE_P(one, failing_keys, testing::Values(1));
INSTANTIATE_TEST_SUITE_P(all, failing_keys, testing::Values(60));

}  // namespace
}  // namespace troupe
