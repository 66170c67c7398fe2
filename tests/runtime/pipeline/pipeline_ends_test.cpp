// What a pipeline promises to its source and its sinks.

#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include "runtime/pipeline/pipeline_state.hpp"
#include "tests/support/without_general_rules.hpp"

namespace troupe::pipeline_ends_tests {
namespace {

using namespace std::chrono_literals;
using lines = std::vector<std::string>;

/// Notes what happens to its sinks and dead letters, with the milliseconds since `start` or the first note.
struct journal {
  lines entries = {};
  std::function<time_point()> now = {};
  std::optional<time_point> start = {};
  std::function<void(std::function<void(error)>)> post = {};
  std::optional<write_receipt> kept_receipt = {};
  int starts = 0;
  int flushes = 0;

  void note(const std::string& text) {
    if (!start) start = now();
    entries.push_back(text + " at " + std::to_string((now() - *start) / 1ms));
  }
};

/// Throws on 1, keeps the receipt of 2, and has all other items.
class moody_sink final : public pipeline_sink<int> {
 public:
  moody_sink(journal& notes, const pipeline_context& context) : notes_(notes) {
    notes_.now = context.now;
    notes_.post = context.post;
    ++notes_.starts;
  }
  void write(const int& value, const item_info& /*info*/, write_receipt done) override {
    notes_.note("write " + std::to_string(value));
    if (value == 1) throw std::range_error("one");
    if (value != 2) return done();
    notes_.kept_receipt = std::move(done);
  }
  void flush() override { ++notes_.flushes; }
  void begin_drain() override { notes_.entries.emplace_back("drain"); }
  void close() override { notes_.entries.emplace_back("close"); }

 private:
  journal& notes_;
};

class a_pipeline : public testing::Test {
 protected:
  pipeline start(const pipeline_stages<int>& stages = {}) {
    const auto note = [this](const failed_item<int>& item) {
      notes.note("dead " + std::to_string(*item.value) + " " +
                 std::string(to_string(item.reason.code)));
    };
    return add_pipeline(host, "line", inlet.source(), stages, sink,
                        {.ordered = true, .sink_retries = {.attempts = 2}},
                        sink_function<failed_item<int>>(note));
  }
  void offer(int value, item_info info = {.key = "key"}) {
    EXPECT_FALSE(inlet.offer(value, std::move(info)));
  }
  void expect_after(duration time, const lines& expected) {
    const simulation_report report = world.run(time);
    EXPECT_TRUE(report.passed()) << report;
    EXPECT_EQ(notes.entries, expected);
  }

  journal notes;
  simulation world{without_general_rules()};
  group& host = world.node("shop");
  pipeline_inlet<int> inlet{10};
  sink_of<int> sink{
      [this](pipeline_context& context) { return std::make_unique<moody_sink>(notes, context); }};
};

TEST_F(a_pipeline, makes_a_dead_letter_of_an_item_on_which_its_sink_always_throws) {
  offer(1);
  offer(3);
  start();
  expect_after(1s, {"write 1 at 0", "write 1 at 10", "dead 1 crashed at 10", "write 3 at 10",
                    "drain", "close"});
  EXPECT_EQ(notes.starts, 1);
}

TEST_F(a_pipeline, fails_a_write_whose_receipt_has_not_come_by_the_write_deadline) {
  offer(2);
  offer(3);
  start();
  expect_after(61s, {"write 2 at 0", "write 2 at 30010", "dead 2 deadline_exceeded at 60010",
                     "write 3 at 60010", "drain", "close"});
}

TEST_F(a_pipeline, waits_for_a_sink_without_a_write_deadline) {
  sink.write_deadline = 0s;
  offer(2);
  start();
  world.at(60500ms, [&] { notes.kept_receipt.value()(); });
  expect_after(61s, {"write 2 at 0", "drain", "close"});
}

struct silent_stage {
  std::vector<reply<int>> open = {};
  void operator()(const int& value, call_context& /*context*/, reply<int> respond) {
    if (value == 4) return respond(error{errc::overloaded, "", 1s});
    if (value == 5) return respond(value);
    open.push_back(std::move(respond));
  }
};

TEST_F(a_pipeline, ends_the_calls_and_the_pauses_of_an_item_at_its_deadline) {
  start(stage("silent", host.add<silent_stage>("silent")));
  world.at(100ms, [&] {
    notes.start = notes.now();
    offer(3, {.deadline = *notes.start + 50ms});
    offer(4, {.deadline = *notes.start + 70ms});
    offer(5, {.deadline = *notes.start});
  });
  expect_after(1s, {"dead 5 deadline_exceeded at 0", "dead 3 deadline_exceeded at 50",
                    "dead 4 deadline_exceeded at 70", "drain", "close"});
}

TEST_F(a_pipeline, drops_the_open_the_waiting_and_the_pausing_items_that_are_cancelled) {
  std::stop_source client;
  for (const int value : {3, 5}) offer(value, {.key = "key", .cancel = client.get_token()});
  offer(4, {.cancel = client.get_token()});
  offer(5);
  const pipeline running = start(stage("silent", host.add<silent_stage>("silent")));
  world.at(100ms, [&] {
    notes.start = notes.now();
    client.request_stop();
  });
  world.at(350ms, [&] { EXPECT_EQ(running.status().dropped, 3U); });
  expect_after(500ms, {"write 5 at 0", "drain", "close"});
  EXPECT_EQ(running.status().acknowledged, 4U);
}

TEST_F(a_pipeline, calls_each_posted_function_once_and_says_if_its_worker_has_ended) {
  start();
  const auto post = [&](const std::string& name) {
    notes.post([this, name](const error& ended) {
      notes.entries.push_back(name + (ended ? " ended" : " ran"));
      if (name == "crash") throw std::range_error(name);
    });
  };
  world.at(100ms, [&] {
    for (const char* name : {"first", "crash", "behind"}) post(name);
  });
  world.at(500ms, [&] { post("anew"); });
  expect_after(1s, {"first ran", "crash ran", "behind ended", "anew ran", "drain", "close"});
  post("late");
  EXPECT_EQ(notes.entries.back(), "late ended");
}

TEST_F(a_pipeline, flushes_an_idle_sink_in_each_flush_period) {
  sink.flush_period = 1s;
  start();
  world.at(1500ms, [&] { notes.flushes = 0; });
  world.at(4500ms, [&] { EXPECT_EQ(notes.flushes, 3); });
  expect_after(5s, {"drain", "close"});
}

TEST_F(a_pipeline, is_awaited_at_the_end_of_a_simulation_as_an_open_request_is) {
  sink.write_deadline = 1s;
  offer(2);
  start();
  expect_after(100ms, {"write 2 at 0", "write 2 at 1010", "dead 2 deadline_exceeded at 2010",
                       "drain", "close"});
}

/// Gives one item in each read: 2, and then always 3.
struct single_source final : pipeline_source<int> {
  explicit single_source(std::function<void()> wait) : before_item(std::move(wait)) {}
  void read(source_output<int>& output) override {
    before_item();
    if (output.credit() > 0) output.push(std::exchange(next, 3));
  }
  std::function<void()> before_item;
  int next = 2;
};

TEST_F(a_pipeline, has_no_effect_any_more_from_a_worker_that_was_replaced_while_it_blocked) {
  std::shared_ptr<detail::running_pipeline> running;
  const auto replace = [&] { dynamic_cast<pipelines::pipeline_state&>(*running).take_over(); };
  running = detail::start_pipeline(
      host,
      {.name = "line",
       .options = {.max_items = 1},
       .blocks = true,
       .make_source = [&](pipeline_context&) { return std::make_unique<single_source>(replace); },
       .stages = {},
       .sink = {sink.make},
       .dead_letters = {},
       .to_failed_item = {}});
  expect_after(1s, {});
  EXPECT_EQ(running->status().read, 0U);
}

TEST(the_wait_of_a_source, makes_no_stage_the_bottleneck) {
  journal notes;
  published<int> reads;
  const auto after = [](duration time) { return std::chrono::steady_clock::now() + time; };
  const auto wait = [&] {
    reads.wait_until(after(30ms), [](int) { return false; });
    reads.update([](int& count) { ++count; });
  };
  options settings;
  settings.log.level = "off";
  node host(settings);
  const source_of<int> source{
      [&](pipeline_context&) { return std::make_unique<single_source>(wait); }, true};
  const sink_of<int> sink{
      [&](pipeline_context& context) { return std::make_unique<moody_sink>(notes, context); }};
  const pipeline running = add_pipeline(host, "line", source, pipeline_stages<int>(), sink);
  EXPECT_TRUE(reads.wait_until(after(20s), [&](int) {
    const pipeline_status status = running.status();
    return status.read > 1 && status.bottleneck.empty();
  }));
  notes.kept_receipt.value()();
}

/// It closes after the services of its node.
class last_words final : public node_module {
 public:
  explicit last_words(const module_context& /*node*/) {}
  void save(bool /*was_ready*/) override { speak(); }
  std::function<void()> speak;
};

TEST(an_inlet, says_stopping_once_the_stop_of_its_node_no_longer_waits_for_it) {
  simulation world{without_general_rules()};
  const pipeline_inlet<int> inlet(1);
  add_pipeline(world.node("shop", {define_module<last_words>("last_words")}), "idle",
               inlet.source(), pipeline_stages<int>(), sink_function<int>([](int) {}));
  errc code = errc::none;
  world.find_module<last_words>("shop").speak = [&] { code = inlet.offer(1).code; };
  EXPECT_TRUE(world.run(1s).passed());
  EXPECT_EQ(code, errc::stopping);
}

TEST_F(a_pipeline, drains_its_inlet_also_if_the_node_stops_between_two_workers) {
  start();
  world.at(100ms, [&] { notes.post([](const error&) { throw std::range_error("crash"); }); });
  world.at(103ms, [&] { offer(3); });
  world.inject("node_crash", "how: stop, from: 106ms, down: 100ms");
  world.at(150ms, [&] { EXPECT_EQ(notes.entries, (lines{"drain", "write 3 at 0", "close"})); });
  EXPECT_TRUE(world.run(1s).passed());
}

}  // namespace
}  // namespace troupe::pipeline_ends_tests
