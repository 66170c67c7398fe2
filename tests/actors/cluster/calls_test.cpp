#include "actors/cluster/calls/outgoing_calls.hpp"
#include "actors/cluster/membership/version_contents.hpp"
#include "tests/actors/cluster/cluster_fixture.hpp"

namespace troupe::cluster {
namespace {

constexpr int many_keys = 40'000;

std::vector<std::size_t> owners_among(const std::vector<std::uint32_t>& capacities) {
  std::vector<member> members(capacities.size());
  std::vector<provider> providers;
  for (std::size_t index = 0; index < members.size(); ++index) {
    members[index].record.set_capacity(capacities[index]);
    providers.push_back(
        {&members[index], nullptr, stable_hash(concat({"node-", std::to_string(index)}))});
  }
  std::vector<std::size_t> owners;
  for (int key = 0; key < many_keys; ++key)
    owners.push_back(
        static_cast<std::size_t>(owner_of(std::to_string(key), providers) - providers.data()));
  return owners;
}

TEST(rendezvous_hashing, a_new_node_takes_its_part_of_the_keys_and_no_other_key_moves) {
  for (const std::uint32_t size : {1U, 2U, 4U, 9U}) {
    const auto before = owners_among(std::vector(size, 100U));
    const auto after = owners_among(std::vector(size + 1, 100U));
    EXPECT_NEAR(static_cast<double>(std::ranges::count(after, size)) * (size + 1) / many_keys, 1,
                0.05);
    EXPECT_TRUE(std::ranges::equal(
        before, after, [&](std::size_t from, std::size_t to) { return to == from || to == size; }));
  }
}

TEST(rendezvous_hashing, keys_are_divided_by_capacity) {
  EXPECT_NEAR(
      static_cast<double>(std::ranges::count(owners_among({100, 300, 100}), 1U)) / many_keys, 0.6,
      0.01);
}

TEST(replies, each_error_crosses_a_link_unchanged_and_an_unknown_code_is_internal) {
  for (int code = 1; code <= static_cast<int>(errc::internal); ++code) {
    const error sent{static_cast<errc>(code), "text", 3ms};
    EXPECT_EQ(error_in(failure(sent)), sent);
  }
  wire::Reply newer;
  newer.set_error_code("of_a_later_version");
  EXPECT_EQ(error_in(newer).code, errc::internal);
}

TEST(call_slots, background_calls_get_half_and_only_urgent_ones_the_last_tenth) {
  call_slots slots({.max_calls = 100});
  wire::Call call;
  for (const auto& [priority, limit] : {std::pair{wire::Call::BACKGROUND, 50U},
                                        {wire::Call::NORMAL, 90U},
                                        {wire::Call::URGENT, 100U}}) {
    call.set_priority(priority);
    while (!slots.acquire(call)) {
    }
    EXPECT_EQ(slots.size(), limit);
  }
}

TEST(call_slots, new_requests_and_the_calls_that_they_wait_for_leave_each_other_room) {
  call_slots slots({.max_calls = 100});
  wire::Call nested;
  set_origin(nested, {.waiting = {7}});
  while (!slots.acquire(nested)) {
  }
  EXPECT_EQ(slots.size(), 360U);
  while (!slots.acquire({})) {
  }
  EXPECT_EQ(slots.size(), 450U);
  slots.release(call_slots::slot_of(nested));
  EXPECT_TRUE(slots.acquire({}));
  EXPECT_FALSE(slots.acquire(nested));
}

TEST(origins, cross_a_link_with_at_most_seven_waiting_services) {
  const detail::call_origin sent{.waiting = {1, 2, 3, 4, 5, 6, 7},
                                 .source = detail::call_origin::kind::timer,
                                 .is_repeated = true,
                                 .is_nested = true};
  wire::Call call;
  set_origin(call, sent);
  call.add_waiting_services(8);
  const detail::call_origin received = origin_in(call);
  EXPECT_EQ(received.waiting, sent.waiting);
  EXPECT_EQ(received.source, sent.source);
  EXPECT_TRUE(received.is_repeated && received.is_nested);
}

class calls : public cluster_fixture {
 protected:
  void SetUp() override {
    nodes.add_service("echo", wire::Offer::STATELESS, true);
    nodes.add_service("once", wire::Offer::STATELESS);
    start(3, {.message_limit_bytes = 1U << 20U});
    key = key_of(1, "echo");
  }
  std::map<std::string, int> spread(int count, const std::string& affinity = {}) {
    std::map<std::string, int> served;
    for (int index = 0; index < count; ++index) ++served[call(0, "echo", affinity)];
    return served;
  }

  std::string key;  // It leads to node-1.
};

TEST_F(calls, the_remaining_time_and_the_ids_cross_the_link) {
  wire::Call received;
  world.on_execution = [&](std::size_t, const wire::Call& executed) {
    return received = executed, error{};
  };
  auto request = request_for("echo", key, 300ms);
  request.call.set_trace_low(7);
  request.call.set_priority(wire::Call::URGENT);
  wait(100ms);
  EXPECT_EQ(call(0, request), "node-1");
  EXPECT_LE(duration(received.remaining_ns()), 200ms);
  EXPECT_GE(duration(received.remaining_ns()), 200ms - 2 * world.network.max_latency);
  EXPECT_EQ(received.trace_low(), 7U);
  EXPECT_EQ(received.priority(), wire::Call::URGENT);
}

TEST_F(calls, an_unknown_service_fails_at_once_and_other_types_are_named) {
  EXPECT_EQ(*begin_call(0, request_for("nothing")), "unavailable");
  auto request = request_for("echo");
  request.call.set_signature("a.B -> a.C");
  EXPECT_EQ(call(0, request), "bad_input");
  EXPECT_TRUE(contains(last_error.text, "a.B -> a.C"));
}

TEST_F(calls, the_busiest_member_and_one_that_drains_get_none) {
  EXPECT_EQ(spread(60).size(), 3U);
  nodes[1].extra_load = 5;
  wait(1s);
  EXPECT_FALSE(spread(60).contains("node-1"));
  nodes[1].extra_load = 0;
  on(2, [](cluster_state& state) { state.set_draining(true); });
  wait(1s);
  EXPECT_FALSE(spread(60).contains("node-2"));
}

/// Each member reports the contents of the versions 1.0 and 2.0 of "echo".
class contents : public calls {
 protected:
  void load(std::size_t host, const std::string& first_id, const std::string& active) {
    on(host, [&](cluster_state& state) {
      state.directory().update_own_offer("echo", [&](wire::Offer& offer) {
        offer.clear_contents();
        for (const std::string version : {"1.0", "2.0"}) {
          wire::Offer::Content& content = *offer.add_contents();
          content.set_version(version);
          content.set_id(version == "1.0" ? first_id : "same");
          content.set_takes_calls(version == active);
        }
      });
    });
    wait(1s);
  }
  void set_files(std::size_t host, const std::string& files,
                 wire::Offer::Content::Source source = wire::Offer::Content::START_OF_NODE,
                 const std::string& active = "1.0") {
    load(host, files, active);
    on(host, [&](cluster_state& state) {
      state.directory().update_own_offer("echo", [&](wire::Offer& offer) {
        offer.mutable_contents(0)->set_files(files);
        offer.mutable_contents(0)->set_source(source);
      });
    });
    wait(1s);
  }
  std::set<std::string> members_for(const std::string& version) {
    std::set<std::string> served;
    auto request = request_for("echo");
    request.call.set_version(version);
    for (int index = 0; index < 60; ++index) served.insert(call(0, request));
    return served;
  }
  std::vector<std::string> differences() {
    return content_differences(nodes[2].state().directory());
  }

  const std::set<std::string> all{"node-0", "node-1", "node-2"};
  const std::set<std::string> equal{"node-0", "node-2"};
};

TEST_F(contents, no_call_goes_to_another_content_and_a_member_without_one_counts_as_equal) {
  load(0, "old", "1.0");
  load(1, "new", "1.0");
  EXPECT_EQ(members_for(""), equal);
  EXPECT_NE(call(0, "echo", key), "node-1");
  ASSERT_EQ(differences().size(), 1U);
  EXPECT_TRUE(contains(differences().front(), "echo 1.0 (new on node-1 and old on node-0)"));
  load(1, "old", "1.0");
  EXPECT_EQ(members_for(""), all);
  EXPECT_TRUE(differences().empty());
}

TEST_F(contents, of_two_sets_of_files_the_deployed_one_answers_or_else_that_of_the_oldest_member) {
  set_files(1, "new");
  set_files(2, "new");
  set_files(0, "old");
  EXPECT_EQ(members_for(""), std::set<std::string>{"node-0"});
  EXPECT_TRUE(contains(differences().at(0), "it is not served by node-1, node-2"));
  set_files(2, "new", wire::Offer::Content::DEPLOYED);
  const std::set<std::string> with_new_files{"node-1", "node-2"};
  EXPECT_EQ(members_for(""), with_new_files);
  EXPECT_EQ(members_for("1.0"), with_new_files);
  EXPECT_TRUE(contains(differences().at(0), "it is not served by node-0;"));
}

TEST_F(contents,
       files_that_are_overruled_and_take_no_calls_keep_away_only_those_that_may_pin_them) {
  set_files(0, "old", wire::Offer::Content::START_OF_NODE, "2.0");
  set_files(1, "new", wire::Offer::Content::DEPLOYED, "2.0");
  EXPECT_EQ(members_for(""), all);
  EXPECT_EQ(members_for("2.0"), all);
  EXPECT_FALSE(members_for("1.0").contains("node-0"));
  EXPECT_FALSE(members_for("best").contains("node-0"));
}

TEST_F(contents, a_first_version_with_the_deployed_files_is_not_overruled_by_them) {
  set_files(0, "folder", wire::Offer::Content::DEPLOYED);
  set_files(1, "modules", wire::Offer::Content::COPY_OF_DEPLOYED);
  set_files(2, "other");
  EXPECT_TRUE(contains(differences().at(0), "it is not served by node-2;"));
}

TEST_F(contents, a_stale_copy_that_takes_no_calls_keeps_away_only_those_that_may_pin_it) {
  load(0, "old", "2.0");
  load(1, "new", "2.0");
  EXPECT_EQ(members_for(""), all);
  EXPECT_EQ(members_for("2.0"), all);
  EXPECT_EQ(members_for("1.0"), equal);
  EXPECT_EQ(members_for("best"), equal);
  EXPECT_TRUE(differences().empty());
}

TEST_F(calls, a_key_leaves_its_member_only_beyond_a_quarter_more_than_the_mean_load) {
  for (const auto& [load, others, stays] :
       {std::tuple{32U, 0U, true}, {33U, 0U, false}, {100U, 70U, true}, {101U, 70U, false}}) {
    nodes[1].extra_load = load;
    nodes[0].extra_load = nodes[2].extra_load = others;
    wait(1s);
    EXPECT_EQ(call(0, "echo", key) == "node-1", stays) << load;
  }
}

TEST_F(calls, a_call_to_a_node_that_hangs_ends_exactly_at_its_deadline_and_only_once) {
  nodes[1].pause();
  const auto outcome = begin_call(0, request_for("echo", key, 333ms));
  wait(333ms - 1ns);
  EXPECT_EQ(*outcome, "");
  wait(1ns);
  EXPECT_EQ(*outcome, "deadline_exceeded");
  nodes[1].resume();
  wait(1s);
  EXPECT_EQ(*outcome, "deadline_exceeded");
}

TEST_F(calls, a_node_that_dies_swallows_no_call_and_only_repeatable_ones_are_repeated) {
  const auto repeatable = begin_call(0, request_for("echo", key, 1h));
  const auto once = begin_call(0, request_for("once", key, 1h));
  nodes.kill(1);
  wait(20ms);
  EXPECT_TRUE(repeatable->starts_with("node-"));
  EXPECT_EQ(*once, "unavailable");
}

/// Six members run a service whose handler ends or freezes its process, and node-0 calls it.
class a_fatal_call : public cluster_fixture {
 protected:
  void offer(std::uint32_t attempts) {
    start(7);
    wire::Offer service;
    service.set_service("parse");
    service.set_repeatable(attempts != 1);
    service.set_attempts(attempts);
    for (std::size_t host = 1; host <= 6; ++host) {
      nodes[host].max_cost = 1h;
      on(host, [&](cluster_state& state) { state.incoming().offer(service, {}); });
    }
    wait(1s);
    world.on_execution = [this](std::size_t host, const wire::Call&) {
      ++victims;
      world.events.after(1ns, [this, host] { freezes ? nodes[host].pause() : nodes.kill(host); });
      return error{};
    };
  }

  int victims = 0;
  bool freezes = false;
};

TEST_F(a_fatal_call, ends_as_many_members_as_its_service_has_attempts) {
  offer(3);
  EXPECT_EQ(call(0, "parse"), "poisoned");
  EXPECT_EQ(victims, 3);
}

TEST_F(a_fatal_call, ends_two_members_of_a_release_that_announces_no_attempts) {
  offer(0);
  EXPECT_EQ(call(0, "parse"), "poisoned");
  EXPECT_EQ(victims, 2);
}

TEST_F(calls,
       a_loss_that_a_relay_or_a_handler_passes_on_poisons_a_call_and_its_text_alone_does_not) {
  begin_call(0, request_for("once", key));
  nodes.kill(1);
  wait(10s);
  error passed_on = last_error;
  world.on_execution = [&](auto&&...) { return passed_on; };
  EXPECT_EQ(call(0, "echo"), "poisoned");
  passed_on.cause = failure_cause::handler;
  EXPECT_EQ(call(0, "echo"), "unavailable");
}

TEST_F(a_fatal_call, has_no_further_attempt_through_a_hedge_or_while_its_members_are_suspects) {
  offer(2);
  freezes = true;
  auto request = request_for("parse", {}, 50s);
  request.hedge_after = 10ms;
  request.hedge_budget = resilience::retry_budget::extra::retry;
  EXPECT_EQ(call(0, request), "poisoned");
  EXPECT_EQ(victims, 2);
}

TEST_F(calls, a_call_that_waits_for_one_member_holds_up_no_other_with_its_key) {
  nodes.kill(1);
  wait(1s);
  auto bound = request_for("echo", "tea", 10s);
  bound.call.set_target("node-1");
  const auto outcome = begin_call(0, bound);
  call(0, "echo", "tea");
  EXPECT_FALSE(last_error) << last_error.text;
  EXPECT_EQ(*outcome, "");
}

TEST_F(calls, a_call_that_waits_for_a_suspect_goes_to_another_member) {
  nodes[1].pause();
  EXPECT_TRUE(call(0, request_for("echo", key, 1500ms)).starts_with("node-"));
}

TEST_F(calls, a_hedge_goes_to_another_member_for_one_call_in_twenty) {
  nodes[1].max_cost = 60ms;
  int hedged = 0;
  for (int index = 0; index < 100; ++index) {
    auto request = request_for("echo", key);
    request.hedge_after = 10ms;
    hedged += call(0, request) == "node-1" ? 0 : 1;
  }
  EXPECT_EQ(hedged, 5);
}

TEST_F(calls, with_the_budget_for_retries_even_the_first_call_gets_a_hedge) {
  nodes[1].pause();
  auto request = request_for("echo", key, 100ms);
  request.hedge_after = 50ms;
  request.hedge_budget = resilience::retry_budget::extra::retry;
  EXPECT_TRUE(call(0, request).starts_with("node-"));
}

TEST_F(calls, an_overloaded_service_is_tried_once_on_each_member_until_the_budget_is_spent) {
  int executions = 0;
  world.on_execution = [&](auto&&...) {
    return ++executions, detail::not_run({errc::overloaded, "full"});
  };
  EXPECT_EQ(call(0, "once"), "overloaded");
  EXPECT_EQ(call(0, "echo"), "overloaded");
  EXPECT_EQ(executions, 3 + 3) << "a call that has not run goes on for every service";
  EXPECT_EQ(spread(300)["overloaded"], 300);
  EXPECT_EQ(executions, 302 + 200);
}

TEST_F(calls, a_handler_that_returns_overloaded_runs_as_often_as_its_service_has_attempts) {
  int executions = 0;
  world.on_execution = [&](auto&&...) { return ++executions, error{errc::overloaded, "full"}; };
  EXPECT_EQ(call(0, "echo"), "overloaded");
  EXPECT_EQ(executions, 2);
}

TEST_F(calls, a_stream_avoids_members_that_cannot_send_chunks) {
  on(2, [](cluster_state& state) {
    service_directory(state.members()).update_own_offer("echo", [](wire::Offer& offer) {
      offer.set_streams(true);
    });
  });
  wait(1s);
  auto request = request_for("echo", key);
  request.on_chunk = [](auto&&...) {};
  EXPECT_EQ(call(0, request), "node-2");
}

TEST_F(calls, a_member_that_sends_too_many_chunks_fails_the_call) {
  world.on_execution = [&](std::size_t host, const wire::Call& executed) {
    wire::Frame frame;
    frame.mutable_chunk()->set_id(executed.id());
    for (int count = 0; count < 20; ++count)
      EXPECT_FALSE(nodes[host].state().links().send("node-0", frame));
    return error{};
  };
  int chunks = 0;
  auto request = request_for("echo", key);
  request.on_chunk = [&](auto&&...) { ++chunks; };
  EXPECT_EQ(call(0, request), "internal");
  EXPECT_EQ(chunks, 16);
}

TEST_F(calls, a_receiver_limits_the_retries_of_all_its_callers_together) {
  for (std::size_t index = 0; index <= 200; ++index) {
    auto request = request_for("once", key);
    request.call.set_extra_attempt(true);
    request.call.set_target("node-1");
    EXPECT_EQ(call(index % 3, request), index < 200 ? "node-1" : "overloaded");
  }
}

TEST_F(calls, a_message_that_is_too_large_fails_the_call_and_keeps_the_link) {
  auto request = request_for("once", key);
  request.call.set_payload(std::string((1U << 20U) + 1, 'x'));
  EXPECT_EQ(call(0, request), "too_large");
  EXPECT_EQ(call(0, "once", key), "node-1");
  EXPECT_EQ(nodes.count(event::link_lost), 0U);
}

TEST_F(calls, large_calls_wait_for_a_full_link_and_a_small_one_passes_them) {
  auto request = request_for("once", key, 10s);
  request.call.set_payload(std::string(1'000'000, 'x'));
  std::vector<std::shared_ptr<std::string>> outcomes(12);
  for (auto& outcome : outcomes) outcome = begin_call(0, request);
  EXPECT_EQ(call(0, "once", key), "node-1");
  EXPECT_EQ(*outcomes.back(), "");
  wait(5s);
  for (const auto& outcome : outcomes) EXPECT_EQ(outcome->size(), 1'000'006U);
}

TEST_F(calls, large_replies_wait_for_a_full_link_within_their_bound) {
  world.on_execution = [](auto&&...) {
    return error{errc::bad_input, std::string(1'000'000, 'x')};
  };
  nodes[1].max_cost = 20ms;
  world.network.transit = [](std::size_t, std::size_t) { return std::optional<duration>(50ms); };
  std::vector<std::shared_ptr<std::string>> outcomes(100);
  auto request = request_for("once", {}, 30s);
  request.call.set_target("node-1");
  for (auto& outcome : outcomes) outcome = begin_call(0, request);
  wait(30s);
  std::map<std::string, int> codes;
  for (const auto& outcome : outcomes) ++codes[*outcome];
  // Five are on the link, and 68 fill 64 MiB.
  EXPECT_NEAR(codes["bad_input"], 73, 1);
  EXPECT_EQ(codes["bad_input"] + codes["unavailable"], 100);
  EXPECT_EQ(view(1).open_calls, 0U);
}

TEST_F(calls, a_node_leaves_only_after_the_last_piece_of_its_last_reply) {
  nodes[1].max_cost = 600ms;
  auto request = request_for("once", key);
  request.call.set_payload(std::string(900'000, 'x'));
  const auto outcome = begin_call(0, request);
  wait(50ms);
  on(1, [&](cluster_state& state) { state.leave(world.events.now() + 5s); });
  wait(1s);
  EXPECT_EQ(outcome->size(), 900'006U);
  EXPECT_TRUE(nodes[1].state().has_departed());
}

TEST_F(calls, a_small_reply_passes_a_link_that_is_full) {
  world.on_execution = [&](std::size_t host, const wire::Call&) {
    wire::Frame large;
    large.mutable_reply()->set_error_text(std::string(1'000'000, 'x'));
    int sent = 0;
    while (sent < 10 && !nodes[host].state().links().send("node-0", large)) ++sent;
    EXPECT_EQ(sent, 5);
    return error{};
  };
  nodes[1].max_cost = 0ms;
  EXPECT_EQ(call(0, "once", key), "node-1");
}

TEST_F(calls, a_minority_answers_with_the_services_that_it_has) {
  nodes.isolate({0});
  wait(10s);
  EXPECT_TRUE(view(0).partitioned);
  EXPECT_EQ(call(0, "echo", key), "node-0");
}

}  // namespace
}  // namespace troupe::cluster
