// A termination message follows the last sends of its actor, wherever the two actors live.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::last_sends {
namespace {

using namespace std::chrono_literals;
using text = google::protobuf::StringValue;
using piece = google::protobuf::Int32Value;  // Its value is the milliseconds that it takes.

constexpr int pieces = 10;

struct progress {
  int received = 0;
  std::vector<std::pair<int, end_reason>> ends;  // with the pieces before each
};

struct peer {
  using requests = one_of<text, piece, actor_down>;

  /// "?ADDRESS" watches. ">ADDRESS" sends quick pieces, "~ADDRESS" slow ones, and both end this actor.
  void operator()(const text& command, call_context& context) const {
    if (command.value().empty()) return;
    const actor_ref<peer> other = *actor_at<peer>(context, command.value().substr(1));
    if (command.value().starts_with('?')) {
      EXPECT_FALSE(other.monitor(this_actor<peer>(context)));
      return;
    }
    piece next;
    next.set_value(command.value().starts_with('~') ? 900 : 1);
    for (int count = 0; count < pieces; ++count) other.send(next);
    this_key(context).erase();
  }
  task<success> operator()(const piece& next, call_context& context) const {
    co_await context.sleep(next.value() * 1ms);
    ++(*all)[this_actor<peer>(context).key()].received;
    co_return success();
  }
  void operator()(const actor_down& down, call_context& context) const {
    progress& own = (*all)[this_actor<peer>(context).key()];
    own.ends.emplace_back(own.received, down.reason);
  }

  std::map<std::string, progress>* all;
};

/// Each has an id of its own, so it exists from its first message on.
struct saved_peer : peer {
  [[nodiscard]] piece save() const {
    piece state;
    state.set_value(id);
    return state;
  }
  void restore(const piece& saved) { id = saved.value(); }

  int id = 0;
};

class a_termination_message : public testing::Test {
 protected:
  void SetUp() override { wait(1s); }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  actor_ref<peer> spawn(const std::string& node) { return spawned_.at(node).spawn(&all_); }
  actor_ref<peer> entity(const std::string& node, const std::string& service) {
    actor_ref<peer> begun = cluster_.keys_of<peer>(node, service).new_key();
    command(begun, "");
    return begun;
  }
  static void command(const actor_ref<peer>& actor, const std::string& order) {
    text message;
    message.set_value(order);
    EXPECT_TRUE(actor.call(message, 5s));
  }
  void let_watch(const actor_ref<peer>& watcher, const actor_ref<peer>& watched) {
    command(watcher, "?" + watched.address());
    wait(100ms);
  }
  std::vector<std::pair<int, end_reason>> ends_of(const actor_ref<peer>& watcher) {
    return all_[watcher.key()].ends;
  }

  const std::vector<std::pair<int, end_reason>> after_all_ = {{pieces, end_reason::finished}};
  std::map<std::string, progress> all_;
  std::map<std::string, keyed_service<peer>> spawned_;
  int last_id_ = 0;
  simulation world_{simulation_options()};
  cluster_simulation cluster_{
      world_, 3, [this](group& node, cluster_handle& members) {
        const auto make = [this](const std::string&) { return saved_peer{{&all_}, ++last_id_}; };
        members.add_keyed<saved_peer>("entities", {}, make);
        members.add_keyed<saved_peer>("stored", {.recovery = key_recovery::store}, make);
        spawned_[members.view().self] = node.add_spawned<peer>("spawned");
      }};
};

TEST_F(a_termination_message, follows_the_last_sends_of_its_actor_to_each_kind_of_watcher) {
  for (const char* node : {"n1", "n2"}) {
    for (const auto& watcher : {spawn("n1"), entity("n1", "entities"), entity("n1", "stored")}) {
      for (const auto& watched : {spawn(node), entity(node, "entities")}) {
        all_.clear();
        let_watch(watcher, watched);
        command(watched, ">" + watcher.address());
        wait(1s);
        EXPECT_EQ(ends_of(watcher), after_all_) << watched.address() << " " << watcher.address();
      }
    }
  }
}

TEST_F(a_termination_message, follows_them_also_if_the_watch_begins_after_the_end) {
  const actor_ref<peer> watcher = spawn("n1");
  const actor_ref<peer> watched = spawn("n2");
  command(watched, "~" + watcher.address());
  EXPECT_FALSE(cluster_.handle("n1").actor_at<peer>(watched.address())->monitor(watcher));
  wait(15s);
  ASSERT_EQ(ends_of(watcher).size(), 1U);
  EXPECT_EQ(ends_of(watcher).front().first, pieces);
}

TEST_F(a_termination_message, does_not_wait_for_the_sends_to_another_receiver) {
  const actor_ref<peer> slow = spawn("n1");
  const actor_ref<peer> quick = spawn("n1");
  const actor_ref<peer> watched = spawn("n2");
  let_watch(slow, watched);
  let_watch(quick, watched);
  command(watched, "~" + slow.address());
  wait(100ms);
  EXPECT_EQ(ends_of(quick), (std::vector{std::pair(0, end_reason::finished)}));
  wait(15s);
  EXPECT_EQ(ends_of(slow), after_all_);
}

TEST_F(a_termination_message, does_not_wait_for_sends_that_were_made_after_the_end) {
  const actor_ref<peer> watcher = spawn("n1");
  const actor_ref<peer> watched = spawn("n2");
  let_watch(watcher, watched);
  command(watched, "~" + watcher.address());
  wait(100ms);
  command(spawn("n2"), "~" + watcher.address());
  wait(13s);
  EXPECT_EQ(ends_of(watcher).size(), 1U);
  EXPECT_LT(all_[watcher.key()].received, 2 * pieces);
}

TEST_F(a_termination_message, keeps_its_reason_if_the_node_crashes_with_those_sends) {
  const actor_ref<peer> watcher = spawn("n1");
  const actor_ref<peer> watched = spawn("n2");
  let_watch(watcher, watched);
  command(watched, "~" + watcher.address());
  world_.inject("node_crash", "target: 'n2/*', from: 2s, down: 20s");
  EXPECT_EQ(world_.run(15s).violations, std::vector<std::string>());
  ASSERT_EQ(ends_of(watcher).size(), 1U);
  EXPECT_EQ(ends_of(watcher).front(),
            std::pair(all_[watcher.key()].received, end_reason::finished));
}

}  // namespace
}  // namespace troupe::last_sends
