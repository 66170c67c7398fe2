// The keys of a plain node under so many quick messages that their workers become hot, which no simulation shows.

#include <troupe/actors.hpp>
#include <troupe/rng.hpp>
#include <troupe/validate.hpp>

#include <gtest/gtest.h>

#include <latch>
#include <sstream>
#include <thread>

namespace troupe::test::hot {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t sender_count = 4;
constexpr std::size_t key_count = 16;

void hold_thread(duration time) {
  const time_point end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) std::this_thread::yield();
}

struct counted {
  long value = 0;
  // NOLINTBEGIN(readability-identifier-naming): see `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const { return std::to_string(value); }
  bool ParseFromString(const std::string& bytes) { return (value = std::stol(bytes)) >= 0; }
  static std::string GetTypeName() { return "test.Counted"; }
  // NOLINTEND(readability-identifier-naming)
};

/// Each step adds one, and then does what it says.
template <bool Saves>
struct runner {
  struct step {
    long steps_left = 0;  // It sends them to itself.
    std::function<error(long steps_left, call_context&)> action = {};
  };
  struct read {};
  struct read_unsaved {};
  using requests = one_of<step, read, read_unsaved>;

  long count = 0;
  long unsaved = 0;

  result<long> operator()(const step& message, call_context& context) {
    ++count;
    ++unsaved;
    if (message.steps_left > 0)
      this_actor<runner>(context).send(step{message.steps_left - 1, message.action});
    if (error problem = message.action ? message.action(message.steps_left, context) : error())
      return problem;
    return count;
  }
  long operator()(read /*request*/) const { return count; }
  long operator()(read_unsaved /*request*/) const { return unsaved; }
  [[nodiscard]] counted save() const
    requires Saves
  {
    return {count};
  }
  void restore(const counted& saved)
    requires Saves
  {
    count = saved.value;
  }
};

/// What the test knows of one key. It has no lock, so a sanitizer sees it if two messages of the key overlap.
struct record {
  std::array<int, sender_count> next = {};
  int out_of_order = 0;
  long handled = 0;
};

struct member {
  struct numbered {
    std::size_t sender = 0;
    int number = 0;
    std::uint64_t dice = 0;
  };
  struct hop {
    int hops_left = 0;
  };
  struct ask {
    std::size_t key = 0;
  };
  using requests = one_of<numbered, hop, ask>;

  std::size_t index = 0;
  record* own = nullptr;
  std::atomic<long>* sent = nullptr;

  void pass(const actor_ref<member>& target, requests message) const {
    if (!target.send(message)) sent->fetch_add(1, std::memory_order_relaxed);
  }
  void operator()(const numbered& message, call_context& context) const {
    ++own->handled;
    own->out_of_order += message.number == own->next.at(message.sender)++ ? 0 : 1;
    if (message.dice % 3 == 0) pass(this_actor<member>(context), hop{20});
    if (message.dice % 5 == 0 && index > 0) pass(this_actor<member>(context), ask{index / 2});
    if (message.dice % 7 == 0) this_key(context).erase();
    if (message.dice % 211 == 0) hold_thread(3ms);
    if (message.dice % 101 == 0) throw std::runtime_error("broken");
  }
  void operator()(const hop& message, call_context& context) const {
    ++own->handled;
    if (message.hops_left == 0) return;
    pass(this_service<member>(context).for_key(std::to_string((index + 5) % key_count)),
         hop{message.hops_left - 1});
  }
  task<success> operator()(const ask& message, call_context& context) const {
    ++own->handled;
    const actor_ref<member> other =
        this_service<member>(context).for_key(std::to_string(message.key));
    if (co_await other.call(hop{})) sent->fetch_add(1, std::memory_order_relaxed);
    co_return success{};
  }
};

long count_in(const result<long>& response) {
  EXPECT_TRUE(response) << response.error().text;
  return response ? *response : -1;
}

class hot_keys : public testing::Test {
 protected:
  static constexpr long steps = 20'000;

  static options with_four_threads() {
    options settings;
    settings.log.level = "off";
    settings.node.scheduler_threads = 4;
    settings.node.drain_time = 5min;
    return settings;
  }
  /// The sum of the series of a metric whose lines contain `label`.
  double metric(const std::string& name, const std::string& label = {}) {
    double sum = 0;
    std::istringstream lines(node_.metrics_text());
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with(name + "{") && line.find(label) != std::string::npos)
        sum += std::stod(line.substr(line.rfind(' ')));
    }
    return sum;
  }
  /// Lets one key take `steps` steps, and returns its count afterwards.
  template <bool Saves>
  long run(const std::function<error(long, call_context&)>& action, service_options options = {}) {
    using worker = runner<Saves>;
    options.breaker.enabled = false;
    const auto key = node_.add_keyed<worker>("keys", {.service = options}).for_key("a");
    for (long left = steps - 1; left >= 0; --left) {
      const auto act = [this, &action, left](long /*own_steps*/, call_context& context) {
        if (left == 0) has_ended_.count_down();
        return action(left, context);
      };
      EXPECT_FALSE(key.send_when_ready(typename worker::step{0, act}, 1min));
    }
    has_ended_.wait();
    return count_in(key.call(typename worker::read{}, 1min));
  }

  std::latch has_ended_{1};
  node node_{with_four_threads()};
};

error fail_each_1000th(long left, call_context& /*context*/) {
  return left % 1000 == 1 ? error{errc::bad_input, "refused"} : error();
}

TEST_F(hot_keys, handle_each_drawn_message_of_four_threads_once_alone_and_in_order) {
  const int seed = testing::UnitTest::GetInstance()->random_seed();
  SCOPED_TRACE("--gtest_random_seed=" + std::to_string(seed));
  std::array<record, key_count> records;
  std::atomic<long> sent = 0;
  const auto members = node_.add_keyed<member>("members", {}, [&](const std::string& key) {
    return member{std::stoul(key), &records.at(std::stoul(key)), &sent};
  });
  const auto send_all = [&](std::size_t sender) {
    rng random(static_cast<std::uint64_t>(seed) * sender_count + sender);
    std::array<int, key_count> numbers{};
    for (int count = 0; count < 3000; ++count) {
      const std::size_t key = random.below(key_count);
      const member::numbered message{sender, numbers.at(key), random.below(1'000'000)};
      const actor_ref<member> target = members.for_key(std::to_string(key));
      const bool has_run = random.below(100) == 0 ? [&] {
        const auto response = target.call(message, 5min);
        return response || response.error().may_have_run;
      }()
                                                  : !target.send(message);
      numbers.at(key) += has_run ? 1 : 0;
      sent += has_run ? 1 : 0;
    }
  };
  {
    const std::array senders{std::jthread(send_all, 0U), std::jthread(send_all, 1U),
                             std::jthread(send_all, 2U), std::jthread(send_all, 3U)};
  }
  node_.stop();
  long handled = 0;
  for (const record& each : records) {
    EXPECT_EQ(each.out_of_order, 0);
    handled += each.handled;
  }
  EXPECT_GT(handled, 3000 * static_cast<long>(sender_count));
  EXPECT_EQ(handled, sent);
}

TEST_F(hot_keys, are_counted_exactly_and_time_a_slow_handler_among_quick_ones) {
  const auto pause_once = [](long left, call_context&) {
    if (left == 100) hold_thread(300ms);
    return error();
  };
  EXPECT_EQ(run<false>(pause_once), steps);
  node_.stop();
  EXPECT_EQ(metric("troupe_service_requests_total"), steps + 1);
  EXPECT_EQ(metric("troupe_service_seconds_count"), steps + 1);
  EXPECT_GE(metric("troupe_service_seconds_sum"), 0.3);
}

TEST_F(hot_keys, count_each_message_that_misses_an_objective) {
  const auto pause_at_times = [](long left, call_context&) {
    if (left % 1000 == 1) hold_thread(300us);
    return error();
  };
  EXPECT_EQ(run<false>(pause_at_times, {.objective = {.latency = 200us}}), steps);
  node_.stop();
  EXPECT_GE(metric("troupe_service_requests_total", "late"), steps / 1000);
}

TEST_F(hot_keys, stay_behind_their_validator) {
  using worker = runner<false>;
  const auto steps_of = [](const worker::requests& request) {
    const auto* const message = std::get_if<worker::step>(&request.value);
    return message != nullptr ? message->steps_left : steps;
  };
  const auto validator = validate::rules<worker::requests>()
                             .request(steps_of, validate::number_bounds("steps", 10, steps))
                             .rejecting();
  const auto key =
      node_.add_keyed<worker>("keys", {.service = {.interceptors = {validator}}}).for_key("a");
  std::atomic<long> lowest = steps;
  key.send(worker::step{steps, [&](long left, call_context&) {
                          lowest = left;
                          return error();
                        }});
  node_.stop();
  EXPECT_EQ(lowest, 10);
  EXPECT_EQ(metric("troupe_lost_messages_total"), 1);
}

TEST_F(hot_keys, keep_the_changes_of_failed_sends_without_save) {
  EXPECT_EQ(run<false>(fail_each_1000th), steps);
  node_.stop();
  EXPECT_EQ(metric("troupe_lost_messages_total"), steps / 1000);
}

TEST_F(hot_keys, undo_failed_sends_with_save) {
  EXPECT_EQ(run<true>(fail_each_1000th), steps - steps / 1000);
  node_.stop();
  EXPECT_EQ(metric("troupe_lost_messages_total"), steps / 1000);
}

TEST_F(hot_keys, undo_failed_and_late_calls_with_save) {
  using worker = runner<true>;
  service_options options;
  options.breaker.enabled = false;
  const auto key = node_.add_keyed<worker>("keys", {.service = options}).for_key("a");
  const auto hold = [](long, call_context&) { return hold_thread(300ms), error(); };
  const auto refuse = [](long, call_context&) { return error{errc::bad_input, "refused"}; };
  const auto call_all = [&](const int& /*start*/) -> task<long> {
    for (long count = 1; count <= steps; ++count) {
      EXPECT_EQ(count_in(co_await key.call(worker::step{})), count);
      if (count % 1000 != 0) continue;
      EXPECT_EQ((co_await key.call(worker::step{0, refuse})).error().code, errc::bad_input);
    }
    EXPECT_EQ(count_in(co_await key.call(worker::read_unsaved{})), steps + (steps / 1000));
    const result<long> late = co_await key.call(worker::step{0, hold}).within(100ms);
    EXPECT_EQ(late.error().code, errc::deadline_exceeded);
    co_return co_await key.call(worker::read{});
  };
  const auto callers = node_.add_keyed<std::remove_const_t<decltype(call_all)>>(
      "callers", {}, [&](const std::string&) { return call_all; });
  EXPECT_EQ(count_in(callers.for_key("a").call(0, 1min)), steps);
}

TEST_F(hot_keys, start_empty_after_an_erase_with_save) {
  const auto erase_once = [](long left, call_context& context) {
    if (left == 777) this_key(context).erase();
    return error();
  };
  EXPECT_EQ(run<true>(erase_once), 777);
}

TEST_F(hot_keys, go_on_beside_a_handler_that_has_released_its_key_with_save) {
  const auto release_once = [this](long left, call_context& context) {
    if (left != 777) return error();
    this_key(context).release();
    has_ended_.wait();
    return error();
  };
  EXPECT_EQ(run<true>(release_once), steps - 1);
}

TEST_F(hot_keys, leave_a_held_worker_for_another) {
  using worker = runner<false>;
  const auto keys = node_.add_keyed<worker>("keys");
  const auto end = [this](long, call_context&) {
    has_ended_.count_down();
    return error();
  };
  const auto hold = [&](long left, call_context&) {
    if (left > 0) return error();
    keys.for_key("near").send(worker::step{0, end});
    has_ended_.wait();
    return error();
  };
  keys.for_key("held").send(worker::step{steps, hold});
  has_ended_.wait();
  EXPECT_EQ(count_in(keys.for_key("near").call(worker::read{}, 1min)), 1);
  node_.stop();
}

TEST_F(hot_keys, answer_calls_beside_a_key_that_never_stops_sending) {
  using worker = runner<false>;
  const auto keys = node_.add_keyed<worker>("keys");
  for (int key = 0; key < 8; ++key)
    keys.for_key(std::to_string(key)).send(worker::step{std::numeric_limits<long>::max()});
  for (long count = 1; count <= 50; ++count) {
    EXPECT_EQ(count_in(keys.for_key("other").call(worker::step{}, 1min)), count);
    EXPECT_TRUE(keys.for_key("0").call(worker::read{}, 1min));
  }
  node_.remove("keys");
}

TEST_F(hot_keys, handle_or_count_each_send_of_a_burst_when_their_service_is_removed) {
  using worker = runner<false>;
  const auto keys = node_.add_keyed<worker>("keys");
  std::atomic<long> handled = 0;
  const worker::step step{0, [&](long, call_context&) {
                            if (++handled == steps / 4) has_ended_.count_down();
                            return error();
                          }};
  {
    const std::jthread sender([&] {
      for (long key = 0; key < steps; ++key) keys.for_key(std::to_string(key)).send(step);
    });
    has_ended_.wait();
    node_.remove("keys");
  }
  const long before = handled;
  node_.stop();
  EXPECT_EQ(handled, before);
  EXPECT_GE(static_cast<double>(handled) + metric("troupe_lost_messages_total"), steps);
}

TEST(a_handle_of_a_key, outlives_its_node) {
  using worker = runner<true>;
  keyed_service<worker> keys;
  actor_ref<worker> key;
  {
    node running;
    keys = running.add_keyed<worker>("keys");
    key = keys.for_key("a");
    key.send(worker::step{5000});
  }
  EXPECT_EQ(key.send(worker::step{}).code, errc::stopping);
  EXPECT_EQ(keys.new_key().call(worker::read{}, 1s).error().code, errc::stopping);
}

}  // namespace
}  // namespace troupe::test::hot
