// What a supervisor keeps over the incarnations of its children, and over its own.

#include <troupe/module/actor_base.hpp>
#include <troupe/module/supervision.hpp>

#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace supervision;

struct heir_owner_state {
  using handle = caf::typed_actor<caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "heir_owner";

  heir_owner_state(handle::pointer, std::shared_ptr<int> inherited) : heir(std::move(inherited)) {}
  handle::behavior_type make_behavior() {
    return {[](tick_atom) {}};
  }

  std::shared_ptr<int> heir;
};

class supervisor_heirs : public virtual_time {
 protected:
  /// A child that counts its starts in its heir.
  supervised_child counting_child(const std::string& id) {
    return actor_child(id, [this](spawn_context& context) {
      auto heir = context.heir.get<int>(0);
      counts_.push_back(++*heir);
      return spawn_worker<actor_base<heir_owner_state>>(context, placement::pool, std::move(heir));
    });
  }
  supervisor start(supervised_child child) {
    auto root = owned(spawn_root(system(), {{}, {std::move(child)}, {}}, {}));
    settle();
    return root;
  }

  std::vector<int> counts_;
};

TEST_F(supervisor_heirs, the_heir_survives_a_start_that_fails_after_the_actor_was_spawned) {
  auto child = counting_child("a");
  child.publish = [this](const caf::actor&) {
    if (counts_.size() < 3) throw std::runtime_error("no room");
  };
  const auto root = start(child);
  EXPECT_EQ(counts_, (std::vector{1, 2, 3}));
  const auto entry = request_now<tree_snapshot>(root, snapshot_atom::value)->value->entries.at(0);
  EXPECT_EQ(entry.last_reason, "crashed: did not start: [only for operators] no room");
}

TEST_F(supervisor_heirs, a_child_of_the_plan_stays_removed_when_its_supervisor_is_restarted) {
  auto group = supervisor_child("group", {{}, {counting_child("a"), counting_child("b")}, {}});
  supervisor handle;
  group.publish = [&](const caf::actor& actor) { handle = caf::actor_cast<supervisor>(actor); };
  const auto root = start(group);
  EXPECT_TRUE(request_now<caf::ok_atom>(handle, stop_atom::value, std::string("a"))->value);
  caf::anon_send_exit(handle, caf::exit_reason::kill);
  settle();
  const auto entries = request_now<tree_snapshot>(root, snapshot_atom::value)->value->entries;
  ASSERT_EQ(entries.size(), 2U);
  EXPECT_EQ(entries[1].path, "group/b");
}

}  // namespace
}  // namespace troupe::test
