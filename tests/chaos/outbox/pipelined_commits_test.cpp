#include <troupe/actors.hpp>
#include <troupe/support/text.hpp>

#include "runtime/store/shared_state.hpp"
#include "tests/chaos/outbox/outbox_fixture.hpp"
#include "tests/support/contains.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

/// Appends each request to its state, after the script has accepted it. An empty request only
/// reads, and so does "release", for which the script may release the key.
struct acting_key : diary {
  using script = std::function<task<success>(const note&, call_context&)>;
  const script* act = nullptr;

  task<note> operator()(const note& request, call_context& context) {
    if (request.text.empty()) co_return state;
    if (const result<success> outcome = co_await (*act)(request, context); !outcome)
      co_return outcome.error();
    co_return request.text == "release" ? state : diary::operator()(request);
  }
};

/// The parameter is the option `pipelined_commits`.
class commits_of_keys : public outbox_fixture, public testing::WithParamInterface<bool> {
 protected:
  void start_keys(acting_key::script act, std::size_t nodes = 1) {
    act_ = std::move(act);
    start(nodes,
          [this](group& node, cluster_handle& members) {
            keyed_options options{.recovery = key_recovery::store,
                                  .max_keys = max_keys_,
                                  .max_outbox = 1000,
                                  .max_sends_in_row = 1000,
                                  .pipelined_commits = GetParam()};
            options.service.retries.attempts = attempts_;
            members.add_keyed<acting_key>("keys", options, [this](const std::string& /*key*/) {
              return acting_key{{}, &act_};
            });
            listener_ = node.add_function("listener", [this](const note& text) {
              heard_.push_back(text.text);
              return text;
            });
            local_ = node.group::add_keyed<diary>("local");
          },
          {.records_traces = false});
  }
  static task<success> accept(const note& /*request*/, call_context& /*context*/) {
    co_return success{};
  }

  /// Its response, or the code of its error, is added to `responses_`.
  void begin(const std::string& key, const std::string& text) {
    cluster_->service<note, note>("n1", "keys", key)
        .call({text}, 10s, [this](const result<note>& response) {
          responses_.push_back(response ? response->text
                                        : std::string(to_string(response.error().code)));
        });
  }
  void call_again_and_again(const std::string& key, int calls) {
    cluster_->service<note, note>("n1", "keys", key)
        .call({"x"}, 10s, [=, this](const result<note>& response) {
          EXPECT_TRUE(response);
          if (calls > 1) call_again_and_again(key, calls - 1);
        });
  }

  /// Each use of the store takes `delay` from now on, while `load` runs and for `time`. Returns how many there were.
  int uses_of_store(const std::string& delay, duration time, const std::function<void()>& load) {
    int uses = 0;
    store::database& pool = cluster_->handle("n1").store().implementation()->pool;
    world_->inject("store_stall", "delay: " + delay);
    world_->at(100ms, [&] {
      pool.observe([&uses](duration, duration) { ++uses; });
      load();
    });
    world_->at(time, [&pool] { pool.observe({}); });
    play(time + 1ms, after_);
    return uses;
  }
  void fail_writes_of(const std::string& state) {
    ASSERT_FALSE(cluster_->handle("n1").store().transaction([&](store::sql_connection& connection) {
      connection.execute_script(concat(
          {"CREATE TRIGGER full_disk BEFORE INSERT ON troupe_values WHEN NEW.key = 'state' AND "
           "instr(NEW.value, CAST('",
           state, "' AS BLOB)) > 0 BEGIN SELECT RAISE(ABORT, 'database or disk is full'); END"}));
    }));
  }
  void repair_store() {
    ASSERT_FALSE(cluster_->handle("n1").store().transaction([](store::sql_connection& connection) {
      connection.execute_script("DROP TRIGGER full_disk");
    }));
  }

  /// "s" sends to a service, "k" to a key of this node, and "c" calls. A capital letter does so after a pause.
  task<success> reach_out(const note& request, call_context& context) {
    begun_ += request.text;
    const char order = request.text.front();
    if (std::isupper(order) != 0) co_await context.sleep(1ms);
    if (std::tolower(order) == 's') listener_.send(request);
    if (std::tolower(order) == 'k') local_.for_key("a").send(request);
    if (std::tolower(order) == 'c') {
      if (const result<note> response = co_await listener_.call(request); !response)
        co_return response.error();
    }
    co_return success{};
  }
  void start_reaching_out() {
    start_keys(std::bind_front(&commits_of_keys::reach_out, this));
    ASSERT_EQ(ask("keys", "a", "0"), "0");
  }
  std::string heard_by_local_key() { return local_.for_key("a").call(note{}, 1s)->text; }

  acting_key::script act_;
  std::uint32_t attempts_ = 2;
  std::uint32_t max_keys_ = 100;
  std::function<void()> after_ = [] {};
  service<note, note> listener_;
  keyed_service<diary> local_;
  std::string begun_;
  texts heard_;
  texts responses_;
};
INSTANTIATE_TEST_SUITE_P(options, commits_of_keys, testing::Bool());

class pipelined_commits : public commits_of_keys {};
INSTANTIATE_TEST_SUITE_P(option, pipelined_commits, testing::Values(true));

TEST_P(commits_of_keys, the_next_request_waits_for_a_commit_only_without_the_option) {
  start_reaching_out();
  world_->at(150ms, [this] {
    EXPECT_EQ(begun_, GetParam() ? "0123" : "01");
    EXPECT_EQ(responses_, texts{});
  });
  uses_of_store("100ms", 1s, [this] {
    for (const char* text : {"1", "2", "3"}) begin("a", text);
  });
  EXPECT_EQ(responses_, (texts{"01", "012", "0123"}));
}

TEST_P(commits_of_keys, sends_and_calls_leave_in_order_when_the_state_before_them_is_committed) {
  start_reaching_out();
  world_->at(150ms, [this] {
    EXPECT_EQ(begun_, GetParam() ? "01skSKC" : "01");
    EXPECT_EQ(heard_, texts{});
  });
  after_ = [this] { EXPECT_EQ(heard_by_local_key(), "kK"); };
  uses_of_store("100ms", 2s, [this] {
    for (const char* text : {"1", "s", "k", "S", "K", "C", "c"}) begin("a", text);
  });
  EXPECT_EQ(heard_, (texts{"s", "S", "C", "c"}));
  EXPECT_EQ(responses_.back(), "01skSKCc");
}

TEST_P(pipelined_commits, a_failed_commit_fails_the_responses_sends_and_calls_that_rest_on_it) {
  attempts_ = 1;
  start_reaching_out();
  fail_writes_of("01");
  after_ = [this] {
    EXPECT_EQ(heard_by_local_key(), "");
    EXPECT_EQ(ask("keys", "a"), "0");
  };
  uses_of_store("100ms", 1s, [this] {
    for (const char* text : {"1", "s", "k", "S", "K", "C"}) begin("a", text);
  });
  EXPECT_EQ(begun_, "01skSKC");
  EXPECT_EQ(responses_, texts(6, "unavailable"));
  EXPECT_EQ(heard_, texts{});
}

TEST_P(commits_of_keys, calls_keep_their_order_when_the_commit_of_the_first_is_repeated) {
  attempts_ = 4;
  start_keys([this](const note& request, call_context& /*context*/) -> task<success> {
    begun_ += request.text;
    co_return success{};
  });
  std::string expected;
  for (char name = 'a'; name < 'k'; ++name) {
    const std::string key(1, name);
    ASSERT_EQ(ask("keys", key, "0"), "0");
    expected += "01234 ";
  }
  fail_writes_of("01");
  world_->at(250ms, [this] { repair_store(); });
  after_ = [&] {
    std::string states;
    for (char name = 'a'; name < 'k'; ++name) states += ask("keys", {name}) + " ";
    EXPECT_EQ(states, expected);
  };
  uses_of_store("100ms", 5s, [this] {
    for (char name = 'a'; name < 'k'; ++name) {
      for (const char* text : {"1", "2", "3", "4"}) begin({name}, text);
    }
  });
}

TEST_P(commits_of_keys, one_stall_is_not_the_usual_time_of_a_commit_however_many_keys_it_holds_up) {
  start_keys(accept);
  for (char name = 'a'; name < 'k'; ++name) ASSERT_EQ(ask("keys", {name}, "0"), "0");
  world_->inject("store_stall", "delay: 1600ms, from: 100ms, lasts: 50ms");
  int open_calls = 10;
  std::string hurried;
  const auto hurry_after_last = [&](const result<note>& stalled) {
    EXPECT_TRUE(stalled);
    if (--open_calls > 0) return;
    cluster_->service<note, note>("n1", "keys", "a")
        .call({"2"}, 200ms, [&](const result<note>& response) {
          hurried = response ? response->text : response.error().text;
        });
  };
  world_->at(110ms, [&] {
    for (char name = 'a'; name < 'k'; ++name)
      cluster_->service<note, note>("n1", "keys", {name}).call({"1"}, 10s, hurry_after_last);
  });
  play(5s, [] {});
  EXPECT_EQ(hurried, "012");
}

TEST_P(commits_of_keys, a_call_that_ends_during_a_stalled_commit_names_the_store) {
  start_keys(accept);
  ASSERT_EQ(ask("keys", "a", "0"), "0");
  error problem;
  uses_of_store("1600ms", 3s, [&] {
    cluster_->service<note, note>("n1", "keys", "a")
        .call({"1"}, 500ms, [&](const result<note>& response) { problem = response.error(); });
  });
  EXPECT_EQ(problem.code, errc::deadline_exceeded);
  EXPECT_PRED2(contains, problem.text, "store");
}

TEST_P(pipelined_commits, a_request_that_has_released_its_key_shows_no_state_that_is_lost) {
  attempts_ = 1;
  start_keys([](const note& request, call_context& context) -> task<success> {
    if (request.text == "release") this_key(context).release();
    co_return success{};
  });
  ASSERT_EQ(ask("keys", "a", "0"), "0");
  fail_writes_of("01");
  uses_of_store("100ms", 1s, [this] {
    for (const char* text : {"1", "release"}) begin("a", text);
  });
  EXPECT_EQ(responses_, texts(2, "unavailable"));
}

TEST_P(commits_of_keys, a_request_that_comes_again_before_its_commit_runs_once) {
  start_reaching_out();
  uses_of_store("100ms", 1s, [this] {
    const auto once =
        cluster_->service<note, note>("n1", "keys", "a").with_attributes({.idempotency_key = "i"});
    for (int attempt = 0; attempt < 3; ++attempt) {
      once.call({"1"}, 10s,
                [this](const result<note>& response) { responses_.push_back(response->text); });
    }
    begin("a", "2");
  });
  std::ranges::sort(responses_);
  EXPECT_EQ(responses_, (texts{"01", "01", "01", "012"}));
  EXPECT_EQ(begun_, "012");
}

TEST_P(pipelined_commits, a_hot_key_with_64_callers_takes_a_tenth_of_a_commit_for_a_call) {
  start_keys(accept);
  after_ = [this] { EXPECT_EQ(ask("keys", "a").size(), 64U * 20); };
  const int commits = uses_of_store("2ms", 1s, [this] {
    for (int caller = 0; caller < 64; ++caller) call_again_and_again("a", 20);
  });
  RecordProperty("commits", commits);
  EXPECT_GE(commits, 20);
  EXPECT_LE(commits, 64 * 20 / 10);
}

TEST_P(pipelined_commits, two_keys_with_64_sends_between_them_take_a_tenth_of_a_commit_for_one) {
  start_keys([](const note& request, call_context& context) -> task<success> {
    const key_context key = this_key(context);
    if (request.text != "z") {
      key.send("keys", key.name() == "a" ? "b" : "a",
               note{{static_cast<char>(request.text.front() + 1)}});
    }
    co_return success{};
  });
  after_ = [this] { EXPECT_EQ(ask("keys", "a").size() + ask("keys", "b").size(), 64U * 26); };
  const int commits = uses_of_store("2ms", 1s, [this] {
    for (int caller = 0; caller < 64; ++caller) begin("a", "a");
  });
  RecordProperty("commits", commits);
  EXPECT_GE(commits, 26);
  EXPECT_LE(commits, 64 * 26 / 10);
}

/// The key "a" sends the letters of its request to the key "b", which refuses "!".
task<success> spell(const note& request, call_context& context) {
  const key_context key = this_key(context);
  if (key.name() == "b" && request.text == "!") co_return error{errc::bad_input, "no"};
  for (const char letter : key.name() == "a" ? request.text : "")
    key.send("keys", "b", note{{letter}});
  co_return success{};
}

TEST_P(commits_of_keys, a_refused_send_in_a_batch_is_the_only_dead_letter) {
  start_keys(spell, 3);
  ask("keys", "a", "abc!def!g");
  wait(2s);
  EXPECT_EQ(ask("keys", "b"), "abcdefg");
  EXPECT_EQ(cluster_->handle("n1")
                .store()
                .select<int>("SELECT count(*) FROM troupe_values WHERE key LIKE 'dead-letter/%'")
                ->at(0),
            2);
}

TEST_P(commits_of_keys, no_send_of_a_batch_passes_one_whose_commit_fails) {
  start_keys(spell);
  ASSERT_EQ(ask("keys", "b", "0"), "0");
  fail_writes_of("0abc");
  ask("keys", "a", "abcdefg");
  wait(1s);
  repair_store();
  wait(20s);
  EXPECT_EQ(ask("keys", "b"), "0abcdefg");
}

TEST_P(commits_of_keys, an_outbox_brings_many_sends_to_a_stored_key_in_a_round_trip) {
  std::vector<time_point> arrivals;
  act_ = [&](const note& number, call_context& context) {
    EXPECT_EQ(number.text, std::to_string(arrivals.size()));
    arrivals.push_back(context.now());
    return accept(number, context);
  };
  start(2, [&](group& /*node*/, cluster_handle& members) {
    if (members.view().self == "n1") {
      return add_scripted_keys(members, 500, [](const note& /*order*/, const key_context& key) {
        for (int number = 0; number < 500; ++number)
          key.send("far", "b", note{std::to_string(number)});
        return error{};
      });
    }
    members.add_keyed<acting_key>(
        "far", {.recovery = key_recovery::store, .pipelined_commits = GetParam()},
        [this](const std::string& /*key*/) { return acting_key{{}, &act_}; });
  });
  world_->inject("latency", "kind: link, delay: 20ms");
  world_->at(1s, [this] {
    cluster_->service<note, note>("n1", "senders", "a").call({}, 1s, [](const result<note>&) {});
  });
  play(5s, [] {});
  ASSERT_EQ(arrivals.size(), 500U);
  EXPECT_LT(arrivals.back() - arrivals.front(), 25 * 40ms);
}

TEST_P(pipelined_commits, a_send_leaves_if_its_commit_succeeds_after_its_key_has_left_the_memory) {
  start_reaching_out();
  const auto remove_after_first_commit = [this](const result<note>& /*response*/) {
    world_->node("n1").remove("keys");
  };
  uses_of_store("100ms", 2s, [&] {
    cluster_->service<note, note>("n1", "keys", "a").call({"1"}, 10s, remove_after_first_commit);
    for (const char* text : {"2", "s"}) begin("a", text);
  });
  EXPECT_EQ(responses_, (texts{"012", "012s"}));
  EXPECT_EQ(heard_, texts{"s"});
}

TEST_P(commits_of_keys, a_request_that_has_released_its_key_does_not_keep_it_in_the_memory) {
  max_keys_ = 1;
  start_keys([](const note& request, call_context& context) -> task<success> {
    if (request.text == "1") co_return success{};
    this_key(context).release();
    co_await context.sleep(5s);
    co_return success{};
  });
  ASSERT_EQ(ask("keys", "a", "1"), "1");
  begin("a", "release");
  wait(1s);
  EXPECT_EQ(ask("keys", "b", "1"), "1");
  wait(5s);
  EXPECT_EQ(responses_, texts{"1"});
}

/// It sends as many notes as a number says, with a timer so that they may fill its backlog. A text only reads.
struct read_sender {
  using count = google::protobuf::Int32Value;
  using text = google::protobuf::StringValue;
  using requests = one_of<count, text>;

  void operator()(const count& sends, call_context& context) {
    count later;
    later.set_value(-sends.value());
    if (sends.value() > 0) this_key(context).set_timer("t", 0s, later);
    for (int left = later.value(); left > 0; --left)
      this_key(context).send("diaries", "d", note{"x"});
    ++rounds;
  }
  text operator()(const text& request) const { return request; }
  [[nodiscard]] note save() const { return {std::to_string(rounds)}; }
  void restore(const note& saved) { rounds = std::stoi(saved.text); }

  int rounds = 0;
};

void read_until(const actor_ref<read_sender>& key, const bool& ends) {
  key.call(read_sender::text(), 10s, [key, &ends](const result<read_sender::text>& /*response*/) {
    if (!ends) read_until(key, ends);
  });
}

TEST_P(commits_of_keys, reads_of_a_key_do_not_hold_up_its_backlog) {
  keyed_service<read_sender> senders;
  start(1, [&](group& /*node*/, cluster_handle& members) {
    senders = members.add_keyed<read_sender>(
        "senders",
        {.recovery = key_recovery::store, .max_outbox = 1, .pipelined_commits = GetParam()});
    members.add_keyed<diary>("diaries", {.recovery = key_recovery::store});
  });
  bool ends = false;
  std::size_t arrived = 0;
  world_->at(4s, [&] {
    cluster_->service<note, note>("n1", "diaries", "d")
        .call({}, 1s, [&](const result<note>& response) {
          arrived = response->text.size();
          ends = true;
        });
  });
  uses_of_store("5ms", 5s, [&] {
    read_sender::count sends;
    sends.set_value(200);
    senders.for_key("a").send(sends);
    for (int reader = 0; reader < 4; ++reader) read_until(senders.for_key("a"), ends);
  });
  EXPECT_EQ(arrived, 200U);
}

// The call of "q" finds the service idle, so only its caller's name takes it through the router. Nobody has called "u".
TEST_F(outbox_fixture, a_send_waits_in_the_turn_of_the_caller_that_its_key_had_before_an_overload) {
  std::string served;
  const acting_key::script work = [&](const note& /*send*/,
                                      call_context& context) -> task<success> {
    served += this_key(context).name();
    context.simulated_cost(200ms);
    co_return success{};
  };
  start(1, [&](group& /*node*/, cluster_handle& members) {
    keyed_options options{.recovery = key_recovery::store};
    options.service.workers = 1;
    members.add_keyed<acting_key>(
        "keys", options, [&](const std::string& /*key*/) { return acting_key{{}, &work}; });
    add_scripted_keys(members, 100, [](const note& receivers, const key_context& key) {
      for (const char name : receivers.text) key.send("keys", {name}, note{"x"});
      return error{};
    });
  });
  ASSERT_TRUE((cluster_->service<note, note>("n1", "keys", "q")
                   .with_attributes({.caller = "quiet"})
                   .call({}, 1min)));
  ask("senders", "a", "ABCDEFGHIJKLMNOPQRST");
  wait(2500ms);
  ask("senders", "a", "uq");
  wait(20s);
  ASSERT_EQ(served.size(), 22U) << served;
  EXPECT_LT(served.find('q'), 20U) << served;
  EXPECT_GE(served.find('u'), 20U) << served;
}

TEST_F(outbox_fixture, pipelined_commits_need_the_store) {
  start(1, [](group& /*node*/, cluster_handle& /*members*/) {});
  EXPECT_THROW(cluster_->handle("n1").add_keyed<diary>("keys", {.pipelined_commits = true}),
               std::invalid_argument);
}

}  // namespace
}  // namespace troupe::outbox_tests
