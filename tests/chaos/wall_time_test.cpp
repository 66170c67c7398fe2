// The two clocks of a handler: `now()` belongs to its host, and `wall_time()` to its cluster.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/node.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace troupe::wall_times {
namespace {

using namespace std::chrono_literals;
using moment = google::protobuf::Int64Value;  // nanoseconds
using closing = google::protobuf::BoolValue;

struct reading {
  time_point monotonic;
  wall_time_point wall;
};

struct clock_reader {
  reading operator()(const int& /*request*/, call_context& context) const {
    return {context.now(), context.wall_time()};
  }
};

/// It closes so long after its first message, and notes how late that was.
struct auction {
  using requests = one_of<moment, closing>;

  void operator()(const moment& length, call_context& context) {
    const wall_time_point due = context.wall_time() + duration(length.value());
    end.set_value(due.time_since_epoch().count());
    timers_of<auction>(context).set_timer("close", due, closing());
  }
  void operator()(const closing& /*request*/, call_context& context) const {
    delays->push_back(context.wall_time().time_since_epoch() - duration(end.value()));
  }
  [[nodiscard]] moment save() const { return end; }
  void restore(const moment& saved) { end = saved; }

  std::vector<duration>* delays;
  moment end = {};
};

class the_clocks_of_members : public testing::Test {
 protected:
  void begin_auctions(int count, duration length) {
    moment message;
    message.set_value(length.count());
    for (int index = 0; index < count; ++index) {
      const auto all = cluster_.keys_of<auction>("n1", "auctions");
      EXPECT_TRUE(all.for_key(std::to_string(index)).call(message, 5s));
    }
  }
  reading read(const std::string& node) { return *readers_.at(node).call(0, 1s); }

  std::vector<duration> delays_;
  std::map<std::string, service<int, reading>> readers_;
  simulation world_{simulation_options()};
  cluster_simulation cluster_{world_, 3, [this](group& node, cluster_handle& members) {
                                members.add_keyed<auction>(
                                    "auctions", {.recovery = key_recovery::store},
                                    [this](const std::string&) { return auction{&delays_}; });
                                readers_[members.view().self] = node.add<clock_reader>("clocks");
                              }};
};

TEST_F(the_clocks_of_members, differ_in_their_monotonic_times_as_those_of_hosts_do) {
  const reading first = read("n1");
  const reading second = read("n2");
  EXPECT_GT(second.monotonic - first.monotonic, 23h);
  EXPECT_GT(read("n3").monotonic - second.monotonic, 23h);
  EXPECT_LT(std::chrono::abs(second.wall - first.wall), 100ms);
}

TEST_F(the_clocks_of_members, show_one_wall_time_also_if_a_host_starts_with_a_wrong_one) {
  world_.inject("clock_step", "target: 'n2/*', by: 1h, from: 1s, lasts: 1m");
  world_.inject("node_crash", "target: 'n2/*', from: 2s, down: 1s");
  world_.at(20s, [&] {
    for (const char* node : {"n2", "n3"})
      EXPECT_LT(std::chrono::abs(read(node).wall - read("n1").wall), 1s) << node;
  });
  EXPECT_EQ(world_.run(21s).violations, std::vector<std::string>());
}

TEST_F(the_clocks_of_members, ring_a_timer_at_its_stored_wall_time_also_after_a_crash) {
  begin_auctions(12, 40s);
  world_.inject("node_crash", "target: 'n2/*', from: 2s, down: 1m");
  EXPECT_EQ(world_.run(45s).violations, std::vector<std::string>());
  EXPECT_EQ(delays_.size(), 12U);
  for (const duration delay : delays_) EXPECT_TRUE(delay >= 0s && delay < 100ms) << delay;
}

TEST_F(the_clocks_of_members, ring_a_timer_at_once_if_its_wall_time_has_passed) {
  begin_auctions(1, -1h);
  EXPECT_EQ(world_.run(100ms).violations, std::vector<std::string>());
  ASSERT_EQ(delays_.size(), 1U);
  EXPECT_LT(delays_.front(), 1h + 100ms);
}

TEST(the_wall_time_without_a_cluster, is_virtual_in_a_simulation) {
  simulation world;
  const auto reader = world.node("a").add<clock_reader>("clocks");
  const reading first = *reader.call(0, 1s);
  EXPECT_EQ(first.wall.time_since_epoch(),
            first.monotonic.time_since_epoch() + std::chrono::years(50));
  world.at(1min, [&] { EXPECT_EQ(reader.call(0, 1s)->wall - first.wall, 1min); });
  EXPECT_EQ(world.run(2min).violations, std::vector<std::string>());
}

TEST(the_wall_time_without_a_cluster, is_that_of_the_host_on_a_real_node) {
  node host{options()};
  const auto reader = host.add<clock_reader>("clocks");
  const wall_time_point before = std::chrono::system_clock::now();
  const wall_time_point shown = reader.call(0, 1min)->wall;
  EXPECT_TRUE(before <= shown && shown <= std::chrono::system_clock::now());
}

}  // namespace
}  // namespace troupe::wall_times
