// Drawn programs of actors on four to eight real threads. A seed fixes what each message does, but not how the threads
// interleave, so a failure may need `--gtest_repeat` to show again. `--gtest_random_seed` draws other programs.

#include <troupe/actors.hpp>
#include <troupe/rng.hpp>
#include <troupe/task.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "tests/support/sample_size.hpp"

namespace troupe::test::drawn_threads {
namespace {

using namespace std::chrono_literals;

constexpr duration long_time = 2min;  // Only a run that fails reaches it.
constexpr std::size_t entity_count = 24;
constexpr std::size_t driver_count = 3;
constexpr std::size_t counter_count = 4;
constexpr int actions_of_driver = 120;
constexpr std::uint32_t max_rate = 1'000'000;  // It only makes the router see each message.

/// Any thread may call it.
void require(bool holds, std::string_view violation) { EXPECT_TRUE(holds) << violation; }

/// Counts what is under way. It orders no thread but the one that waits, so that it hides no race from the sanitizer.
class open_count {
 public:
  void add() { count_.fetch_add(1, std::memory_order_relaxed); }
  void remove() {
    if (count_.fetch_sub(1, std::memory_order_release) != 1) return;
    const std::scoped_lock hold(lock_);
    is_zero_.notify_all();
  }
  /// Returns what is left after `long_time`.
  [[nodiscard]] long wait() {
    std::unique_lock hold(lock_);
    is_zero_.wait_for(hold, long_time, [this] { return count_ == 0; });
    return count_;
  }

 private:
  std::atomic<long> count_ = 0;
  std::mutex lock_;
  std::condition_variable is_zero_;
};

struct ledger {
  open_count messages;  // with timers
  open_count watches;
  std::atomic<long> unhandled_sends = 0;
  std::atomic<long> unhandled_signals = 0;
};

enum class purpose : std::uint8_t { send, call, timer, watch };

/// Follows one message. It ends when the runtime has let go of that, and then checks what has become of it.
struct ticket {
  ticket(ledger& its_ledger, purpose its_kind) : totals(its_ledger), kind(its_kind) {
    open().add();
  }
  ~ticket() {
    require(completions <= 1, "a message was handled twice");
    require(responses <= 1, "a call had two responses");
    if (is_owed) {
      require(kind != purpose::call || responses > 0, "a call had no response");
      require(kind != purpose::watch || completions > 0, "a watch gave no termination message");
      require(kind != purpose::send || completions > 0, "an entity has lost a send");
    }
    if (completions == 0 && kind != purpose::call) {
      (kind == purpose::send ? totals.unhandled_sends : totals.unhandled_signals)
          .fetch_add(1, std::memory_order_relaxed);
    }
    open().remove();
  }
  ticket(const ticket&) = delete;
  ticket& operator=(const ticket&) = delete;

  [[nodiscard]] open_count& open() const {
    return kind == purpose::watch ? totals.watches : totals.messages;
  }
  void complete() { completions.fetch_add(1, std::memory_order_relaxed); }
  /// A handler responds with the number of its message.
  void take_response(const result<std::uint64_t>& response, std::uint64_t number) {
    responses.fetch_add(1, std::memory_order_relaxed);
    if (response) {
      require(*response == number, "the response is that of another call");
      require(completions > 0, "a call succeeded without its handler");
    } else {
      require(response.error().code != errc::deadline_exceeded, "a call was stuck");
    }
  }

  ledger& totals;
  const purpose kind;
  bool is_owed = false;  // Nothing excuses a missing response or run of its handler.
  std::atomic<int> completions = 0;
  std::atomic<int> responses = 0;
};

struct participant;

/// A message whose seed decides what its handler does.
struct step {
  std::shared_ptr<ticket> receipt;
  const participant* sender = nullptr;
  std::uint64_t number = 0;  // It rises with each message of the sender.
  std::uint64_t seed = 0;
  int depth = 0;          // of the messages that it may lead to
  bool is_relay = false;  // It is only passed on.
  bool throws = false;
};
/// The same for a handler that awaits calls.
struct errand {
  step content;
};
/// The message of a timer, or a termination message.
struct signal_message {
  std::shared_ptr<ticket> receipt;
};

struct plain;
struct hooked;
struct saved;
using any_actor = std::variant<actor_ref<plain>, actor_ref<hooked>, actor_ref<saved>>;

/// What the test knows of a driver, or of an actor over all its objects. It has no lock, so the sanitizer sees it if two
/// handlers of an actor are not ordered.
struct participant {
  /// Calls go only to entities of a higher rank, so that none wait in a circle. All but entities have 0.
  std::size_t rank = 0;
  std::uint64_t sent = 0;
  std::map<const participant*, std::uint64_t> latest = {};  // by sender
  std::atomic<bool> is_running = false;
};

/// Exists while a handler or a hook runs.
class running_alone {
 public:
  explicit running_alone(participant& own) : own_(own) {
    EXPECT_FALSE(own_.is_running.exchange(true, std::memory_order_relaxed)) << "handlers overlap";
  }
  ~running_alone() { own_.is_running.store(false, std::memory_order_relaxed); }
  running_alone(const running_alone&) = delete;
  running_alone& operator=(const running_alone&) = delete;

 private:
  participant& own_;
};

using child_count = std::shared_ptr<std::atomic<int>>;

/// Who does the next drawn action.
struct author {
  participant& own;
  rng random;
  int depth = 0;                    // of its messages
  call_context* context = nullptr;  // null for a driver
  child_count children = {};        // null unless it may be a parent
};

/// Gets termination messages, and ends only with its node.
struct witness {
  void operator()(const signal_message& message) const { message.receipt->complete(); }
};

struct empty_state {
  // NOLINTBEGIN(readability-identifier-naming): see `protobuf_message`
  [[nodiscard]] static std::string SerializeAsString() { return "state"; }
  static bool ParseFromString(const std::string& /*bytes*/) { return true; }
  static std::string GetTypeName() { return "test.Empty"; }
  // NOLINTEND(readability-identifier-naming)
};

/// Its handler is so quick that a hot loop times only samples. Tickets would make it too slow for that.
struct counter {
  struct numbered {
    std::size_t driver = 0;
    long number = 0;
  };
  struct record {
    std::array<long, driver_count> latest = {};
    long handled = 0;
    long out_of_order = 0;
  };

  void operator()(const numbered& message) const {
    long& latest = own->latest[message.driver];
    own->out_of_order += message.number > latest ? 0 : 1;
    latest = message.number;
    ++own->handled;
  }

  record* own = nullptr;
};

struct saved_counter : counter {
  [[nodiscard]] static empty_state save() { return {}; }
  static void restore(const empty_state& /*state*/) {}
};

using any_counter = std::variant<actor_ref<counter>, actor_ref<saved_counter>>;

/// One node with its actors, and the actions that drivers and handlers draw from. Thread-safe.
class program {
 public:
  program(std::uint64_t seed, bool stops_midway);

  /// Runs the drivers, lets all actors end, stops the node, and checks the counts.
  void run();
  void act(author& source);
  void send(author& source, const any_actor& target, bool is_relay);
  [[nodiscard]] task<success> await_call(author& source);
  [[nodiscard]] const any_actor& any_entity(rng& random) const {
    return entities_[random.below(entity_count)];
  }

 private:
  template <class Worker>
  keyed_service<Worker> add_service(const std::string& name, service_options limits);
  template <class Counter>
  void add_counters();
  [[nodiscard]] step make_step(author& source, purpose kind);
  [[nodiscard]] any_actor any_target(rng& random);
  void drive(std::size_t index);
  void send_burst(author& source);
  void flood_counters(std::size_t driver, rng& random);
  void call(author& source, bool blocks);
  void spawn(author& source);
  void monitor(author& source, const any_actor& target);
  void set_timer(author& source);
  void end_actors();
  [[nodiscard]] long lost_messages() const;
  void check_losses() const;

  const std::uint64_t seed_;
  const bool stops_midway_;
  ledger totals_;
  std::array<participant, driver_count> drivers_;
  std::array<participant, entity_count> of_entities_;
  std::vector<any_actor> entities_;
  std::array<long, driver_count> sent_to_counters_ = {};
  std::array<counter::record, counter_count> of_counters_;
  std::vector<any_counter> counters_;
  std::mutex lock_;  // guards the next two
  std::deque<participant> of_spawned_;
  std::vector<any_actor> spawned_;
  std::array<keyed_service<plain>, 2> plain_;  // The second has a rate limit.
  keyed_service<hooked> hooked_;
  actor_ref<witness> witness_;
  node node_;
};

/// It has no hooks, so its entities take the shortest paths.
struct plain {
  using requests = one_of<step, errand, signal_message>;

  plain(program* its_program, participant* its_record, child_count of_parent = {})
      : whole(*its_program), own(*its_record), siblings(std::move(of_parent)) {
    if (siblings) siblings->fetch_add(1, std::memory_order_relaxed);
  }
  ~plain() {
    EXPECT_EQ(children ? children->load() : 0, 0) << "children outlive their parent";
    if (siblings) siblings->fetch_sub(1, std::memory_order_relaxed);
  }
  plain(const plain&) = delete;
  plain& operator=(const plain&) = delete;

  std::uint64_t operator()(const step& message, call_context& context) const {
    const running_alone running(own);
    author source = begin(message, context);
    if (message.depth > 0 && message.is_relay) {
      whole.send(source, whole.any_entity(source.random), true);
    } else if (message.depth > 0) {
      whole.act(source);
      whole.act(source);
    }
    return finish(message, source);
  }
  task<std::uint64_t> operator()(const errand& message, call_context& context) const {
    const running_alone running(own);
    author source = begin(message.content, context);
    if (source.random.chance(0.5)) {
      std::ignore = co_await whole.await_call(source);
    } else {
      std::ignore = co_await when_all(whole.await_call(source), whole.await_call(source));
    }
    whole.act(source);
    co_return finish(message.content, source);
  }
  void operator()(const signal_message& message) const {
    const running_alone running(own);
    message.receipt->complete();
  }

  [[nodiscard]] author begin(const step& message, call_context& context) const {
    const std::uint64_t previous = std::exchange(own.latest[message.sender], message.number);
    const bool may_be_repeated = message.throws && !children;  // with `save`
    EXPECT_LT(previous, message.number + (may_be_repeated ? 1 : 0)) << "the order of a sender";
    if (message.throws) throw std::runtime_error("drawn");
    return {.own = own,
            .random = rng(message.seed),
            .depth = message.depth - 1,
            .context = &context,
            .children = children};
  }
  static std::uint64_t finish(const step& message, author& source) {
    if (!message.is_relay && source.random.chance(0.05)) this_key(*source.context).erase();
    message.receipt->complete();
    return message.number;
  }

  program& whole;
  participant& own;
  child_count siblings;
  child_count children = std::make_shared<std::atomic<int>>();  // whose objects exist
};

struct hooked : plain {
  using plain::plain;
  using plain::operator();
  static constexpr failure_policy on_failure{.max_restarts = 2, .pause = 50us, .max_pause = 1ms};

  void operator()(const actor_start& /*start*/, call_context& /*context*/) const {
    const running_alone running(own);
  }
  void operator()(const actor_end& /*end*/, call_context& /*context*/) const {
    const running_alone running(own);
  }
};

/// Its object may be replaced while the entity lives, so its children cannot rely on that.
struct saved : plain {
  saved(program* its_program, participant* its_record) : plain(its_program, its_record) {
    children = nullptr;
  }
  using plain::operator();

  [[nodiscard]] static empty_state save() { return {}; }
  static void restore(const empty_state& /*state*/) {}
};

options options_of(std::uint64_t seed) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = static_cast<std::uint32_t>(4 + seed % 5);
  settings.node.drain_time = long_time;
  settings.node.stop_time = 2 * long_time;
  return settings;
}

program::program(std::uint64_t seed, bool stops_midway)
    : seed_(seed), stops_midway_(stops_midway), node_(options_of(seed)) {
  plain_ = {
      add_service<plain>("plain", {}),
      add_service<plain>("routed", {.rate_limit = {.total = max_rate, .total_burst = max_rate}})};
  hooked_ = add_service<hooked>("hooked", {});
  const keyed_service<saved> saving = add_service<saved>("saved", {});
  witness_ = node_.add_spawned<witness>("witness").spawn();
  seed % 2 == 0 ? add_counters<counter>() : add_counters<saved_counter>();
  // Even a relay is slow at the router, so only some programs have entities there.
  const keyed_service<plain>& second = plain_.at(seed % 3 == 0 ? 1 : 0);
  for (std::size_t index = 0; index < entity_count; ++index) {
    const std::string key = std::to_string(index);
    const std::array<any_actor, 4> choices{plain_[0].for_key(key), hooked_.for_key(key),
                                           saving.for_key(key), second.for_key(key)};
    of_entities_.at(index).rank = index + 1;
    entities_.push_back(choices.at(index % choices.size()));
  }
}

template <class Worker>
keyed_service<Worker> program::add_service(const std::string& name, service_options limits) {
  limits.deadline = long_time;
  limits.breaker.enabled = false;  // It would hold sends for seconds.
  return node_.add_keyed<Worker>(name, {.service = limits}, [this](const std::string& key) {
    return Worker(this, &of_entities_.at(std::stoul(key)));
  });
}

template <class Counter>
void program::add_counters() {
  const keyed_service<Counter> counting =
      node_.add_keyed<Counter>("counters", {}, [this](const std::string& key) {
        Counter fresh;
        fresh.own = &of_counters_.at(std::stoul(key));
        return fresh;
      });
  for (std::size_t index = 0; index < counter_count; ++index)
    counters_.emplace_back(counting.for_key(std::to_string(index)));
}

step program::make_step(author& source, purpose kind) {
  return {.receipt = std::make_shared<ticket>(totals_, kind),
          .sender = &source.own,
          .number = ++source.own.sent,
          .seed = source.random(),
          .depth = source.depth,
          .throws = source.random.chance(0.03)};
}

// The latest spawned actors are those that begin and end just now.
any_actor program::any_target(rng& random) {
  const std::size_t age = random.below(8);
  const any_actor& entity = any_entity(random);
  if (random.chance(0.5)) return entity;
  const std::scoped_lock hold(lock_);
  return age < spawned_.size() ? spawned_[spawned_.size() - 1 - age] : entity;
}

void program::send(author& source, const any_actor& target, bool is_relay) {
  step message = make_step(source, purpose::send);
  message.is_relay = is_relay;
  message.throws &= !is_relay;
  // The messages that a stop overtakes begin a new entity.
  message.receipt->is_owed =
      !stops_midway_ && !message.throws && (is_relay || std::ranges::contains(entities_, target));
  const bool awaits = !is_relay && source.depth > 0 && source.random.chance(0.3);
  std::visit(
      [&](const auto& actor) {
        std::ignore =
            awaits ? actor.send(errand{std::move(message)}) : actor.send(std::move(message));
      },
      target);
}

void program::send_burst(author& source) {
  const any_actor& target = any_entity(source.random);
  const bool is_chain = source.random.chance(0.5);
  source.depth = is_chain ? 60 : 0;
  for (int count = is_chain ? 4 : 240; count > 0; --count) send(source, target, true);
}

void program::flood_counters(std::size_t driver, rng& random) {
  const std::size_t width = 1 + random.below(counter_count);
  const auto send_next = [&](const auto& target) {
    target.send(counter::numbered{driver, ++sent_to_counters_[driver]});
    if (random.below(500) == 0) target.stop();
  };
  for (int count = 0; count < 1000; ++count) std::visit(send_next, counters_[random.below(width)]);
}

void program::call(author& source, bool blocks) {
  const step message = make_step(source, purpose::call);
  message.receipt->is_owed = true;
  const auto done = [message](const result<std::uint64_t>& response) {
    message.receipt->take_response(response, message.number);
  };
  std::visit(
      [&](const auto& actor) {
        blocks ? done(actor.call(message, long_time))
               : actor.call(errand{message}, long_time, done);
      },
      any_target(source.random));
}

task<success> program::await_call(author& source) {
  const std::size_t rank = source.own.rank;
  if (rank == entity_count) co_return success{};
  const step message = make_step(source, purpose::call);
  message.receipt->is_owed = rank > 0;  // A spawned actor ends where it waits.
  const bool is_nested = source.depth > 0 && source.random.chance(0.3);
  const auto begin = [&](const auto& actor) -> task<std::uint64_t> {
    return is_nested ? actor.call(errand{message}) : actor.call(message);
  };
  task<std::uint64_t> pending =
      std::visit(begin, entities_[rank + source.random.below(entity_count - rank)]);
  const result<std::uint64_t> response = co_await std::move(pending);
  message.receipt->take_response(response, message.number);
  co_return success{};
}

void program::spawn(author& source) {
  std::unique_lock hold(lock_);
  participant* const record = &of_spawned_.emplace_back();
  hold.unlock();
  const bool is_child = source.children && source.random.chance(0.7);
  const auto spawn_in = [&](const auto& service) -> any_actor {
    return is_child ? service.spawn(*source.context, this, record, source.children)
                    : service.spawn(this, record, child_count());
  };
  const std::size_t choice = source.random.below(3);
  const any_actor actor = choice < plain_.size() ? spawn_in(plain_.at(choice)) : spawn_in(hooked_);
  hold.lock();
  spawned_.push_back(actor);
  hold.unlock();
  send(source, actor, false);
  if (source.random.chance(0.5)) monitor(source, actor);
}

// Any watcher but the witness may end first, and then needs no termination message.
void program::monitor(author& source, const any_actor& target) {
  const auto receipt = std::make_shared<ticket>(totals_, purpose::watch);
  const auto watch = [&](const auto& actor, const auto& watcher) {
    return actor.monitor(watcher,
                         [receipt](const actor_down& /*down*/) { return signal_message{receipt}; });
  };
  if (source.random.chance(0.4)) {
    std::ignore = std::visit(watch, target, any_target(source.random));
    return;
  }
  const error problem =
      std::visit([&](const auto& actor) { return watch(actor, witness_); }, target);
  EXPECT_TRUE(!problem || stops_midway_) << problem.text;
  receipt->is_owed = !stops_midway_;
}

// All classes have the same `requests`. A timer replaces the one of its name.
void program::set_timer(author& source) {
  const std::string name = std::to_string(source.random.below(3));
  timers_of<plain>(*source.context)
      .set_timer(name, source.random.between(duration{0}, duration{500us}),
                 signal_message{std::make_shared<ticket>(totals_, purpose::timer)});
}

void program::act(author& source) {
  const std::size_t choice = source.random.below(100);
  if (choice < 15) return spawn(source);
  if (choice < 30) return source.context != nullptr ? set_timer(source) : call(source, false);
  const any_actor target = any_target(source.random);
  if (choice < 42) return monitor(source, target);
  if (choice < 49) return std::visit([](const auto& actor) { actor.stop(); }, target);
  if (choice >= 53) return send(source, target, false);
  std::visit([](const auto& first, const auto& second) { first.link(second); }, target,
             any_target(source.random));
}

void program::drive(std::size_t index) {
  author source{.own = drivers_.at(index), .random = rng(seed_ * driver_count + index)};
  for (int count = 0; count < actions_of_driver; ++count) {
    if (stops_midway_ && index == 0 && count == actions_of_driver / 2) node_.stop();
    source.depth = source.random.between(1, 5);
    const std::size_t choice = source.random.below(100);
    if (choice < 5) {
      send_burst(source);
    } else if (choice < 8) {
      flood_counters(index, source.random);
    } else if (choice < 23) {
      call(source, true);
    } else {
      act(source);
    }
  }
}

// Without messages nothing begins again, so each watch is due after this.
void program::end_actors() {
  const auto stop = [](const auto& actor) { actor.stop(); };
  for (const any_actor& actor : entities_) std::visit(stop, actor);
  const std::scoped_lock hold(lock_);
  for (const any_actor& actor : spawned_) std::visit(stop, actor);
}

long program::lost_messages() const {
  long sum = 0;
  std::istringstream lines(node_.metrics_text());
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("troupe_lost_messages_total{"))
      sum += std::stol(line.substr(line.rfind(' ')));
  }
  return sum;
}

void program::run() {
  {
    std::array<std::jthread, driver_count> threads;
    for (std::size_t index = 0; index < driver_count; ++index)
      threads.at(index) = std::jthread([this, index] { drive(index); });
  }
  ASSERT_EQ(totals_.messages.wait(), 0) << "messages or timers are stuck";
  end_actors();
  ASSERT_EQ(totals_.watches.wait(), 0) << "watches have outlived their actors";
  node_.stop();
  check_losses();
}

// A send that is rejected, or whose handler does not reach its end, counts as lost. A timer or a termination message may
// count only if the node stops before its actor has ended.
void program::check_losses() const {
  long unhandled = totals_.unhandled_sends;
  for (const long sent : sent_to_counters_) unhandled += sent;
  for (const counter::record& each : of_counters_) {
    require(each.out_of_order == 0, "a counter got the messages of a driver out of order");
    unhandled -= each.handled;
  }
  const long lost = lost_messages();
  EXPECT_GE(lost, unhandled) << "sends have vanished";
  EXPECT_LE(lost, unhandled + (stops_midway_ ? totals_.unhandled_signals.load() : 0))
      << "messages count as lost that were handled or unneeded";
}

void run_programs(bool stops_midway) {
  const auto first = static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed));
  const std::uint64_t end = first + sample_size(2, 10);
  for (std::uint64_t seed = first; seed < end && !testing::Test::HasFailure(); ++seed) {
    program(seed, stops_midway).run();
    EXPECT_FALSE(testing::Test::HasFailure()) << "--gtest_random_seed=" << seed;
  }
}

TEST(drawn_programs_on_threads, keep_order_and_account_for_each_message_call_and_watch) {
  run_programs(false);
}

TEST(drawn_programs_on_threads, keep_order_and_account_for_each_message_if_their_node_stops) {
  run_programs(true);
}

}  // namespace
}  // namespace troupe::test::drawn_threads
