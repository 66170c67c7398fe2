#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

/// The keys of "senders" have the name of the service that they send each letter of a request to.
class the_outbox_of_a_key : public outbox_fixture {
 protected:
  void start_senders(std::size_t nodes, const simulation_options& options = {}) {
    start(
        nodes,
        [this](group& node, cluster_handle& members) {
          members.add_keyed<diary>("diaries", {.recovery = key_recovery::store});
          node.add_function("printer", [this](const note& page) { return print(page); });
          add_scripted_keys(members, 4, std::bind_front(&the_outbox_of_a_key::send_letters, this));
        },
        options);
  }

  error send_letters(const note& request, const key_context& key) {
    ++runs_;
    const std::string receiver = key.name() == "printer" ? "" : "k";
    for (const char letter : request.text) {
      switch (letter) {
        case '!': return {errc::bad_input, "no"};
        case '^': throw std::runtime_error("a bug");
        case '#': key.erase(); break;
        case '-': key.cancel_sends(key.name(), receiver); break;
        case '+': key.send("diaries", "other", note{"+"}); break;
        case '@': key.send("senders", key.name() == "ping" ? "pong" : "ping", note{"@"}); break;
        default: key.send(key.name(), receiver, note{{letter}});
      }
    }
    return {};
  }

  result<success> print(const note& page) {
    ++attempts_;
    if (is_jammed_) return error{errc::unavailable, "jammed"};
    if (page.text == "?") return error{errc::bad_input, "no letter"};
    printed_ += page.text;
    return success{};
  }

  std::string printed_;
  int runs_ = 0;
  int attempts_ = 0;
  bool is_jammed_ = false;
};

TEST_F(the_outbox_of_a_key, sends_only_for_requests_that_succeed) {
  start_senders(1);
  EXPECT_EQ(ask("senders", "diaries", "a!"), "bad_input");
  EXPECT_NE(ask("senders", "diaries", "b^"), "ok");
  EXPECT_EQ(ask("senders", "diaries", "cd"), "ok");
  wait(1s);
  EXPECT_EQ(ask("diaries", "k"), "cd");
}

TEST_F(the_outbox_of_a_key, outlasts_erase_and_its_next_sends_are_not_taken_for_old_ones) {
  start_senders(3);
  for (const char* text : {"ab#", "#a", "a"}) {
    EXPECT_EQ(ask("senders", "diaries", text), "ok");
    wait(2s);
  }
  EXPECT_EQ(ask("diaries", "k"), "abaa");
}

TEST_F(the_outbox_of_a_key, is_found_after_erase_and_a_crash_without_any_call) {
  start_senders(1);
  is_jammed_ = true;
  EXPECT_EQ(ask("senders", "printer", "ab"), "ok");
  EXPECT_EQ(ask("senders", "printer", "c#"), "ok");
  world_->inject("node_crash", "from: 1s, down: 1s");
  world_->at(1500ms, [this] { is_jammed_ = false; });
  play(45s, [this] { EXPECT_EQ(printed_, "abc"); });
}

TEST_F(the_outbox_of_a_key, goes_on_after_a_request_that_a_stateless_receiver_rejects) {
  start_senders(1);
  EXPECT_EQ(ask("senders", "printer", "a?b"), "ok");
  wait(5s);
  EXPECT_EQ(printed_, "ab");
  EXPECT_EQ(attempts_, 3);
}

TEST_F(the_outbox_of_a_key, rejects_sends_while_it_is_full_and_serves_other_receivers_until_then) {
  start_senders(1);
  EXPECT_EQ(ask("senders", "late", "abc+"), "ok");
  wait(2s);
  EXPECT_EQ(ask("diaries", "other"), "+");
  EXPECT_EQ(ask("senders", "late", "de"), "overloaded");
  EXPECT_EQ(ask("senders", "late", "f"), "ok");
  EXPECT_EQ(ask("senders", "late", "g"), "overloaded");
  EXPECT_EQ(ask("senders", "late"), "ok");
  EXPECT_EQ(ask("senders", "late", "-hi"), "ok");
  cluster_->handle("n1").add_keyed<diary>("late", {.recovery = key_recovery::store});
  wait(20s);
  EXPECT_EQ(ask("late", "k"), "hi");
}

TEST_F(the_outbox_of_a_key, waits_an_hour_for_its_receiver_with_few_attempts) {
  simulation_options options;
  options.settings.cluster.heartbeat_interval = 2s;
  start_senders(1, options);
  is_jammed_ = true;
  EXPECT_EQ(ask("senders", "printer", "abc"), "ok");
  wait(1h);
  EXPECT_LT(attempts_, 1000);
  is_jammed_ = false;
  wait(2min);
  EXPECT_EQ(printed_, "abc");
}

TEST_F(the_outbox_of_a_key, ends_a_cycle_after_64_sends) {
  start_senders(1);
  EXPECT_EQ(ask("senders", "ping", "@"), "ok");
  wait(30s);
  EXPECT_EQ(runs_, 1 + 64);
}

TEST_F(the_outbox_of_a_key, keeps_the_order_while_all_nodes_crash_in_turn) {
  start_senders(3);
  world_->inject("node_crash", "name: first, target: 'n1/*', from: 2s, down: 1s");
  world_->inject("node_crash", "name: second, target: 'n2/*', from: 8s, down: 1s");
  world_->inject("node_crash", "name: third, target: 'n3/*', from: 14s, down: 1s");
  world_->inject("store_stall", "delay: 100ms, lasts: 20s");
  std::string confirmed;
  for (char letter = 'A'; letter < 'Z'; ++letter) {
    world_->at((letter - 'A') * 800ms, [&, letter] {
      const std::string pair{letter, static_cast<char>(letter - 'A' + 'a')};
      cluster_->service<note, note>("n1", "senders", "diaries")
          .call({pair}, 700ms, [&, letter](const auto& response) {
            if (response) confirmed += letter;
          });
    });
  }
  play(60s, [&] {
    const std::string received = ask("diaries", "k");
    std::string expected;
    for (char letter = 'A'; letter < 'Z'; ++letter) {
      if ((confirmed + received).find(letter) != std::string::npos)
        expected += {letter, static_cast<char>(letter - 'A' + 'a')};
    }
    EXPECT_EQ(received, expected);
    EXPECT_GT(confirmed.size(), 3U);
  });
}

}  // namespace
}  // namespace troupe::outbox_tests
