// The keys of a plain node on several real threads.

#include <troupe/actors.hpp>
#include <troupe/future.hpp>
#include <troupe/node.hpp>

#include <gtest/gtest.h>

#include <latch>
#include <list>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

struct lane_visit {
  std::function<void()> action = [] {};
};

struct visited_key {
  int visits = 0;

  int operator()(const lane_visit& visit) {
    visit.action();
    return ++visits;
  }
};

class key_lanes : public testing::TestWithParam<std::uint32_t> {
 protected:
  static options with_threads() {
    options settings;
    settings.log.level = "off";
    settings.node.scheduler_threads = GetParam();
    return settings;
  }
  std::future<result<int>> visit(const std::string& key, const lane_visit& request = {}) {
    const service<lane_visit, int> target = keys_.for_key(key).as_service();
    return call_async(target, request, 20s);
  }
  /// So many that a lane is given turns ahead.
  void expect_visit_of_all(int number) {
    std::list<std::future<result<int>>> calls;
    for (int key = 0; key < 500; ++key) calls.push_back(visit(std::to_string(key)));
    for (std::future<result<int>>& call : calls) {
      const result<int> visits = call.get();
      ASSERT_TRUE(visits) << visits.error().text;
      ASSERT_EQ(*visits, number);
    }
  }

  node node_{with_threads()};
  keyed_service<visited_key> keys_ = node_.add_keyed<visited_key>("keys");
};

TEST_P(key_lanes, as_many_keys_run_at_once_as_the_node_has_threads) {
  std::latch together(GetParam());
  std::list<std::future<result<int>>> calls;
  for (std::uint32_t key = 0; key < GetParam(); ++key)
    calls.push_back(visit(std::to_string(key), {[&] { together.arrive_and_wait(); }}));
  for (std::future<result<int>>& call : calls) EXPECT_TRUE(call.get());
}

TEST_P(key_lanes, a_held_lane_gives_up_its_other_keys) {
  expect_visit_of_all(1);
  std::latch released(1);
  std::future<result<int>> held = visit("held", {[&] { released.wait(); }});
  expect_visit_of_all(2);
  released.count_down();
  EXPECT_TRUE(held.get());
}

INSTANTIATE_TEST_SUITE_P(threads, key_lanes, testing::Values(2U, 8U));

}  // namespace
}  // namespace troupe::test
