// Actors of Troupe, as plain CAF nodes see them.

#include <future>

#include "tests/runtime/bridge/joined_nodes.hpp"
#include "tests/runtime/bridge/numbered_sends.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using caf::add_atom;
using caf::close_atom;
using caf::get_atom;

struct counter {
  using requests = one_of<std::tuple<add_atom, int>, get_atom, close_atom, shop::order>;

  void operator()(const std::tuple<add_atom, int>& added) { total += std::get<1>(added); }
  int operator()(const get_atom& /*request*/) const { return total; }
  std::string operator()(const close_atom& /*request*/, call_context& context) const {
    this_key(context).erase();
    return "bye";
  }
  void operator()(const shop::order& /*request*/) const { throw std::runtime_error("no orders"); }

  static constexpr failure_policy on_failure{.action = failure_action::end};
  int total = 0;
};
using counter_actor =
    caf::typed_actor<caf::reacts_to<add_atom, int>, caf::replies_to<get_atom>::with<int>>;
using counters_actor = caf::typed_actor<caf::reacts_to<std::string, add_atom, int>,
                                        caf::replies_to<std::string, get_atom>::with<int>>;

int twice(const int& value) { return 2 * value; }

class a_published_actor : public joined_nodes {
 protected:
  a_published_actor() { start(); }

  service<int, int> add_doubler(group& parent) {
    return parent.add_function("twice", [](const int& value) { return twice(value); });
  }
};

TEST_F(a_published_actor, with_several_messages_is_a_typed_actor) {
  const auto target = remote<counter_actor>(host->add_keyed<counter>("counters").for_key("a"));
  caf::anon_send(target, add_atom::value, 3);
  const auto untyped = caf::actor_cast<caf::actor>(target);
  EXPECT_EQ(ask(untyped, add_atom::value, 4), "<empty-message>");
  EXPECT_EQ(ask(untyped, get_atom::value), "(7)");
  EXPECT_PRED2(contains, ask(untyped, caf::sub_atom::value, 4), "other types");
}

TEST_F(a_published_actor, that_is_keyed_takes_the_key_from_the_first_value) {
  const auto counters = host->add_keyed<counter>("counters");
  const auto target = caf::actor_cast<caf::actor>(remote<counters_actor>(counters));
  caf::anon_send(target, "a", add_atom::value, 3);
  caf::anon_send(target, 17, add_atom::value, 4);
  EXPECT_EQ(ask(target, "a", get_atom::value), "(3)");
  EXPECT_EQ(ask(target, std::uint64_t{17}, get_atom::value), "(4)");
  EXPECT_EQ(*counters.for_key("17").call(get_atom::value, patience), 4);
  EXPECT_PRED2(contains, ask(target, get_atom::value), "begin the message with a std::string");
  EXPECT_PRED2(contains, ask(target, "", get_atom::value), "not empty");
}

TEST_F(a_published_actor, can_pass_on_a_spawned_one_whose_monitor_fires_behind_its_last_response) {
  const auto sessions = host->add_spawned<counter>("sessions");
  const auto open = [&](const int& /*request*/) { return joined.handle_of(sessions.spawn(5)); };
  const caf::actor desk = remote(host->add_function("desk", open));
  const auto new_session = [&] {
    caf::actor session;
    self->request(desk, patience, 0)
        .receive([&](const caf::actor& found) { session = found; }, [](const caf::error&) {});
    return session;
  };
  const caf::actor first = new_session();
  EXPECT_EQ(ask(first, get_atom::value), "(5)");
  EXPECT_EQ(ask(first, close_atom::value), "(\"bye\")");
  EXPECT_EQ(await_down(first), plain.render(caf::error()));

  const caf::actor second = new_session();
  EXPECT_EQ(ask(second, get_atom::value), "(5)");
  caf::anon_send(second, shop::order{});
  EXPECT_PRED2(contains, await_down(second), "no orders");
}

TEST_F(a_published_actor, has_one_handle_that_ends_when_its_service_or_group_is_removed) {
  group shop = host->add_group("shop");
  const auto inner = add_doubler(shop);
  const auto counters = host->add_keyed<counter>("shopping");
  EXPECT_EQ(joined.handle_of(counters.for_key("a")), joined.handle_of(counters.for_key("a")));
  EXPECT_NE(joined.handle_of(counters.for_key("a")), joined.handle_of(counters.for_key("b")));
  const caf::actor doubler = remote(inner);
  const caf::actor key = remote(counters.for_key("a"));
  host->remove("shop");
  EXPECT_PRED2(contains, await_down(doubler), "user_shutdown");
  EXPECT_EQ(ask(key, close_atom::value), "(\"bye\")");
  EXPECT_EQ(ask(key, get_atom::value), "(0)");
  host->remove("shopping");
  EXPECT_PRED2(contains, await_down(key), "user_shutdown");
}

TEST_F(a_published_actor, ends_when_its_node_stops_and_not_by_an_exit_message) {
  const caf::actor target = remote(add_doubler(*host));
  self->send_exit(target, caf::exit_reason::kill);
  EXPECT_EQ(ask(target, 2), "(4)");
  host->stop();
  EXPECT_NE(await_down(target), "still up");
  EXPECT_FALSE(joined.handle_of(service<int, int>()));
}

TEST_F(a_published_actor, leaves_its_port_to_another_after_unpublish) {
  const auto doubler = add_doubler(*host);
  const std::uint16_t port = joined.publish(doubler, 0);
  EXPECT_THROW(joined.publish(doubler, port), std::runtime_error);
  joined.unpublish(port);
  EXPECT_THROW(joined.unpublish(port), std::invalid_argument);
  joined.publish(host->add_function("same", [](const int& value) { return value; }), port);
  EXPECT_EQ(ask(*plain.middleman().remote_actor("127.0.0.1", port), 2), "(2)");
}

TEST_F(a_published_actor, may_be_a_supervised_actor_of_caf) {
  const caf::actor target = remote(add_actor(*host, "plain", [](actor_context& context) {
    return context.system.spawn([] { return caf::behavior{[](int value) { return value + 1; }}; });
  }));
  EXPECT_EQ(ask(target, 2), "(3)");
}

TEST_F(a_published_actor, can_be_a_stage_of_a_composition) {
  const caf::actor doubler = remote(add_doubler(*host));
  EXPECT_EQ(ask(doubler * doubler, 3), "(12)");
}

TEST_F(a_published_actor, names_a_type_that_it_does_not_know_and_goes_on) {
  const caf::actor target = remote(add_doubler(*host));
  EXPECT_PRED2(contains, ask(target, 1, voucher{}), "does not know the type 'voucher'");
  caf::anon_send(target, voucher{});
  caf::anon_send(target, "a known type of no handler");
  EXPECT_EQ(ask(target, 2), "(4)");
  EXPECT_TRUE(has_metric(R"(troupe_lost_messages_total{reason="bad_input",receiver="caf"} 1)"));
  EXPECT_TRUE(
      has_metric(R"(troupe_lost_messages_total{reason="bad_input",receiver="services/twice"} 1)"));
}

TEST_F(a_published_actor, for_empty_messages_takes_none_that_cannot_be_read) {
  const caf::actor target = remote(host->add_function("one", [](const success&) { return 1; }));
  EXPECT_EQ(ask(target, caf::message()), "(1)");
  EXPECT_PRED2(contains, ask(target, voucher{}), "does not know the type 'voucher'");
}

TEST_F(a_published_actor, needs_its_types_registered) {
  const auto vouchers = host->add_function("vouchers", [](const voucher& /*request*/) {});
  EXPECT_THROW(joined.publish(vouchers, 0), std::invalid_argument);
}

TEST_F(a_published_actor, gets_a_burst_of_sends_whole_and_in_order_and_then_a_request) {
  const numbered_sends handler;
  const caf::actor target = remote(host->add_function("slow", handler));
  for (int number = 0; number < 30'000; ++number) caf::anon_send(target, number);
  EXPECT_EQ(ask(target, 30'000), "<empty-message>");
  EXPECT_EQ(handler.await(30'001), 30'001);
}

TEST_F(a_published_actor, with_a_full_mailbox_pauses_the_connection_and_loses_nothing) {
  std::promise<void> gate;
  const numbered_sends handler{.cost = 0us};
  auto gated = [handler, is_open = gate.get_future().share()](
                   const std::tuple<int, std::vector<char>>& numbered) {
    is_open.wait();
    handler(std::get<0>(numbered));
  };
  const auto keys =
      host->add_keyed<decltype(gated)>("keys", {.service = {.blocking = true}, .max_messages = 20},
                                       [gated](const std::string& /*key*/) { return gated; });
  const caf::actor target = remote(keys);
  for (int number = 0; number < 100; ++number)
    caf::anon_send(target, "a", number, std::vector<char>(1U << 20U));
  EXPECT_TRUE(has_metric("troupe_caf_paused_connections 1"));
  gate.set_value();
  EXPECT_EQ(handler.await(100), 100);
  EXPECT_TRUE(has_metric("troupe_caf_paused_connections 0"));
}

TEST_F(a_published_actor, gets_all_sends_of_a_node_that_has_exited_meanwhile) {
  std::promise<void> gate;
  const numbered_sends handler{.cost = 0us};
  auto gated = [handler, is_open = gate.get_future().share()](const int& number) {
    is_open.wait();
    handler(number);
  };
  const auto slow = host->add_function("slow", gated, {.blocking = true, .hang_time = 1h});
  {
    plain_config its_config;
    caf::actor_system sender(its_config);
    const caf::actor target =
        *sender.middleman().remote_actor("127.0.0.1", joined.publish(slow, 0));
    for (int number = 0; number < 30'000; ++number) caf::anon_send(target, number);
    // It is refused at once, so the node has read all that came before it.
    caf::scoped_actor(sender)
        ->request(target, patience, "last")
        .receive([] {}, [](const caf::error&) {});
  }
  EXPECT_TRUE(has_metric("troupe_caf_connections 0"));
  EXPECT_TRUE(
      has_metric("troupe_caf_waiting_messages 29998"));  // The others could expire in its queue.
  gate.set_value();
  EXPECT_EQ(handler.await(30'000), 30'000);
}

TEST_F(a_published_actor, returns_its_values_to_the_sender_of_many_sends) {
  auto slow = [cost = numbered_sends{.cost = 1ms}](const int& number) {
    cost(number);
    return number;
  };
  const auto keys = host->add_keyed<decltype(slow)>(
      "keys", {}, [slow](const std::string& /*key*/) { return slow; });
  for (const caf::actor& target : {remote(host->add_function("slow", slow, {.waiting_limit = 8})),
                                   remote(keys.for_key("a"))}) {
    constexpr int sends = 1500;
    for (int number = 0; number < sends; ++number) self->send(target, number);
    int in_order = 0;
    for (bool goes_on = true; goes_on && in_order < sends;) {
      goes_on = false;
      self->receive([&](int number) { goes_on = number == in_order++; },
                    caf::after(patience) >> [] {});
    }
    EXPECT_EQ(in_order, sends);
  }
}

TEST_F(a_published_actor, that_keeps_its_replies_gets_the_sends_that_it_waits_for) {
  constexpr int sends = 300;
  struct barrier {
    void operator()(const int& /*number*/, call_context& context, reply<int> respond) {
      if (context.key()) this_key(context).release();
      waiting.push_back(std::move(respond));
      if (std::ssize(waiting) < sends) return;
      for (const reply<int>& each : std::exchange(waiting, {})) each(1);
    }
    std::vector<reply<int>> waiting;
  };
  for (const caf::actor& target : {remote(host->add<barrier>("service")),
                                   remote(host->add_keyed<barrier>("keys").for_key("a"))}) {
    for (int number = 0; number < sends; ++number) self->send(target, number);
    int released = 0;
    for (int number = 0; number < sends && released == number; ++number)
      self->receive([&](int value) { released += value; }, caf::after(patience) >> [] {});
    EXPECT_EQ(released, sends);
  }
}

TEST_F(joined_nodes, do_not_start_beyond_loopback_without_tls_or_with_a_bad_address) {
  const auto problem_with = [&](const caf_settings& wrong) -> std::string {
    settings.of<caf_settings>() = wrong;
    try {
      start();
    } catch (const std::runtime_error& problem) {
      return problem.what();
    }
    return "started";
  };
  EXPECT_PRED2(contains, problem_with({.address = "0.0.0.0"}), "caf.address: '0.0.0.0' needs TLS");
  EXPECT_PRED2(contains, problem_with({.connect = {{"a", "example.invalid:1"}}}),
               "caf.connect.a: 'example.invalid' needs TLS");
  EXPECT_PRED2(contains, problem_with({.connect = {{"a", "127.0.0.1"}}}), "caf.connect.a: ");
  EXPECT_PRED2(contains, problem_with({.certificate_names = {{"a", "b"}}}), "has no 'a'");
  EXPECT_PRED2(contains, problem_with({.certificate_file = "missing.pem"}), "caf.");
}

}  // namespace
}  // namespace troupe::test
