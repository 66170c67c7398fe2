#include "actors/cluster/entities/watch_table.hpp"

#include "actors/cluster/entities/watched_lives.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

/// The spawned actors of a member, by their names. The life of one is 0 until it is watched.
struct listed_actors final : local_actors {
  void call(arriving_call&& /*arriving*/, std::function<void(wire::Reply&&)> /*done*/) override {
    ADD_FAILURE() << "a watch has called its actor";
  }
  void run_sends(send_series /*series*/, series_callback /*done*/) override {
    ADD_FAILURE() << "a local watcher has got a send";
  }
  wire::Life find_life(const std::string& /*service*/, const wire::Life& question,
                       std::uint64_t new_life) override {
    wire::Life found;
    const auto actor = lives.find(question.key());
    if (actor == lives.end()) return found;
    if (actor->second == 0) actor->second = new_life;
    found.set_life(actor->second);
    found.set_is_alive(true);
    return found;
  }
  void end_spawned() override { lives.clear(); }
  std::shared_ptr<void> count_watch() override { return {}; }
  std::shared_ptr<void> count_notice() override { return {}; }
  [[nodiscard]] std::size_t watches() const override { return 0; }
  [[nodiscard]] std::size_t notices() const override { return 0; }
  [[nodiscard]] std::string encode(const actor_down& down, bool /*names_its_type*/) const override {
    return down.key;
  }
  void count_losses(const std::string& /*service*/, const error& reason,
                    std::size_t /*count*/) override {
    ADD_FAILURE() << reason.text;
  }

  std::map<std::string, std::uint64_t> lives;
};

struct noting_watcher final : local_watcher {
  [[nodiscard]] bool has_cancelled() const override { return is_cancelled; }
  void notify(const actor_down& down, std::shared_ptr<void> /*under_way*/) override {
    reasons.push_back(down.reason);
  }

  bool is_cancelled = false;
  std::vector<end_reason> reasons;
};

struct actors_of_members {
  std::array<listed_actors, 3> actors;
};

/// The first node watches the session `a` of the third.
class a_watch : protected actors_of_members, public cluster_fixture {
 protected:
  void SetUp() override {
    nodes.add_service("sessions", wire::Offer::SPAWNED, false);
    start(actors.size());
    for (std::size_t host = 0; host < actors.size(); ++host)
      nodes[host].own_actors = &actors.at(host);
    actors[2].lives["a"] = 0;
  }
  void watch(const std::string& key) {
    new_watch added{.record = {}, .local = watcher};
    added.record.set_service("sessions");
    added.record.set_member("node-2");
    added.record.mutable_watched()->set_key(key);
    on(0, [&](cluster_state& state) { state.watches().add(added); });
    wait(1s);
  }
  void finish_session() {
    wire::Life ended;
    ended.set_key("a");
    ended.set_life(actors[2].lives.extract("a").mapped());
    ended.mutable_end()->set_reason(static_cast<std::uint32_t>(end_reason::finished));
    on(2, [&](cluster_state& state) { state.lives().announce_end("sessions", ended); });
  }

  const std::shared_ptr<noting_watcher> watcher = std::make_shared<noting_watcher>();
};

TEST_F(a_watch, is_silent_while_its_actor_lives_and_then_gives_one_notice) {
  watch("a");
  wait(2min);
  EXPECT_TRUE(watcher->reasons.empty());
  finish_session();
  wait(2min);
  EXPECT_EQ(watcher->reasons, std::vector{end_reason::finished});
}

TEST_F(a_watch, of_an_unknown_actor_says_that_it_is_absent) {
  watch("b");
  EXPECT_EQ(watcher->reasons, std::vector{end_reason::absent});
}

TEST_F(a_watch, learns_of_an_end_whose_announcement_was_lost) {
  watch("a");
  nodes.isolate({2}, true, true);
  finish_session();
  wait(1s);
  EXPECT_TRUE(watcher->reasons.empty());
  world.network.heal();
  wait(2min);
  EXPECT_EQ(watcher->reasons, std::vector{end_reason::finished});
}

TEST_F(a_watch, can_learn_of_an_end_from_a_member_that_has_only_heard_of_it) {
  watch("a");
  wire::Call question;
  question.mutable_order()->add_lives()->set_life(actors[2].lives.at("a"));
  finish_session();
  wait(1s);
  EXPECT_TRUE(nodes[1].state().lives().check(question).lives(0).has_end());
}

TEST_F(a_watch, gives_one_notice_when_the_node_of_its_actor_is_declared_down) {
  watch("a");
  nodes.kill(2);
  wait(2min);
  EXPECT_EQ(watcher->reasons, std::vector{end_reason::node_gone});
}

TEST_F(a_watch, that_was_cancelled_is_dropped_by_the_next_review) {
  watch("a");
  watcher->is_cancelled = true;
  wait(2min);
  EXPECT_EQ(watcher.use_count(), 1);
}

}  // namespace
}  // namespace troupe::cluster
