// Actors and groups of plain CAF nodes, as Troupe sees them.

#include <troupe/cluster.hpp>

#include <future>

#include "tests/runtime/bridge/joined_nodes.hpp"
#include "tests/runtime/bridge/numbered_sends.hpp"
#include "tests/runtime/bridge/plain_node.hpp"
#include "tests/support/free_port.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using sum = std::tuple<caf::add_atom, int, int>;

/// The messages of `serve`, and some of plain_caf_node.
struct office {
  using requests = one_of<sum, std::string, int, shop::order, caf::close_atom>;

  int operator()(const sum&) const;
  std::string operator()(const std::string&) const;
  void operator()(const int&) const;
  int operator()(const shop::order&) const;
  void operator()(const caf::close_atom&) const;
};

struct numbers {
  void operator()(const int&) const;
};

caf::behavior serve(caf::event_based_actor* self, const numbered_sends& seen) {
  return {[](caf::add_atom, int left, int right) { return left + right; },
          [self](const std::string& text) -> caf::result<caf::message> {
            if (text == "hang") return self->make_response_promise<caf::message>();
            if (text == "voucher") return caf::make_message(voucher{});
            return text == "number" ? caf::make_message(1) : caf::make_message(text);
          },
          [seen](int number) { seen(number); }, [self](caf::close_atom) { self->quit(); }};
}

template <class T>
std::string problem_in(const result<T>& response) {
  if (response) return "none";
  return std::string(to_string(response.error().code)) + ": " + response.error().text;
}

/// Writes each notice into a text.
struct watcher {
  void operator()(const actor_down& down) const {
    notices->update([&](std::string& all) {
      all += down.key + " " + std::string(to_string(down.reason)) + " " + down.problem.text + "\n";
    });
  }
  [[nodiscard]] bool gets(const std::string& part) const {
    return notices->wait_until(std::chrono::steady_clock::now() + patience,
                               [&](const std::string& all) { return contains(all, part); });
  }

  std::shared_ptr<published<std::string>> notices = std::make_shared<published<std::string>>();
};

class a_caf_actor : public joined_nodes {
 protected:
  actor_ref<office> start_with_office() {
    served = spawn_plain(
        "office", [seen = seen](caf::event_based_actor* actor) { return serve(actor, seen); });
    start();
    return joined.actor<office>("office");
  }

  numbered_sends seen{.cost = 0us};
  caf::actor served;
};

TEST_F(a_caf_actor, takes_calls_of_threads_and_of_coroutines) {
  const actor_ref<office> remote_office = start_with_office();
  EXPECT_EQ(*remote_office.call(sum{caf::add_atom::value, 1, 2}, patience), 3);
  const auto relay = host->add_function("relay", [=](const std::string& text) -> task<std::string> {
    co_return co_await remote_office.call(text);
  });
  EXPECT_EQ(*relay.call("tea", patience), "tea");
  EXPECT_EQ(remote_office, joined.actor<office>("office"));
  EXPECT_THROW(std::ignore = joined.actor<office>("other"), std::invalid_argument);
}

TEST_F(a_caf_actor, gives_each_call_one_response_whatever_it_does) {
  const actor_ref<office> remote_office = start_with_office();
  const auto problem_after = [&](const char* text, duration limit) {
    return problem_in(remote_office.call(std::string(text), limit));
  };
  EXPECT_PRED2(contains, problem_after("number", patience), "bad_input: the CAF actor office: ");
  EXPECT_PRED2(contains, problem_after("voucher", patience), "does not know the type 'voucher'");
  EXPECT_PRED2(contains, problem_after("hang", 20ms), "deadline_exceeded");
  EXPECT_PRED2(contains, problem_in(remote_office.call(shop::order{}, patience)), "bad_input");

  const auto begin = [](const actor_ref<office>& target) {
    const auto promise = std::make_shared<std::promise<std::string>>();
    target.call(std::string("hang"), 1h,
                [promise](const auto& response) { promise->set_value(problem_in(response)); });
    return promise->get_future();
  };
  std::stop_source cancellation;
  auto cancelled = begin(remote_office.with_attributes({.cancel = cancellation.get_token()}));
  auto open = begin(remote_office);
  cancellation.request_stop();
  EXPECT_PRED2(contains, cancelled.get(), "cancelled");
  host.reset();
  EXPECT_PRED2(contains, open.get(), "stopping");
  EXPECT_PRED2(contains, problem_after("tea", patience), "stopping");
}

TEST_F(a_caf_actor, may_be_called_with_a_callback_that_stops_the_node) {
  start_with_office().call(std::string("tea"), patience,
                           [&](const auto& /*response*/) { host->stop(); });
  EXPECT_TRUE(eventually([&] { return !host->ready(); }));
}

TEST_F(a_caf_actor, that_has_ended_at_an_open_port_stays_down) {
  const actor_ref<office> remote_office = start_with_office();
  ASSERT_FALSE(remote_office.send(caf::close_atom::value));
  EXPECT_TRUE(
      eventually([&] { return contains(problem_of("caf/office"), "published there has ended"); }));
  EXPECT_PRED2(contains, problem_in(remote_office.call(std::string("tea"), patience)),
               "published there has ended");
  EXPECT_THROW(joined.publish(served, 0), std::invalid_argument);
}

TEST_F(a_caf_actor, gets_many_sends_in_order) {
  const actor_ref<office> remote_office = start_with_office();
  for (int number = 0; number < 5000; ++number) {
    ASSERT_FALSE(number % 2 == 0 ? remote_office.send(number)
                                 : remote_office.send_when_ready(number, patience));
  }
  EXPECT_EQ(seen.await(5000), 5000);
}

TEST_F(a_caf_actor, gets_all_sends_of_a_node_that_stops_right_after_them) {
  const actor_ref<office> remote_office = start_with_office();
  for (int number = 0; number < 200'000; ++number) ASSERT_FALSE(remote_office.send(number));
  host.reset();
  EXPECT_EQ(seen.await(200'000), 200'000);
}

TEST_F(a_caf_actor, from_a_message_can_be_sent_to_and_watched_by_keys_and_services) {
  start_with_office();
  const watcher of_key;
  const watcher of_service;
  const watcher of_none;
  const auto keys = host->add_keyed<watcher>(
      "keys", {}, [&](const std::string& key) { return key == "a" ? of_key : of_none; });
  const actor_ref<watcher> service_watcher = host->add_function("watcher", of_service);
  const actor_ref<watcher> cancelled_watcher = host->add_function("cancelled", of_none);
  for (const char* key : {"a", "b"}) ASSERT_TRUE(keys.for_key(key).call(actor_down{}, patience));
  const auto take = [&](const caf::actor& handle) {
    const auto target = joined.actor<office>(handle);
    for (const auto& each : {keys.for_key("b"), cancelled_watcher}) {
      target.monitor(each);
      joined.actor<office>(handle).unwatch(each);
    }
    target.monitor(keys.for_key("a"));
    target.monitor(service_watcher);
    target.send(caf::close_atom::value);
  };
  caf::anon_send(remote(host->add_function("take", take)), served);
  EXPECT_TRUE(of_key.gets(to_string(served) + " finished"));
  EXPECT_TRUE(of_service.gets(to_string(served) + " finished"));
  host->stop();
  EXPECT_EQ(*of_none.notices->get(), " finished \n");
}

TEST_F(a_caf_actor, can_be_awaited_by_a_handler_whose_mailbox_its_node_has_filled) {
  const actor_ref<office> remote_office = start_with_office();
  const numbered_sends handled{.cost = 0us};
  auto asking = [=](const int& number) -> task<success> {
    const std::string text = "tea";
    if (co_await remote_office.call(text)) handled(number);
    co_return success{};
  };
  const auto keys = host->add_keyed<decltype(asking)>(
      "keys", {.max_messages = 20}, [asking](const std::string& /*key*/) { return asking; });
  const caf::actor target = remote(keys.for_key("a"));
  for (int number = 0; number < 1000; ++number) caf::anon_send(target, number);
  EXPECT_EQ(handled.await(1000), 1000);
}

TEST_F(a_caf_actor, keeps_its_handles_over_a_restart_of_its_node_at_the_same_port) {
  const std::uint16_t port = free_port();
  connect_to("office", port);
  start();
  const auto remote_office = joined.actor<office>("office");
  const caf::actor for_caf_actors = joined.remote_actor("office");
  const watcher notices;
  const actor_ref<watcher> watching = host->add_function("watcher", notices);
  for (int start = 0; start < 2; ++start) {
    EXPECT_TRUE(eventually([&] { return contains(problem_of("caf/office"), "refused"); }));
    EXPECT_TRUE(has_metric(R"(troupe_caf_peer_up{peer="office"} 0)"));
    EXPECT_PRED2(contains, problem_in(remote_office.call(shop::order{}, patience)),
                 "unavailable: the CAF actor office: cannot connect");
    EXPECT_FALSE(call_actor<int>(*host, for_caf_actors, patience, shop::order{}));
    const plain_node process({}, port);
    EXPECT_TRUE(has_metric(R"(troupe_caf_peer_up{peer="office"} 1)"));
    EXPECT_TRUE(eventually([&] { return problem_of("caf/office").empty(); }));
    remote_office.monitor(watching);
    EXPECT_EQ(*remote_office.call(shop::order{"tea", 2}, patience), 14);
    EXPECT_EQ(*call_actor<int>(*host, for_caf_actors, patience, shop::order{"tea", 1}), 7);
  }
  EXPECT_TRUE(notices.gets("ended\noffice node_gone"));
  EXPECT_TRUE(eventually([&] { return !problem_of("caf/office").empty(); }));
  EXPECT_TRUE(remote_office.send(1));
  EXPECT_TRUE(
      has_metric(R"(troupe_lost_messages_total{reason="unavailable",receiver="caf/office"} 1)"));
}

TEST_F(a_caf_actor, whose_node_freezes_fails_its_calls_and_is_found_again) {
  const plain_node process;
  connect_to("office", process.port());
  settings.of<caf_settings>().timeout = 2s;
  start();
  const auto remote_office = joined.actor<office>("office");
  const auto is_served = [&] { return !!remote_office.call(std::string("tea"), patience); };
  ASSERT_TRUE(eventually(is_served));
  process.signal(SIGSTOP);
  EXPECT_PRED2(contains, problem_in(remote_office.call(std::string("hang"), 1h)),
               "unavailable: the CAF actor office: it has not responded for `caf.timeout`");
  EXPECT_TRUE(eventually([&] { return !problem_of("caf/office").empty(); }));
  process.signal(SIGCONT);
  EXPECT_TRUE(eventually(is_served));
}

TEST_F(a_caf_actor, that_does_not_read_holds_back_a_waiting_sender_and_not_the_stop) {
  const plain_node process;
  connect_to("office", process.port());
  settings.of<caf_settings>().timeout = 1h;
  start();
  const auto remote_office = joined.actor<office>("office");
  ASSERT_TRUE(remote_office.call(std::string("tea"), patience));
  process.signal(SIGSTOP);
  int sent = 0;
  error problem;
  for (; sent < 50'000 && !problem; ++sent)
    problem = remote_office.send_when_ready(std::string(10'000, 'x'), 1s);
  EXPECT_EQ(problem.code, errc::deadline_exceeded);
  EXPECT_GT(sent, 100);
}

class a_group : public joined_nodes {
 protected:
  /// Joining takes a moment, so this repeats the number 0 until the member has it.
  template <class Send>
  static bool reaches(const numbered_sends& member, const Send& send) {
    const int before = member.seen->get()->all;
    return eventually([&] {
      send();
      return member.seen->wait_until(std::chrono::steady_clock::now() + 10ms,
                                     [&](const auto& now) { return now.all > before; });
    });
  }
};

TEST_F(a_group, of_a_plain_node_reaches_its_subscribers_and_takes_their_sends) {
  connect_to("hub", *plain.middleman().publish_local_groups(0, "127.0.0.1"));
  start();
  const caf::group news = plain.groups().get_local("news");
  const numbered_sends former{.cost = 0us};
  const auto leaving = host->add_function("leaving", former);
  joined.subscribe("news@hub", leaving);
  joined.unsubscribe("news@hub", leaving);
  const numbered_sends member{.cost = 10us};
  joined.subscribe("news@hub", host->add_function("member", member));
  self->join(news);
  joined.group<office>("news@hub").send(0);
  self->receive([](int number) { EXPECT_EQ(number, 0); },
                caf::after(patience) >> [] { ADD_FAILURE() << "the send did not arrive"; });
  self->leave(news);
  ASSERT_EQ(member.await(1), 1);
  for (int number = 1; number < 20'000; ++number) caf::anon_send(news, number);
  EXPECT_EQ(member.await(20'000), 20'000);
  EXPECT_EQ(former.seen->get()->all, 0);
  EXPECT_PRED2(contains, problem_in(joined.group<numbers>("news@hub").call(1, patience)),
               "bad_input");
}

TEST_F(a_group, of_the_node_is_shared_with_plain_nodes) {
  start();
  const numbered_sends member{.cost = 0us};
  joined.subscribe("news", host->add_function("member", member));
  const caf::group news =
      *plain.middleman().remote_group("news", "127.0.0.1", joined.publish_groups(0));
  EXPECT_TRUE(reaches(member, [&] { caf::anon_send(news, 0); }));
  const numbered_sends plain_member{.cost = 0us};
  plain_actors.push_back(plain.spawn_in_group(news, [plain_member] {
    return caf::behavior{[plain_member](int next) { plain_member(next); }};
  }));
  const caf::group own = actor_system_of(*host).groups().get_local("news");
  EXPECT_TRUE(reaches(plain_member, [&] { joined.group<numbers>(own).send(0); }));
}

TEST_F(a_group, whose_peer_publishes_no_groups_is_named_in_the_health) {
  spawn_plain("hub", [] { return caf::behavior{[](int /*number*/) {}}; });
  start();
  joined.subscribe("news@hub", host->add_function("member", numbered_sends()));
  EXPECT_TRUE(
      eventually([&] { return contains(problem_of("caf/news@hub"), "publish_local_groups"); }));
}

TEST_F(joined_nodes, stay_alone_with_the_module_but_not_with_a_middleman_of_the_program) {
  struct own_module : node_module {
    explicit own_module(const module_context& /*node*/) {}
  };
  auto own = define_module<own_module>("io");
  own.declaration().extend_system = [](const options& /*all*/, caf::actor_system_config& system) {
    system.load<caf::io::middleman>();
  };
  const auto call_with = [&](const module_definition& module) {
    cluster_node member(settings, {module, cluster_module(when_unconfigured::alone)});
    member.add_function("next", [](const int& value) { return value + 1; });
    return *member.service<int, int>("next").call(1, patience);
  };
  EXPECT_EQ(call_with(own), 2);
  EXPECT_THROW(call_with(caf_module()), std::exception);
}

TEST_F(joined_nodes, keep_the_cluster_running_while_the_thread_of_basp_is_held) {
  cluster_node member(settings, {caf_module()});
  std::promise<void> gate;
  actor_system_of(member).middleman().backend().post(
      [is_open = gate.get_future().share()] { is_open.wait(); });
  member.drain();
  EXPECT_TRUE(member.wait_until([](const cluster_view& view) { return view.drained; }, patience));
  gate.set_value();
}

}  // namespace
}  // namespace troupe::test
