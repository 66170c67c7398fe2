#include <troupe/caf.hpp>
#include <troupe/cluster.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <future>
#include <latch>
#include <thread>

#include "runtime/cluster/cluster_actor.hpp"
#include "runtime/cluster/cluster_module.hpp"
#include "runtime/node/node_core.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr duration patience = 60s;  // It only keeps a failing test from hanging.

struct word {
  std::string text;

  [[nodiscard]] google::protobuf::BytesValue to_proto() const {
    google::protobuf::BytesValue message;
    message.set_value(text);
    return message;
  }
  static word from_proto(const google::protobuf::BytesValue& message) {
    if (message.value() == "unreadable") throw std::runtime_error("no such word");
    return {message.value()};
  }
};

class sentence {
 public:
  explicit sentence(const std::string& key) : words_{key} {}

  result<word> operator()(const word& added) {
    words_.text += added.text;
    if (added.text == "throw") throw std::runtime_error("crash");
    if (added.text == "fail") return error{errc::bad_input, "no"};
    return words_;
  }
  [[nodiscard]] word save() const { return words_; }
  void restore(word saved) { words_ = std::move(saved); }

 private:
  word words_;
};

class diary {
 public:
  explicit diary(lease held) : lease_(std::move(held)) {}

  result<word> operator()(const word& added) const {
    const auto text = lease_.get("text")->value_or("") + added.text;
    if (auto problem = lease_.put("text", text)) return problem;
    return word{text};
  }

 private:
  lease lease_;
};

struct never_responds {
  std::vector<reply<word>> kept;
  void operator()(const word&, reply<word> respond) { kept.push_back(std::move(respond)); }
};

std::string outcome_of(const result<word>& response) {
  return response ? response->text : std::string(to_string(response.error().code));
}
std::string ask(const service<word, word>& target, std::string text = {}) {
  return outcome_of(target.call({std::move(text)}, patience));
}

std::future<std::string> begin_asking(const service<word, word>& target) {
  const auto promise = std::make_shared<std::promise<std::string>>();
  target.call({}, 1h, [promise](const result<word>& response) {
    promise->set_value(outcome_of(response));
  });
  return promise->get_future();
}

void wait_for_providers(const cluster_node& node, const std::string& name, long count) {
  const auto provides = [&](const cluster_member& shown) {
    return shown.state == member_state::up && std::ranges::count(shown.services, name) > 0;
  };
  ASSERT_TRUE(node.wait_until(
      [&](const cluster_view& view) {
        return std::ranges::count_if(view.members, provides) == count;
      },
      patience));
}

class two_nodes : public testing::Test {
 protected:
  [[nodiscard]] options settings_of(const std::string& name, const std::string& seeds = {}) const {
    options settings;
    settings.node.name = name;
    settings.node.drain_time = 10s;
    settings.log.level = "error";
    settings.cluster = {.listen = "127.0.0.1:0",
                        .join = seeds,
                        .lease_time = 20s,
                        .message_limit_bytes = 2U << 20U};
    settings.store = {.file = folder / "store", .timeout = patience};
    if (name == "gamma") settings.cluster.busy_poll = 100us;
    return settings;
  }
  service<word, word> remote(const std::string& name, long providers = 1) {
    wait_for_providers(beta, name, providers);
    return beta.service<word, word>(name);
  }

  test::temporary_folder folder;
  cluster_node alpha{settings_of("alpha")};
  cluster_node beta{settings_of("beta", alpha.view().address)};
};

TEST_F(two_nodes, a_key_gets_bursts_of_calls_and_sends_in_the_order_of_each_thread) {
  struct ladder {
    result<word> operator()(const word& step) {
      if (step.text != std::to_string(count + 1)) return error{errc::bad_input, "out of order"};
      ++count;
      return step;
    }
    [[nodiscard]] word save() const { return {std::to_string(count)}; }
    void restore(const word& saved) { count = std::stoi(saved.text); }
    int count = 0;
  };
  alpha.add_keyed<ladder>("ladders");
  wait_for_providers(beta, "ladders", 1);
  const auto climb = [&](const std::string& name, int sends_between_calls) {
    constexpr int steps = 3000;
    const service<word, word> key = beta.service<word, word>("ladders").for_key(name);
    ASSERT_EQ(ask(key, "1"), "1");
    for (int step = 2; step < steps; ++step) {
      if (step % (sends_between_calls + 1) != 0) {
        EXPECT_FALSE(key.send({std::to_string(step)}));
      } else {
        key.call({std::to_string(step)}, patience, [](const result<word>& /*response*/) {});
      }
    }
    EXPECT_EQ(ask(key, std::to_string(steps)), std::to_string(steps)) << name;
  };
  const std::jthread calls(climb, "calls", 0);
  const std::jthread mixed(climb, "mixed", 7);
  climb("sends", 1000);
}

TEST_F(two_nodes, a_stop_waits_for_the_sends_of_its_node) {
  struct slow_counter {
    task<word> operator()(const word& request, call_context& context) {
      if (request.text == "slow") co_await context.sleep(50ms);
      co_return word{std::to_string(count++)};
    }
    [[nodiscard]] word save() const { return {std::to_string(count)}; }
    void restore(const word& saved) { count = std::stoi(saved.text); }
    int count = 0;
  };
  const auto counters = alpha.add_keyed<slow_counter>("counters");
  {
    options settings = settings_of("gamma", alpha.view().address);
    settings.node.drain_time = options().node.drain_time;
    cluster_node gamma(settings);
    wait_for_providers(gamma, "counters", 1);
    const service<word, word> key = gamma.service<word, word>("counters").for_key("a");
    for (int sent = 0; sent < 70; ++sent) EXPECT_FALSE(key.send({"slow"}));
  }
  EXPECT_EQ(ask(counters.for_key("a"), ""), "70");
}

TEST_F(two_nodes, callbacks_and_destructors_of_keys_run_on_the_pool_and_not_with_the_links) {
  struct brief {
    std::shared_ptr<void> on_end;
    word operator()(const word& text) const { return text; }
    [[nodiscard]] word save() const { return {}; }
    void restore(const word&) {}
  };
  std::promise<bool> destructor;
  std::promise<bool> callback;
  const auto report = [](std::promise<bool>& on_pool, const cluster_node& node) {
    on_pool.set_value(detail::current_unit(actor_system_of(node)) != nullptr);
  };
  alpha.add_keyed<brief>("brief", {.idle_time = 1ms}, [&](const std::string&) {
    return brief{{nullptr, [&](void*) { report(destructor, alpha); }}};
  });
  wait_for_providers(beta, "brief", 1);
  beta.service<word, word>("brief").for_key("a").call(
      {}, patience, [&](const result<word>&) { report(callback, beta); });
  EXPECT_TRUE(callback.get_future().get());
  EXPECT_TRUE(destructor.get_future().get());
}

void send_and_read(const std::stop_token& stop, const service<word, word>& key,
                   std::string expected) {
  for (int index = 1; index <= 1000 || (!stop.stop_requested() && index <= 20'000); ++index) {
    expected += static_cast<char>('a' + index % 26);
    ASSERT_FALSE(key.send_when_ready({{expected.back()}}, patience));
    if (index % 200 != 0) continue;
    ASSERT_EQ(ask(key), expected);
  }
}

TEST_F(two_nodes, the_sends_of_threads_keep_their_order_while_their_keys_move) {
  const auto sentences = alpha.add_keyed<sentence>("sentences");
  std::vector<std::jthread> senders;
  for (const char* key : {"1", "2", "3", "4"}) {
    ASSERT_EQ(ask(sentences.for_key(key)), key);
    senders.emplace_back(send_and_read, sentences.for_key(key), key);
  }
  beta.add_keyed<sentence>("sentences");
  alpha.drain();
  EXPECT_TRUE(beta.wait_until([](const cluster_view& view) { return view.keys == 4; }, patience));
  alpha.resume();
}

TEST(a_singleton_that_hangs, loses_its_lease_to_another_node) {
  struct stuck {
    word operator()(const word& text) const {
      if (text.text.empty()) return {name};
      begun->count_down();
      released->wait();
      EXPECT_TRUE(held.has_ended());
      return {};
    }
    std::string name;
    lease held;
    std::latch* begun;
    std::latch* released;
  };
  const test::temporary_folder folder;
  std::latch begun(1);
  std::latch released(1);
  options settings;
  settings.log.level = "off";
  settings.store.file = folder / "store";
  settings.cluster = {.listen = "127.0.0.1:0", .lease_time = 2s};
  const auto add = [&](cluster_node& node, const std::string& name) {
    return node.add_singleton<stuck>("one", {.hang_time = 200ms}, [&, name](const lease& held) {
      return stuck{name, held, &begun, &released};
    });
  };
  cluster_node first(settings);
  const auto single = add(first, "first");
  EXPECT_EQ(ask(single), "first");
  settings.cluster.join = first.view().address;
  cluster_node second(settings);
  add(second, "second");
  while (!begun.try_wait()) static_cast<void>(single.call({"hang"}, 500ms));
  EXPECT_EQ(ask(single), "second");
  released.count_down();
  while (!contains(first.metrics_text(), "\ntroupe_threads_hung 0\n")) std::this_thread::yield();
}

TEST_F(two_nodes, a_call_goes_to_the_member_that_it_names_or_is_cancelled_if_it_would_stay) {
  alpha.add_function("name", [](const word&) { return word{"alpha"}; });
  beta.add_function("name", [](const word&) { return word{"beta"}; });
  wait_for_providers(beta, "name", 2);
  EXPECT_EQ(ask(beta.service<word, word>("name", {.member = "alpha"})), "alpha");
  EXPECT_EQ(ask(beta.service<word, word>("name", {.member = "beta"})), "beta");
  EXPECT_EQ(ask(beta.service<word, word>("name", {.cancels_if_local = true, .member = "beta"})),
            "cancelled");
}

TEST_F(two_nodes, a_service_in_a_group_is_called_across_until_the_group_is_removed) {
  alpha.add_group("shop").add_function(
      "double", [](const word& request) { return word{request.text + request.text}; });
  const auto doubled = remote("shop/double");
  EXPECT_EQ(ask(doubled, "ab"), "abab");
  EXPECT_EQ(ask(doubled, std::string(1'000'000, 'x')).size(), 2'000'000U);
  EXPECT_EQ(ask(doubled, std::string(1'100'000, 'x')), "too_large");
  EXPECT_EQ(ask(doubled, "unreadable"), "bad_input");
  EXPECT_EQ((beta.service<word, success>("shop/double").call({}, patience).error().code),
            errc::bad_input);
  alpha.remove("shop");
  wait_for_providers(beta, "shop/double", 0);
  EXPECT_EQ(ask(doubled), "unavailable");
}

TEST_F(two_nodes, a_nested_call_takes_its_trace_and_its_time_to_the_other_node) {
  alpha.add_function("inner", [](const word&, call_context& context) {
    return word{context.remaining() <= patience ? to_string(context.trace()) : "more time"};
  });
  const auto outer = beta.add_function(
      "outer",
      [inner = remote("inner")](const word&, call_context& context) {
        return word{outcome_of(inner.call({}, context)) == to_string(context.trace())
                        ? "same"
                        : "different"};
      },
      {.blocking = true});
  EXPECT_EQ(ask(outer), "same");
}

TEST_F(two_nodes, types_that_cannot_be_sent_are_an_error_at_the_start_unless_the_service_is_local) {
  alpha.add_function("square", [](const int& number) { return number * number; });
  EXPECT_EQ((*alpha.service<int, int>("square").call(3, patience)), 9);
  EXPECT_THROW((static_cast<void>(beta.service<int, int>("square"))), std::invalid_argument);
  EXPECT_THROW((static_cast<void>(alpha.service<word, word>("square"))), std::invalid_argument);
  EXPECT_THROW(node{settings_of("plain")}, std::runtime_error);
}

TEST_F(two_nodes, calls_stay_local_until_the_workers_are_busy_or_the_breaker_is_open) {
  std::latch may_respond(1);
  alpha.add_function("name", [](const word&) { return word{"alpha"}; });
  beta.add_function("name", [&](const word&) { return may_respond.wait(), word{"beta"}; },
                    {.blocking = true});
  const auto named = remote("name", 2);
  auto first = begin_asking(named);
  EXPECT_EQ(ask(named), "alpha");
  may_respond.count_down();
  EXPECT_EQ(first.get(), "beta");
  for (int count = 0; count < 20; ++count) EXPECT_EQ(ask(named), "beta");
  ASSERT_FALSE(beta.order_breaker("services/name", breaker_order::force_open));
  EXPECT_EQ(ask(named), "alpha");
}

TEST_F(two_nodes, a_request_that_fails_or_throws_does_not_change_its_key) {
  const auto first = alpha.add_keyed<sentence>("sentences").for_key("a");
  EXPECT_EQ(ask(first, "1"), "a1");
  EXPECT_EQ(ask(first, "fail"), "bad_input");
  EXPECT_EQ(ask(first, "2"), "a12");
  EXPECT_EQ(ask(first, "throw"), "poisoned");
  EXPECT_EQ(ask(first, "3"), "a123");
}

TEST_F(two_nodes, keys_and_a_singleton_move_with_their_state_when_a_node_comes_and_another_stops) {
  std::string expected;
  for (auto* member : {&alpha, &beta}) {
    member->add_keyed<sentence>("memory");
    member->add_keyed<sentence>("stored", {.recovery = key_recovery::store});
    const auto single = member->add_singleton<diary>("diary");
    wait_for_providers(alpha, "stored", member == &alpha ? 1 : 2);
    if (member == &beta) alpha.stop();
    EXPECT_EQ(ask(single, "x"), expected += "x");
    for (const auto* name : {"memory", "stored"}) {
      for (const auto* key : {"a", "b", "c", "d", "e", "f"})
        EXPECT_EQ(ask(member->service<word, word>(name).for_key(key), "x"), key + expected);
    }
  }
  EXPECT_TRUE(beta.wait_until(
      [](const cluster_view& view) { return view.members[0].state == member_state::left; },
      patience));
  beta.stop();
  EXPECT_TRUE(
      durable_store(settings_of("").store).acquire("diary", "the last node has released it", 1s));
}

TEST_F(two_nodes, a_handle_that_keeps_its_cell_follows_its_key_with_all_sends_in_their_order) {
  struct ladder {
    void operator()(const word& step) { count += step.text == std::to_string(count) ? 1 : 0; }
    word operator()(const google::protobuf::Int64Value& /*read*/) const { return save(); }
    [[nodiscard]] word save() const { return {std::to_string(count)}; }
    void restore(const word& saved) { count = std::stoi(saved.text); }
    using requests = one_of<word, google::protobuf::Int64Value>;
    int count = 0;
  };
  struct climber {
    void operator()(const int& first) const {
      for (int step = first; step < first + 200; ++step) {
        for (const auto& each : *ladders) EXPECT_FALSE(each.send(word{std::to_string(step)}));
      }
    }
    const std::vector<actor_ref<ladder>>* ladders;
  };
  const auto all = alpha.add_keyed<ladder>("ladders");
  wait_for_providers(alpha, "ladders", 1);
  std::vector<actor_ref<ladder>> ladders;
  for (const char* const key : {"a", "b", "c", "d", "e", "f"}) ladders.push_back(all.for_key(key));
  const auto sender = alpha.add_function("climber", climber{&ladders});
  for (int round = 0; round < 10; ++round) {
    if (round == 4) beta.add_keyed<ladder>("ladders");
    if (round == 8) wait_for_providers(alpha, "ladders", 2);
    ASSERT_TRUE(sender.call(200 * round, patience));
  }
  for (const auto& each : ladders)
    EXPECT_EQ(outcome_of(each.call(google::protobuf::Int64Value(), patience)), "2000");
}

TEST_F(two_nodes, a_periodic_task_does_not_run_again_when_it_moves_within_its_period) {
  std::array<std::atomic<int>, 2> runs{};
  const auto add_tasks = [&](cluster_node& member) {
    member.every_in_cluster(1h, "hourly", [&](const lease&) { ++runs[0]; });
    member.every_in_cluster(200ms, "often", [&](const lease&) { ++runs[1]; });
  };
  add_tasks(alpha);
  EXPECT_TRUE(alpha.wait_until([&](const cluster_view&) { return runs[0] > 0; }, patience));
  add_tasks(beta);
  for (const cluster_node* member : {&alpha, &beta})
    ASSERT_TRUE(member->wait_until(
        [](const cluster_view& view) {
          return std::ranges::count(view.members, member_state::up, &cluster_member::state) == 2;
        },
        patience));
  alpha.stop();
  EXPECT_TRUE(beta.wait_until(
      [](const cluster_view& view) { return view.members.back().services.size() == 2; }, patience));
  runs[1] = 0;
  EXPECT_TRUE(beta.wait_until([&](const cluster_view&) { return runs[1] > 8; }, patience));
  beta.stop();
  EXPECT_EQ(runs[0], 1);
}

TEST_F(two_nodes, a_singleton_that_cannot_be_made_moves_to_another_node) {
  auto settings = settings_of("gamma", alpha.view().address);
  settings.cluster.lease_time = 2s;
  settings.log.level = "off";
  cluster_node gamma(settings);
  gamma.add_singleton<diary>("diary", {},
                             [](const lease&) -> diary { throw std::runtime_error("broken"); });
  wait_for_providers(gamma, "diary", 1);
  alpha.add_singleton<diary>("diary");
  EXPECT_TRUE(alpha.wait_until(
      [](const cluster_view& view) { return !view.members.front().services.empty(); }, patience));
}

TEST_F(two_nodes, a_node_with_a_store_of_its_own_says_so_and_runs_no_second_singleton) {
  EXPECT_EQ(ask(alpha.add_singleton<diary>("diary"), "a"), "a");
  auto settings = settings_of("gamma", alpha.view().address);
  settings.store.file = folder / "other";
  cluster_node gamma(settings);
  EXPECT_EQ(ask(gamma.add_singleton<diary>("diary"), "b"), "ab");
  EXPECT_TRUE(gamma.wait_until(
      [](const cluster_view& view) { return contains(view.problem, "another store"); }, patience));
  EXPECT_EQ(gamma.store().audit({"user", "action"}).code, errc::unavailable);
}

TEST_F(two_nodes, a_crash_of_the_cluster_actor_answers_open_calls_and_the_node_joins_again) {
  alpha.add<never_responds>("mute");
  beta.add_function("echo", [](const word& request) { return request; });
  const auto mute = remote("mute");
  wait_for_providers(alpha, "echo", 1);  // Only a member that was up needs a new incarnation.
  auto open = begin_asking(mute);
  std::latch may_crash(1);
  detail::core_of(beta).find_module<cluster::cluster_module>().hub()->post({[&](auto&) {
    may_crash.wait();
    throw std::runtime_error("planted");
  }});
  auto in_mailbox = begin_asking(mute);
  may_crash.count_down();
  EXPECT_EQ(open.get(), "unavailable");
  EXPECT_EQ(in_mailbox.get(), "unavailable");
  EXPECT_TRUE(alpha.wait_until(
      [](const cluster_view& view) { return view.members.back().incarnation > 1; }, patience));
  EXPECT_EQ(ask(alpha.service<word, word>("echo"), "back"), "back");
  alpha.remove("mute");
}

TEST_F(two_nodes, a_node_that_stops_answers_its_open_calls_and_its_handles_outlive_it) {
  alpha.add<never_responds>("mute");
  auto settings = settings_of("gamma", alpha.view().address);
  settings.node.drain_time = 10ms;
  auto gamma = std::make_unique<cluster_node>(settings);
  const auto mute = gamma->service<word, word>("mute");
  auto open = begin_asking(mute);
  gamma->stop();
  EXPECT_FALSE(detail::core_of(*gamma).left_actors());
  gamma.reset();
  EXPECT_EQ(open.get(), "unavailable");
  EXPECT_EQ(ask(mute), "stopping");
  alpha.remove("mute");
}

TEST_F(two_nodes, a_callback_that_would_block_the_links_is_rejected) {
  alpha.add_function("echo", [](const word& request) { return request; });
  const auto echo = remote("echo");
  const auto nested = std::make_shared<std::promise<std::string>>();
  echo.call({}, patience, [echo, nested](const result<word>&) { nested->set_value(ask(echo)); });
  EXPECT_EQ(nested->get_future().get(), "bad_input");
}

TEST_F(two_nodes, a_seed_that_never_responds_holds_up_no_other_and_a_seed_may_be_a_name) {
  const cluster::listening_socket unresponsive({"127.0.0.1", 0});
  alpha.add_function("echo", [](const word& request) { return request; });
  auto settings = settings_of(
      "gamma", concat({unresponsive.address().text(), ",localhost:",
                       std::to_string(cluster::parse_endpoint(alpha.view().address)->port)}));
  cluster_node gamma(settings);
  EXPECT_EQ(ask(gamma.service<word, word>("echo"), "hello"), "hello");
  settings.cluster.listen = unresponsive.address().text();
  EXPECT_THROW(cluster_node{settings}, std::runtime_error);
}

}  // namespace
}  // namespace troupe
