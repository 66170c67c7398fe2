// What a stored key writes for a request that changes nothing, and what two releases make of each other's states.

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/struct.pb.h>

#include <stdexcept>

#include "chaos/kit/service_world.hpp"
#include "messages/cluster.pb.h"
#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

/// `restore` gives an empty text the day. The constructor does so for the key "new...".
struct dated {
  const std::string* today;
  std::unique_ptr<note> state;

  note operator()(const note& request) {
    if (!state || request.text == "clear") state = std::make_unique<note>(note{"?"});
    return *state;
  }
  [[nodiscard]] note save() const {
    if (!state) throw std::logic_error("it has no state yet");
    return *state;
  }
  void restore(const note& saved) {
    state = std::make_unique<note>(saved.text == "?" ? note{*today} : saved);
  }
};

/// Its state has a name and a version. Unless it knows versions, it copies only the name.
struct copier {
  const bool* knows_versions;
  cluster::wire::Member state = {};

  note operator()(const note& request) {
    if (!request.text.empty()) state.set_name(request.text);
    if (!request.text.empty() && *knows_versions) state.set_version("2");
    return {state.name() + state.version()};
  }
  [[nodiscard]] cluster::wire::Member save() const { return state; }
  void restore(const cluster::wire::Member& saved) {
    state.set_name(saved.name() + (*knows_versions ? "" : "!"));
    if (*knows_versions) state.set_version(saved.version());
  }
};

class states_of_releases : public outbox_fixture {
 protected:
  void SetUp() override {
    start(1, [this](group&, cluster_handle& members) {
      const keyed_options stored{.recovery = key_recovery::store, .service = {.workers = 1}};
      members.add_keyed<dated>("days", stored, [this](const std::string& key) {
        return dated{&today_,
                     key.starts_with("new") ? std::make_unique<note>(note{today_}) : nullptr};
      });
      members.add_keyed<copier>("names", stored,
                                [this](const std::string&) { return copier{&knows_versions_}; });
    });
  }
  void restart() {
    detail::service_world& world = detail::world_of(*world_);
    ASSERT_TRUE(world.node(1).crash(1s));
    world.clock().run_until(world.clock().now() + 4s);
  }

  std::string today_ = "monday";
  bool knows_versions_ = true;
};

TEST_F(states_of_releases, the_state_from_a_constructor_is_not_kept_for_a_key_that_is_only_read) {
  for (const char* key : {"new1", "new2", "new3"}) EXPECT_EQ(ask("days", key), "monday");
  today_ = "friday";
  restart();
  for (const char* key : {"new1", "new2", "new3"}) EXPECT_EQ(ask("days", key), "friday");
}

TEST_F(states_of_releases, a_new_key_that_cannot_save_before_its_first_request_is_kept) {
  EXPECT_EQ(ask("days", "lazy"), "?");
  restart();
  EXPECT_EQ(ask("days", "lazy"), "monday");
}

TEST_F(states_of_releases, what_restore_has_completed_is_kept) {
  EXPECT_EQ(ask("days", "new", "clear"), "?");
  restart();
  EXPECT_EQ(ask("days", "new"), "monday");
  today_ = "friday";
  restart();
  EXPECT_EQ(ask("days", "new"), "monday");
}

TEST_F(states_of_releases, a_release_that_copies_single_fields_and_only_reads_destroys_nothing) {
  EXPECT_EQ(ask("names", "a", "ann"), "ann2");
  knows_versions_ = false;
  restart();
  for (int read = 0; read < 2; ++read) EXPECT_EQ(ask("names", "a"), "ann!");
  knows_versions_ = true;
  restart();
  EXPECT_EQ(ask("names", "a"), "ann2");
}

TEST(the_fields_of_a_state, are_compared_within_messages_and_lists_but_not_within_texts) {
  using google::protobuf::ListValue;
  const std::string text = "\n\4\x1a\2hi";  // "hi" could also be a message.
  EXPECT_TRUE(detail::keeps_fields<ListValue>(text, "\n\4\x1a\2HI"));
  EXPECT_TRUE(detail::keeps_fields<ListValue>(text, text + text));
  EXPECT_FALSE(detail::keeps_fields<ListValue>(text + text, text));
  EXPECT_FALSE(detail::keeps_fields<ListValue>("\n\6\x1a\2hi\x78\1", text));
}

template <class State>
std::string carried(const std::string& stored, std::string saved) {
  EXPECT_TRUE(detail::has_foreign_fields<State>(stored));
  detail::carry_foreign_fields<State>(stored, saved);
  return saved;
}

// "\x78\1" is the field 15, which these messages lack.
TEST(a_foreign_field, is_carried_once_and_behind_the_known_ones_but_no_known_or_reserved_one_is) {
  using google::protobuf::Value;
  EXPECT_EQ(carried<Value>("\x20\1\x78\1\x78\2", ""), "\x78\1\x78\2");
  EXPECT_EQ(carried<Value>("\x20\1\x78\1", "\x1a\1x\x78\1"), "\x1a\1x\x78\1");
  EXPECT_EQ(carried<Value>("\x78\1", "\x1a\1x"), "\x1a\1x\x78\1");
  EXPECT_EQ(carried<cluster::wire::Heartbeat>("\x10\1\x78\1", "\x20\1"), "\x20\1\x78\1");
  EXPECT_FALSE(detail::has_foreign_fields<cluster::wire::Heartbeat>("\x10\1"));
  using reserves_4 = google::protobuf::FieldOptions;
  EXPECT_FALSE(detail::has_foreign_fields<reserves_4>("\x20\1"));
  EXPECT_EQ(carried<reserves_4>("\x20\1\x48\1", ""), "\x48\1");
}

TEST(a_foreign_field, stays_in_a_nested_message_and_under_the_key_of_a_map_until_that_is_removed) {
  using google::protobuf::Struct;
  using google::protobuf::Value;
  EXPECT_EQ(carried<Value>("\x2a\2\x78\1", "\x2a\5\n\3\n\1k"), "\x2a\7\n\3\n\1k\x78\1");
  EXPECT_EQ(carried<Value>("\x2a\2\x78\1", "\x20\1"), "\x20\1");
  const std::string stored = "\n\t\n\1k\x12\4\x20\1\x78\1";
  const std::string other = "\n\7\n\1j\x12\2\x20\1";
  EXPECT_EQ(carried<Struct>(stored, other + "\n\10\n\1k\x12\3\x1a\1x"),
            other + "\n\n\n\1k\x12\5\x1a\1x\x78\1");
  EXPECT_EQ(carried<Struct>(stored, other), other);
}

TEST(a_foreign_field, follows_an_unchanged_element_of_a_list_and_never_goes_to_another) {
  using google::protobuf::ListValue;
  const std::string plain = "\n\3\x1a\1x";
  const std::string marked = "\n\5\x1a\1x\x78\1";
  const std::string other = "\n\3\x1a\1y";
  EXPECT_EQ(carried<ListValue>(other + marked, plain + other), marked + other);
  EXPECT_EQ(carried<ListValue>(marked, other), other);
  EXPECT_EQ(carried<ListValue>(plain + marked, plain + plain + other), plain + marked + other);
  EXPECT_EQ(carried<ListValue>(marked + plain, plain), plain);
}

TEST(a_member_of_a_oneof, that_its_last_writer_did_not_know_does_not_undo_the_change) {
  using google::protobuf::ListValue;
  using google::protobuf::Value;
  EXPECT_EQ(detail::without_replaced_members<Value>("\x1a\1x\x20\1\x78\1"), "\x1a\1x\x78\1");
  EXPECT_EQ(detail::without_replaced_members<ListValue>("\n\5\x1a\1x\x20\1"), "\n\3\x1a\1x");
  EXPECT_EQ(detail::without_replaced_members<Value>("\x20\1\x78\1"), std::nullopt);
}

TEST(a_member_of_a_oneof, from_restore_is_not_written_beside_a_field_that_may_be_another_member) {
  using google::protobuf::ListValue;
  using google::protobuf::Value;
  EXPECT_FALSE(detail::keeps_fields<Value>("\x78\1", "\x20\1\x78\1"));
  EXPECT_FALSE(detail::keeps_fields<ListValue>("\n\2\x78\1", "\n\4\x20\1\x78\1"));
  EXPECT_TRUE(detail::keeps_fields<Value>("", "\x20\1"));
  EXPECT_TRUE(detail::keeps_fields<Value>("\x20\2\x78\1", "\x20\1\x78\1"));
}

TEST(a_member_of_a_oneof, is_also_found_in_the_lite_runtime) {
  using cluster::wire::ParkedWork;
  const std::string changed = "\x08\1\x12\2\x28\1";
  EXPECT_EQ(detail::without_replaced_members<ParkedWork>(changed + "\x1a\2\x10\1"), changed);
  EXPECT_EQ(detail::without_replaced_members<ParkedWork>(changed + "\x78\1"), std::nullopt);
}

}  // namespace
}  // namespace troupe::outbox_tests
