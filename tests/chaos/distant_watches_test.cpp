// Handles and watches across nodes: a chat whose rooms are keys of the cluster, and whose sessions are spawned.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "runtime/cluster/entities/shared_count.hpp"
#include "tests/support/contains.hpp"

namespace troupe::distant_watches {
namespace {

using namespace std::chrono_literals;
using text = google::protobuf::StringValue;
using line = google::protobuf::BytesValue;
using query = google::protobuf::BoolValue;
using texts = google::protobuf::ListValue;
using events = std::multiset<std::string>;

template <class Message = text>
Message saying(const std::string& value) {
  Message message;
  message.set_value(value);
  return message;
}

std::string text_of(const actor_down& down) {
  return std::string(to_string(down.reason)) + (down.problem ? ": " + down.problem.text : "");
}

struct room;

struct session {
  using requests = one_of<text, line, query, actor_down>;
  static constexpr failure_policy on_failure{.action = failure_action::end};

  void operator()(const text& command, call_context& context) const;
  void operator()(const line& /*heard*/) { ++lines; }
  text operator()(const query& /*request*/) const { return saying(std::to_string(lines)); }
  void operator()(const actor_down& down) const { seen->insert("session " + text_of(down)); }

  events* seen;
  int lines = 0;
};

/// Its state is the addresses of its sessions.
struct room {
  using requests = one_of<text, line, query, actor_down>;

  /// "+ADDRESS" adds a session, "?ADDRESS" watches a room, and "-ADDRESS" ends that watch.
  void operator()(const text& command, call_context& context) {
    const std::string& order = command.value();
    const actor_ref<room> self = this_actor<room>(context);
    if (order == "erase") this_key(context).erase();
    if (order == "open") timers_of<room>(context).set_timer("keeps the room", 1000h, query());
    if (order.starts_with('+')) {
      EXPECT_FALSE(actor_at<session>(context, order.substr(1))->monitor(self));
      members.add_values()->set_string_value(order.substr(1));
    }
    if (order.starts_with('?')) {
      EXPECT_FALSE(actor_at<room>(context, order.substr(1))->monitor(self));
    }
    if (order.starts_with('-')) actor_at<room>(context, order.substr(1))->unwatch(self);
  }
  void operator()(const line& said, call_context& context) const {
    seen->insert(said.value());
    for (const auto& member : members.values())
      actor_at<session>(context, member.string_value())->send(said);
  }
  text operator()(const query& /*request*/) const {
    return saying(std::to_string(members.values_size()));
  }
  void operator()(const actor_down& down) const { seen->insert(text_of(down)); }
  [[nodiscard]] texts save() const { return members; }
  void restore(const texts& saved) { members = saved; }

  events* seen;
  texts members = {};
};

void session::operator()(const text& command, call_context& context) const {
  const std::string& order = command.value();
  const actor_ref<session> self = this_actor<session>(context);
  if (order == "erase") this_key(context).erase();
  if (order == "throw") throw std::runtime_error("broken");
  if (order.starts_with('?')) {
    EXPECT_FALSE(actor_at<room>(context, order.substr(1))->monitor(self));
  }
  if (order.starts_with('-')) actor_at<room>(context, order.substr(1))->unwatch(self);
}

class watches_in_a_cluster : public testing::Test {
 protected:
  void SetUp() override { wait(1s); }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  actor_ref<room> room_at(const std::string& name, const std::string& node = "n1") {
    return cluster_.keys_of<room>(node, "rooms").for_key(name);
  }
  /// It lives on that node.
  actor_ref<room> new_room(const std::string& node) {
    const actor_ref<room> begun = room_at(cluster_.keys_of<room>(node, "rooms").new_key().key());
    EXPECT_TRUE(begun.call(saying("open"), 5s));
    return begun;
  }
  actor_ref<session> new_session(const std::string& node) {
    return sessions_.at(node).spawn(&seen_);
  }
  actor_ref<session> from(const std::string& node, const actor_ref<session>& actor) {
    return *cluster_.handle(node).actor_at<session>(actor.address());
  }
  template <class Actor>
  static void command(const Actor& actor, const std::string& order) {
    EXPECT_TRUE(actor.call(saying(order), 5s));
  }
  /// `check` runs at the end, while the nodes are still up.
  void play(duration time, const std::function<void()>& check) {
    world_.require("the checks have run", [&] {
      check();
      return true;
    });
    EXPECT_EQ(world_.run(time).violations, std::vector<std::string>());
  }
  bool has_lost_messages(const std::string& node) {
    return contains(world_.request(node, {.path = "/metrics"})->body,
                    "troupe_lost_messages_total{");
  }

  events seen_;
  std::map<std::string, keyed_service<session>> sessions_;
  const cluster_simulation::installer install_ = [this](group& node, cluster_handle& members) {
    members.add_keyed<room>("rooms", {}, [this](const std::string&) { return room{&seen_}; });
    sessions_[members.view().self] = node.add_spawned<session>("sessions");
  };
  simulation world_{simulation_options()};
  cluster_simulation cluster_{world_, 3, install_};
};

TEST_F(watches_in_a_cluster, tell_the_reason_once_wherever_the_two_actors_live) {
  for (const char* home : {"n1", "n2"}) {
    const actor_ref<room> watcher = new_room(home);
    for (const char* node : {"n1", "n2", "n3"}) {
      const actor_ref<room> other = new_room(node);
      command(watcher, "?" + other.address());
      command(other, "erase");
      const actor_ref<session> failing = new_session(node);
      command(watcher, "+" + failing.address());
      wait(10ms);
      failing.send(saying("throw"));
    }
    command(watcher, "?" + room_at("nowhere").address());
  }
  wait(2min);
  EXPECT_EQ(seen_.count("finished"), 6U);
  EXPECT_EQ(seen_.count("absent"), 2U);
  EXPECT_EQ(std::ranges::count_if(seen_, [](const auto& each) { return contains(each, "broken"); }),
            6);
  EXPECT_EQ(seen_.size(), 14U);
}

TEST_F(watches_in_a_cluster, follow_the_sends_of_their_node_and_precede_its_next) {
  const actor_ref<room> watcher = new_room("n1");
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) {
    room_at(name).send(saying("open"));
    EXPECT_FALSE(room_at(name).monitor(watcher));
    room_at(name).send(saying("erase"));
  }
  wait(1s);
  EXPECT_EQ(seen_.count("finished"), 6U);
  EXPECT_EQ(seen_.size(), 6U);
}

TEST_F(watches_in_a_cluster, take_a_message_or_a_function_in_place_of_the_reason) {
  const actor_ref<room> watcher = new_room("n2");
  const actor_ref<room> watched = new_room("n3");
  EXPECT_FALSE(watched.watch(watcher, saying<line>("gone")));
  EXPECT_FALSE(watched.monitor(
      watcher, [](const actor_down& down) { return saying<line>("it has " + text_of(down)); }));
  EXPECT_EQ(watched.watch(watcher, saying<line>(std::string(64U << 10U, 'x'))).code,
            errc::too_large);
  wait(1s);
  command(watched, "erase");
  wait(1s);
  EXPECT_EQ(seen_, (events{"gone", "it has finished"}));
}

TEST_F(watches_in_a_cluster, outlast_a_rolling_deploy_that_ends_each_session_and_no_room) {
  std::vector<actor_ref<room>> rooms;
  const actor_ref<room> lobby = new_room("n1");
  for (const char* home : {"n1", "n2", "n3"}) {
    rooms.push_back(new_room(home));
    command(lobby, "?" + rooms.back().address());
    for (const char* node : {"n1", "n2", "n3"})
      command(rooms.back(), "+" + new_session(node).address());
  }
  cluster_.deploy(1s, install_);
  world_.at(40s, [&] {
    EXPECT_EQ(seen_.count("node_gone"), 9U);
    EXPECT_EQ(seen_.size(), 9U);
    rooms.front().send(saying("erase"));
  });
  play(42s, [&] {
    EXPECT_EQ(seen_.count("finished"), 1U);
    EXPECT_EQ(seen_.size(), 10U);
    EXPECT_EQ(rooms.back().call(query(), 1s)->value(), "3");
  });
}

TEST_F(watches_in_a_cluster, give_one_notice_for_each_actor_of_a_node_that_is_declared_down) {
  const actor_ref<room> watcher = new_room("n1");
  const actor_ref<session> first = new_session("n2");
  command(watcher, "+" + first.address());
  for (int count = 1; count < 3000; ++count)
    watcher.send(
        saying("?" + room_at(cluster_.keys_of<room>("n2", "rooms").new_key().key()).address()));
  wait(1s);
  EXPECT_EQ(std::exchange(seen_, {}).count("absent"), 2999U);
  for (int count = 1; count < 3000; ++count)
    EXPECT_FALSE(from("n1", new_session("n2")).monitor(watcher));
  command(watcher, "?" + new_room("n2").address());
  command(watcher, "?" + new_room("n3").address());
  world_.inject("pause", "target: 'n2/*', from: 2s, lasts: 8s");
  world_.at(2s, [&] { EXPECT_EQ(seen_.size(), 0U); });
  world_.at(9s, [&] {
    from("n1", first).call(query(), 1min, [](const result<text>& response) {
      EXPECT_EQ(response.error().text, "the actor has ended (node_gone)");
    });
  });
  play(90s, [&] {
    EXPECT_EQ(seen_.count("node_gone"), 3001U);
    EXPECT_EQ(seen_.size(), 3001U);
    EXPECT_EQ(first.call(query(), 1s).error().code, errc::unavailable);
  });
}

TEST_F(watches_in_a_cluster, reach_the_keys_that_a_returning_node_has_kept) {
  const actor_ref<room> watcher = new_room("n3");
  const actor_ref<session> distant = new_session("n2");
  command(watcher, "+" + distant.address());
  command(watcher, "+" + new_session("n3").address());
  const actor_ref<room> peer = new_room("n1");
  command(watcher, "?" + peer.address());
  world_.inject("pause", "target: 'n3/*', from: 2s, lasts: 8s");
  world_.at(9s, [&] { distant.send(saying("erase")); });
  world_.at(20s, [&] { peer.send(saying("erase")); });
  play(30s, [&] {
    EXPECT_EQ(seen_.size(), 3U);
    EXPECT_EQ(watcher.call(query(), 1s)->value(), "2");
  });
}

TEST_F(watches_in_a_cluster, notice_an_end_during_a_partition_although_the_key_has_begun_again) {
  const actor_ref<room> watcher = new_room("n1");
  const std::string name = new_room("n2").key();
  command(watcher, "?" + room_at(name).address());
  world_.inject("loss", "target: '*/link/*', share: 100%, from: 1s, lasts: 3500ms");
  world_.at(1100ms, [&] {
    room_at(name, "n2").send(saying("erase"));
    room_at(name, "n2").send(saying("open"));
  });
  play(30s, [&] { EXPECT_EQ(seen_, events{"finished"}); });
}

TEST_F(watches_in_a_cluster, can_be_cancelled_and_end_with_a_spawned_watcher) {
  const actor_ref<room> watched = new_room("n3");
  const actor_ref<room> named = new_room("n2");
  const std::array spawned{new_session("n1"), new_session("n1"), new_session("n1")};
  command(named, "?" + watched.address());
  for (const actor_ref<session>& each : spawned) command(each, "?" + watched.address());
  wait(1s);
  watched.unwatch(named);
  command(spawned[0], "-" + watched.address());
  command(spawned[1], "erase");
  wait(1s);
  command(watched, "erase");
  play(2s, [&] {
    EXPECT_EQ(seen_, events{"session finished"});
    for (const char* node : {"n1", "n2", "n3"}) EXPECT_FALSE(has_lost_messages(node));
  });
}

TEST_F(watches_in_a_cluster, begin_again_after_a_cancellation_from_another_node) {
  const actor_ref<room> watched = new_room("n1");
  const actor_ref<room> watcher = new_room("n2");
  for (int round = 0; round < 10; ++round) {
    watched.unwatch(watcher);
    EXPECT_FALSE(watched.monitor(watcher));
  }
  wait(1s);
  command(watched, "erase");
  wait(1s);
  EXPECT_EQ(seen_, events{"finished"});
}

TEST_F(watches_in_a_cluster, give_a_new_key_a_minute_for_its_first_message) {
  const actor_ref<room> watcher = new_room("n2");
  const keyed_service<room> rooms = cluster_.handle("n1").keys_of<room>("rooms");
  const actor_ref<room> used = rooms.new_key();
  EXPECT_FALSE(used.monitor(watcher) || rooms.new_key().monitor(watcher));
  wait(59s);
  used.send(saying("open"));
  wait(900ms);
  EXPECT_EQ(seen_, events());
  wait(200ms);
  EXPECT_EQ(seen_, events{"absent"});
}

TEST_F(watches_in_a_cluster, an_address_in_a_saved_state_reaches_a_spawned_actor_after_a_move) {
  const actor_ref<room> place = new_room("n2");
  const actor_ref<session> member = new_session("n3");
  command(place, "+" + member.address());
  cluster_.handle("n2").drain();
  for (int count = 0; count < 100; ++count) place.send(saying<line>("hello"));
  wait(2s);
  EXPECT_EQ(from("n1", member).call(query(), 1s)->value(), "100");
  EXPECT_EQ(from("n1", member), member);
  EXPECT_EQ(from("n3", member), member);
  EXPECT_EQ(from("n1", member).address(), member.address());
  command(member, "erase");
  EXPECT_PRED2(contains, from("n1", member).call(query(), 1s).error().text, "the actor has ended");
}

TEST_F(watches_in_a_cluster, an_address_has_any_key_and_a_wrong_one_gets_an_error) {
  const cluster_handle& node = cluster_.handle("n1");
  const std::string name("a:%\xff \0", 6);
  EXPECT_EQ(room_at(name).address(), "actor1:rooms::a%3A%25%FF%20%00");
  EXPECT_EQ(node.actor_at<room>("actor1:rooms::a%3A%25%FF%20%00")->key(), name);
  EXPECT_EQ(actor_ref<room>().address(), "");
  for (const char* wrong : {"", "lobby", "actor2:rooms::a", "actor1:rooms:", "actor1:::a",
                            "actor1:rooms::a:b", "actor1:rooms::%4", "actor1:rooms::%zz"})
    EXPECT_EQ(node.actor_at<room>(wrong).error().code, errc::bad_input) << wrong;
  struct other {
    void operator()(const query& /*request*/) const {}
  };
  EXPECT_PRED2(contains, node.actor_at<other>(room_at("a").address()).error().text, "other types");
  const std::string address = new_session("n2").address();
  EXPECT_PRED2(contains, node.actor_at<other>(address)->call(query(), 1s).error().text,
               "has the types");
  const actor_ref<room> unknown = *node.actor_at<room>("actor1:halls::a");
  EXPECT_PRED2(contains, unknown.call(query(), 1s).error().text, "'halls' runs on no member");
  EXPECT_FALSE(unknown.monitor(new_room("n1")));
  wait(5s);
  EXPECT_EQ(seen_, events{"absent: no member runs the service 'halls' for it"});
}

TEST_F(watches_in_a_cluster, an_address_with_a_member_is_only_for_spawned_actors_of_that_member) {
  const cluster_handle& node = cluster_.handle("n1");
  const actor_ref<room> named = *node.actor_at<room>("actor1:rooms:n2:a");
  EXPECT_PRED2(contains, named.call(query(), 1s).error().text, "has no spawned actors");
  EXPECT_PRED2(contains,
               node.actor_at<session>("actor1:sessions:n9:a")->call(query(), 50ms).error().text,
               "does not run on n9");
  EXPECT_FALSE(named.monitor(new_room("n1")));
  wait(5s);
  EXPECT_EQ(seen_, events{"absent: no member runs the service 'rooms' for it"});
}

TEST(the_watches_of_a_node, have_a_limit) {
  const auto count = std::make_shared<cluster::shared_count>();
  const std::shared_ptr<void> first = count->add(2);
  std::shared_ptr<void> second = count->add(2);
  EXPECT_TRUE(first && second && !count->add(2));
  second.reset();
  EXPECT_TRUE(count->add(2));
}

}  // namespace
}  // namespace troupe::distant_watches
