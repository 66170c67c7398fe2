// The watches of a stored entity are a part of its commits, and so outlast its node.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "actors/cluster/entities/recorded_watches.hpp"

namespace troupe::stored_watches {
namespace {

using namespace std::chrono_literals;
using text = google::protobuf::StringValue;
using script = google::protobuf::BytesValue;  // for a handler that can wait
using query = google::protobuf::BoolValue;

template <class Message = text>
Message saying(const std::string& value) {
  Message message;
  message.set_value(value);
  return message;
}

struct guest {
  void operator()(const text& command, call_context& context) const {
    if (command.value() == "erase") this_key(context).erase();
  }
};

struct named_guest : guest {
  void operator()(const text& command, call_context& context) {
    state = saying("present");
    guest::operator()(command, context);
  }
  [[nodiscard]] text save() const { return state; }
  void restore(const text& saved) { state = saved; }

  text state;
};

struct disturbances {
  bool refuses_notices = false;
  bool postpones_notices = false;
};

/// Its state is the reasons of the termination messages that it has had. So until then it equals a new one.
struct host {
  using requests = one_of<text, script, query, actor_down>;

  /// "+ADDRESS" watches, "-ADDRESS" unwatches, and "!ADDRESS" ends a guest.
  error execute(const std::string& step, call_context& context) const {
    if (step == "refuse") return {errc::bad_input, "refused"};
    if (step == "erase") {
      this_key(context).erase();
      return {};
    }
    const actor_ref<guest> other = *actor_at<guest>(context, step.substr(1));
    if (step.starts_with('+')) return other.monitor(this_actor<host>(context));
    if (step.starts_with('-')) other.unwatch(this_actor<host>(context));
    if (step.starts_with('!')) other.send(saying("erase"));
    return {};
  }
  result<success> operator()(const text& steps, call_context& context) const {
    std::istringstream words(steps.value());
    for (std::string step; words >> step;) {
      if (error problem = execute(step, context)) return problem;
    }
    return success();
  }
  /// It watches the guest, ends it, and commits only later.
  task<success> operator()(const script& address, call_context& context) const {
    if (error problem = execute("+" + address.value(), context)) co_return problem;
    const actor_ref<guest> other = *actor_at<guest>(context, address.value());
    const auto ended = co_await other.call(saying("erase"));
    if (!ended) co_return ended.error();
    co_await context.sleep(200ms);
    co_return success();
  }
  result<success> operator()(const actor_down& down) {
    if (trouble->refuses_notices) return error{errc::bad_input, "refused"};
    if (trouble->postpones_notices) return error{errc::unavailable, "not now"};
    reasons += std::string(to_string(down.reason)) + ";";
    return success();
  }
  text operator()(const query& /*request*/) const { return save(); }
  [[nodiscard]] text save() const { return saying(reasons); }
  void restore(const text& saved) { reasons = saved.value(); }

  const disturbances* trouble;
  std::string reasons = {};
};

/// Each test has so many hosts that each node owns some. The parameter is `pipelined_commits`.
class the_watches_of_a_stored_entity : public testing::TestWithParam<bool> {
 protected:
  static constexpr std::size_t hosts = 18;

  void SetUp() override { wait(1s); }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  actor_ref<host> host_at(std::size_t index) {
    return cluster_.keys_of<host>("n1", "hosts").for_key(std::to_string(index));
  }
  void spawn_guests(const std::string& node) {
    for (std::size_t index = 0; index < hosts; ++index)
      guests_.push_back(spawned_.at(node).spawn());
  }
  /// Each host executes these steps, in which "@" stands for the address of its guest.
  void command_all(const std::string& steps, errc expected = errc::none) {
    for (std::size_t index = 0; index < hosts; ++index) {
      std::string own;
      for (const char letter : steps)
        own += letter == '@' ? guests_.at(index).address() : std::string(1, letter);
      const auto response = host_at(index).call(saying(own), 5s);
      EXPECT_EQ(response ? errc::none : response.error().code, expected);
    }
  }
  void end_guests() {
    for (const actor_ref<guest>& each : guests_) each.send(saying("erase"));
  }
  void crash_at_2s(const std::string& down) {
    world_.inject("node_crash", "target: 'n2/*', from: 2s, down: " + down);
  }
  std::size_t rows() {
    return cluster_.handle("n1")
        .store()
        .query("SELECT key FROM troupe_values WHERE key LIKE 'watches/%'", {})
        ->size();
  }
  void expect_reasons(const std::string& reasons) {
    EXPECT_EQ(rows(), 0U) << "No query has loaded a host so far.";
    for (std::size_t index = 0; index < hosts; ++index)
      EXPECT_EQ(host_at(index).call(query(), 5s)->value(), reasons) << index;
  }
  void play_and_expect(duration time, const std::string& reasons) {
    world_.require("the checks have run", [&] {
      expect_reasons(reasons);
      return true;
    });
    EXPECT_EQ(world_.run(time).violations, std::vector<std::string>());
  }

  disturbances trouble_;
  std::vector<actor_ref<guest>> guests_;
  std::map<std::string, keyed_service<guest>> spawned_;
  const cluster_simulation::installer install_ = [this](group& node, cluster_handle& members) {
    members.add_keyed<host>("hosts",
                            {.recovery = key_recovery::store, .pipelined_commits = GetParam()},
                            [this](const std::string&) { return host{&trouble_}; });
    members.add_keyed<named_guest>("named");
    spawned_[members.view().self] = node.add_spawned<guest>("spawned");
  };
  simulation world_{simulation_options()};
  cluster_simulation cluster_{world_, 3, install_};
};

INSTANTIATE_TEST_SUITE_P(with_and_without_pipelining, the_watches_of_a_stored_entity,
                         testing::Bool());

TEST_P(the_watches_of_a_stored_entity, outlast_a_crash_although_no_message_comes_to_it) {
  spawn_guests("n1");
  command_all("+@");
  EXPECT_EQ(rows(), hosts);
  crash_at_2s("5s");
  world_.at(20s, [&] { end_guests(); });
  play_and_expect(22s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, tell_the_reason_of_an_end_while_its_node_was_down) {
  spawn_guests("n1");
  command_all("+@");
  crash_at_2s("1m");
  world_.at(2100ms, [&] { end_guests(); });
  play_and_expect(20s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, tell_of_an_actor_that_has_crashed_with_the_same_node) {
  spawn_guests("n2");
  command_all("+@");
  crash_at_2s("1s");
  play_and_expect(20s, "node_gone;");
}

TEST_P(the_watches_of_a_stored_entity, do_not_take_the_next_entity_of_a_name_for_their_own) {
  for (std::size_t index = 0; index < hosts; ++index) {
    guests_.push_back(cluster_.keys_of<guest>("n1", "named").new_key());
    EXPECT_TRUE(guests_.back().call(text(), 1s));
  }
  command_all("+@");
  crash_at_2s("1m");
  world_.at(2100ms, [&] {
    end_guests();
    for (const actor_ref<guest>& each : guests_) each.send(text());
  });
  play_and_expect(20s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, give_one_message_each_after_moves_and_searches) {
  spawn_guests("n1");
  command_all("+@ +@");
  cluster_.deploy(1s, install_, {"n2", "n3"});
  world_.at(20s, [&] { end_guests(); });
  play_and_expect(1min, "finished;finished;");
}

TEST(a_recorded_watch, ends_with_a_handler_that_has_crashed_and_is_not_repeated) {
  EXPECT_TRUE(cluster::ends_watch({errc::crashed, "it has awaited a call"}));
  EXPECT_FALSE(cluster::ends_watch({errc::unavailable, "not now"}));
}

TEST_P(the_watches_of_a_stored_entity, are_not_recorded_by_a_request_that_fails) {
  spawn_guests("n1");
  command_all("+@ refuse", errc::bad_input);
  EXPECT_EQ(rows(), 0U);
  end_guests();
  play_and_expect(2s, "");
}

TEST_P(the_watches_of_a_stored_entity, end_with_the_commit_of_an_unwatch_and_not_with_a_refusal) {
  spawn_guests("n1");
  command_all("+@ +@");
  command_all("-@ refuse", errc::bad_input);
  EXPECT_EQ(rows(), 2 * hosts);
  command_all("-@ +@");
  EXPECT_EQ(rows(), hosts);
  crash_at_2s("1s");
  world_.at(15s, [&] { end_guests(); });
  play_and_expect(17s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, can_be_cancelled_by_others) {
  spawn_guests("n1");
  command_all("+@");
  for (std::size_t index = 0; index < hosts; ++index) guests_[index].unwatch(host_at(index));
  crash_at_2s("1s");
  world_.at(15s, [&] { end_guests(); });
  play_and_expect(17s, "");
}

TEST_P(the_watches_of_a_stored_entity, end_when_it_is_erased) {
  spawn_guests("n1");
  command_all("+@");
  command_all("erase");
  EXPECT_EQ(rows(), 0U);
  end_guests();
  play_and_expect(2s, "");
}

TEST_P(the_watches_of_a_stored_entity, precede_the_next_send_of_their_request) {
  spawn_guests("n1");
  command_all("+@ !@");
  play_and_expect(2s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, tell_of_an_actor_that_has_ended_before) {
  spawn_guests("n1");
  end_guests();
  wait(1s);
  command_all("+@");
  wait(1s);
  EXPECT_EQ(rows(), 0U);
  for (std::size_t index = 0; index < hosts; ++index)
    EXPECT_NE(host_at(index).call(query(), 5s)->value(), "");
}

TEST_P(the_watches_of_a_stored_entity, tell_once_of_an_end_that_precedes_their_commit) {
  spawn_guests("n1");
  for (std::size_t index = 0; index < hosts; ++index)
    EXPECT_TRUE(host_at(index).call(saying<script>(guests_[index].address()), 5s));
  play_and_expect(1min, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, give_their_message_again_after_a_long_outage_of_the_store) {
  spawn_guests("n1");
  command_all("+@");
  world_.inject("store_stall", "from: 2s, lasts: 80s");
  world_.at(3s, [&] { end_guests(); });
  play_and_expect(130s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, give_their_message_again_after_a_passing_error) {
  spawn_guests("n1");
  command_all("+@");
  trouble_.postpones_notices = true;
  end_guests();
  world_.at(100s, [&] { trouble_.postpones_notices = false; });
  play_and_expect(140s, "finished;");
}

TEST_P(the_watches_of_a_stored_entity, end_with_a_message_that_it_refuses) {
  spawn_guests("n1");
  command_all("+@");
  trouble_.refuses_notices = true;
  end_guests();
  world_.at(2s, [&] { trouble_.refuses_notices = false; });
  play_and_expect(1min, "");
}

TEST_P(the_watches_of_a_stored_entity, are_found_beyond_the_first_page_of_a_search) {
  constexpr std::size_t watches_of_each = 40;
  std::string steps;
  std::string reasons;
  for (std::size_t count = 0; count < watches_of_each; ++count) {
    steps += "+@ ";
    reasons += "finished;";
  }
  spawn_guests("n1");
  command_all(steps);
  crash_at_2s("1s");
  world_.at(15s, [&] { end_guests(); });
  play_and_expect(17s, reasons);
}

// Release 0.7.0 reads and rewrites only the rows that it knows.
TEST_P(the_watches_of_a_stored_entity, are_no_timers_or_sends_in_the_store) {
  spawn_guests("n1");
  command_all("+@");
  const auto others = cluster_.handle("n1").store().query(
      "SELECT DISTINCT key FROM troupe_values WHERE lease LIKE 'hosts:%' AND key NOT LIKE "
      "'watches/%' ORDER BY key",
      {});
  EXPECT_EQ(*others, (store::sql_rows{{"requests"}, {"state"}}));
}

}  // namespace
}  // namespace troupe::stored_watches
