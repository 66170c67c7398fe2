#include <troupe/support/trace_state.hpp>

#include <gtest/gtest.h>

#include <cmath>
#include <set>
#include <thread>

#include "actors/modules/tracing/export_queue.hpp"
#include "actors/modules/tracing/tail_sampler.hpp"
#include "actors/modules/tracing/trace_store.hpp"
#include "actors/modules/tracing/waiting_brief_calls.hpp"
#include "runtime/telemetry/tracer.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"

// The bounds of counts are four standard deviations.

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

double requests_behind(const std::vector<span>& kept) {
  double sum = 0;
  for (const span& each : kept) sum += 1 / double{each.trace.position.probability};
  return sum;
}

bool is_sampled_by(const sampling_rules& rules, const trace_id& trace) {
  head_sampler sampler;
  sampler.configure(rules);
  return sampler.decide(trace, {}, {}).is_sampled;
}

TEST(head_sampling, keeps_the_stated_ratio_by_the_id_alone) {
  for (const sampling_rules& rules : {sampling_rules{sampler_kind::none, 0},
                                      {sampler_kind::all, 1},
                                      {sampler_kind::random, 0.01},
                                      {sampler_kind::random, 0.5}}) {
    head_sampler sampler;
    sampler.configure(rules);
    double kept = 0;
    for (std::uint64_t trace = 1; trace <= 100'000; ++trace)
      kept += sampler.decide(numbered_trace(trace), {}, {}).is_sampled ? 1 : 0;
    EXPECT_NEAR(kept, 1e5 * rules.ratio, 4 * std::sqrt(1e5 * rules.ratio * (1 - rules.ratio)));
  }
}

TEST(head_sampling, follows_the_parent_unless_told_otherwise) {
  const trace_id sampled{1, 2, {.is_decided = true, .is_sampled = true}};
  EXPECT_TRUE(is_sampled_by({sampler_kind::random, 0}, sampled));
  EXPECT_FALSE(is_sampled_by({sampler_kind::random, 1}, {1, 2, {.is_decided = true}}));
  EXPECT_FALSE(
      is_sampled_by({.kind = sampler_kind::random, .ratio = 0, .follows_parent = false}, sampled));
}

TEST(head_sampling, adaptive_holds_its_rate_when_the_load_changes_and_keeps_rare_operations) {
  head_sampler sampler;
  sampler.configure({.kind = sampler_kind::adaptive, .rate = 20});
  const operation common{};
  const operation rare{};
  time_point now(1h);
  std::uint64_t number = 0;
  for (const int rate : {200, 4000, 1000}) {
    std::vector<span> kept;
    for (int count = 0; count < 100 * rate; ++count) {
      const bool is_rare = count % rate == 0;
      trace_id trace = numbered_trace(++number);
      trace.position = sampler.decide(trace, is_rare ? rare : common, now += duration(1s) / rate);
      ASSERT_TRUE(trace.position.is_sampled || !is_rare);
      if (trace.position.is_sampled) kept.push_back({.trace = trace});
    }
    EXPECT_NEAR(static_cast<double>(kept.size()), 2000, 4 * std::sqrt(2000)) << rate;
    EXPECT_NEAR(requests_behind(kept) / (100 * rate), 1, 4 / std::sqrt(2000)) << rate;
  }
}

struct tail_sampling : testing::Test, span_maker {
  tail_sampling() { sampler.configure({.max_bytes = 1U << 20U}); }

  tail_sampler::verdicts decide(const std::vector<kept_trace>& from_members = {}) {
    for (span& each : spans) {
      each.trace.position.awaits_end = true;
      each.trace.position.probability = 0;
    }
    return sampler.add(spans, from_members, now += 100ms);
  }
  std::vector<span> fail_for_ten_seconds(int rate) {
    std::vector<span> kept;
    for (int count = 1; count <= 10 * rate; ++count) {
      add(static_cast<std::uint64_t>(count), {{.code = errc::internal}});
      if (count % (rate / 10) == 0) std::ranges::copy(decide().kept, std::back_inserter(kept));
    }
    return kept;
  }

  tail_sampler sampler;
  duration now = 1h;
};

TEST_F(tail_sampling, keeps_every_failed_trace_up_to_its_limit) {
  EXPECT_EQ(fail_for_ten_seconds(200).size(), 2000U);
}

TEST_F(tail_sampling, above_its_limit_it_counts_what_it_drops_and_weights_stay_true) {
  const std::vector<span> kept = fail_for_ten_seconds(2000);
  EXPECT_LT(kept.size(), 2600U);  // In the first second it does not know the rate yet.
  EXPECT_EQ(kept.size() + sampler.dropped().traces_over_rate, 20'000U);
  EXPECT_NEAR(requests_behind(kept), 20'000, 4 * std::sqrt(20'000 * 9));
}

TEST_F(tail_sampling, early_spans_are_kept_if_their_trace_ends_badly_or_slowly) {
  for (std::uint64_t trace = 1; trace <= 3; ++trace) add(trace, {{2, 1}});
  EXPECT_TRUE(decide().kept.empty());
  add(1, {{.end_ms = 1000}});
  EXPECT_TRUE(decide().kept.empty());
  add(2, {{.end_ms = 1001}});
  add(3, {{.code = errc::crashed}});
  EXPECT_EQ(decide().kept.size(), 4U);
}

TEST_F(tail_sampling, brief_calls_wait_for_the_verdict_within_their_time_and_memory) {
  const auto call_of = [](std::uint64_t trace, duration time) {
    return brief_call{.trace = numbered_trace(trace), .time = time};
  };
  waiting_brief_calls waiting;
  EXPECT_TRUE(waiting.add({call_of(1, 1s)}, sampler).empty());
  EXPECT_TRUE(waiting.add({call_of(1, 2s), call_of(2, 2s)}, sampler).empty());
  waiting.expire(2s, 1U << 20U);
  add(1, {{.code = errc::crashed}});
  EXPECT_EQ(decide().kept.size(), 1U);
  EXPECT_EQ(waiting.add({call_of(1, 3s)}, sampler).size(), 2U);
  EXPECT_EQ(waiting.spans_without_room(), 0U);
  waiting.expire(2s, 0);
  EXPECT_EQ(waiting.spans_without_room(), 2U);
  EXPECT_EQ(waiting.bytes(), 0U);
}

TEST_F(tail_sampling, slow_is_also_what_is_unusual_for_the_operation) {
  for (std::uint64_t trace = 1; trace <= 100; ++trace)
    add(trace, {{.end_ms = trace == 100 ? 30 : 10}});
  EXPECT_EQ(decide().kept.at(0).elapsed(), 30ms);
}

TEST_F(tail_sampling, a_good_request_of_a_foreign_trace_does_not_drop_the_spans_of_another) {
  add(1, {{3, 2}, {1, 9}});
  spans.back().parent_at = parent_place::foreign;
  EXPECT_TRUE(decide().kept.empty());
  add(1, {{.id = 2, .parent = 9, .code = errc::internal}});
  EXPECT_EQ(decide().kept.size(), 3U);
}

TEST_F(tail_sampling, members_learn_from_each_other_which_traces_to_keep) {
  add(1, {{}, {.id = 2, .parent = 1, .role = span_role::hop}});
  add(2, {{.code = errc::internal, .role = span_role::hop}});
  EXPECT_EQ(decide().for_members.at(0).id, numbered_trace(2));
  EXPECT_EQ(decide({{numbered_trace(1)}}).kept.size(), 2U);
}

TEST_F(tail_sampling, spans_of_a_trace_that_never_ends_are_bounded_in_memory_and_time) {
  spans.assign(50'000, make(1, {2, 1}));
  decide();
  EXPECT_EQ(sampler.dropped().spans_without_room, 50'000 - (1U << 20U) / sizeof(span));
  now += 61s;
  decide();
  EXPECT_EQ(sampler.bytes(), 0U);
}

TEST(kept_traces, thin_out_within_their_memory_and_still_give_the_true_count) {
  span_maker maker;
  trace_store store;
  store.configure(2U << 20U);
  span next = maker.make(1, {});
  for (std::uint64_t trace = 1; trace <= 50'000; ++trace, next.end += 5ms) {
    next.trace = numbered_trace(trace);
    store.add(next);
    ASSERT_LE(store.bytes(), 2U << 20U);
  }
  EXPECT_EQ(store.share(next.trace).size(), 1U);
  EXPECT_NEAR(requests_behind(spans_in(store.share_since(0s))) / 50'000, 1, 4 / std::sqrt(2000));
}

TEST(kept_traces, one_that_is_full_still_takes_its_root) {
  span_maker maker;
  trace_store store;
  store.configure(12U << 20U);
  for (int count = 0; count < 10'000; ++count) ASSERT_TRUE(store.add(maker.make(1, {2, 1})));
  EXPECT_FALSE(store.add(maker.make(1, {2, 1})));
  EXPECT_TRUE(store.add(maker.make(1, {})));
}

TEST(kept_traces, are_read_without_a_copy_and_do_not_change_under_their_reader) {
  span_maker maker;
  trace_store store;
  store.configure(1U << 20U);
  store.add(maker.make(1, {2, 1}));
  const shared_trace first = store.share_since(0s).at(0);
  EXPECT_EQ(store.share(first.id()).at(0).spans, first.spans);
  store.add(maker.make(1, {}));
  const shared_trace second = store.share(first.id()).at(0);
  store.rewrite([](span& kept) { kept.status = 500; });
  EXPECT_EQ(first.spans->size(), 1U);
  EXPECT_EQ(second.spans->at(1).status, 0);
  EXPECT_EQ(spans_in(store.share(first.id())).at(1).status, 500);
}

TEST(a_tracer, counts_what_nobody_collects_and_leaves_room_for_failures) {
  detail::tracer traces(std::make_shared<thread_clock>(), 1, {});
  traces.configure({sampler_kind::all}, 16 * sizeof(span));
  for (int count = 0; count < 100; ++count) traces.record(span{});
  traces.record(span{.trace = {}, .code = errc::crashed});
  EXPECT_EQ(traces.dropped(), 85U);
}

TEST(a_tracer, has_one_limit_and_distinct_ids_for_all_threads) {
  detail::tracer traces(std::make_shared<thread_clock>(), 1, {});
  traces.configure({sampler_kind::errors}, 1600 * sizeof(span));
  const auto record = [&] {
    for (std::uint64_t number = 1; number <= 500; ++number) {
      trace_id trace = numbered_trace(number);
      const operation& source = traces.operation_of("work", [] { return operation{}; });
      traces.record(traces.begin(source, trace, time_point(number * 10ms)).value());
    }
  };
  std::vector<std::jthread> threads(4);
  for (std::jthread& each : threads) each = std::jthread(record);
  threads.clear();
  std::vector<span> ended;
  traces.take(ended);
  std::set<std::uint64_t> ids;
  for (const span& each : ended) ids.insert(each.id());
  EXPECT_EQ(ids.size() + traces.dropped(), 2000U);
  EXPECT_LE(ids.size(), 1500U);
  EXPECT_GE(ids.size(), 1400U);
}

TEST(a_tracer, gives_a_simulation_the_same_ids_on_each_thread) {
  const auto first_id = [] { return detail::tracer(nullptr, 1, {}, true).new_trace_id(); };
  const trace_id expected = first_id();
  std::thread([&] { EXPECT_TRUE(first_id() == expected); }).join();
}

TEST(a_tracer, cuts_huge_attributes_between_characters_and_counts_surplus_ones) {
  const auto traces =
      std::make_shared<detail::tracer>(std::make_shared<thread_clock>(), 1, resource{});
  traces->configure({sampler_kind::all}, 1U << 20U);
  trace_id trace{1, 2};
  trace_span open = start_span(traces, "work", trace);
  const std::string huge = std::string(255, 'a').append("\u00e4").append(1U << 20U, 'b');
  for (int count = 0; count < 40; ++count) open.set(std::to_string(count), huge);
  open.end();
  std::vector<span> ended;
  traces->take(ended);
  EXPECT_EQ(ended.at(0).details->dropped_attributes, 8U);
  EXPECT_EQ(std::get<std::string>(ended[0].details->attributes.at(31).value), huge.substr(0, 255));
}

TEST(tracestate, carries_the_probability_and_is_dropped_if_malformed) {
  EXPECT_EQ(outgoing_state("a=1, ot=th:8;x:y",
                           {.probability = 0.25F, .is_decided = true, .is_sampled = true}),
            "ot=th:c;x:y,a=1");
  EXPECT_EQ(probability_in("a=1,ot=th:c"), 0.25F);
  for (const char* state : {"a", "A=1", "a=1\r\nb: 2", "a=1,=2", "@a=1,b=2", "_a=1"})
    EXPECT_EQ(clean_state(state), "") << state;
}

struct span_export : testing::Test {
  span_export() {
    for (int count = 0; count < 4; ++count) queue.add({}, start);
  }
  std::size_t due(duration time) { return queue.next_batch(start + time, false).size(); }

  const time_point start{1h};
  export_queue queue{{.max_batch = 2, .max_bytes = 3 * sizeof(span)}};
};

TEST_F(span_export, a_full_batch_goes_at_once_and_the_rest_after_the_delay) {
  EXPECT_EQ(due(0s), 2U);
  queue.handle({.status = 200, .rejected_spans = 1}, start, 0);
  EXPECT_EQ(due(4999ms), 0U);
  EXPECT_EQ(due(5s), 1U);
  queue.handle({.status = 500}, start, 0);
  const export_queue::counters& totals = queue.totals();
  EXPECT_EQ(std::tuple(totals.sent, totals.rejected, totals.without_room, totals.retries),
            std::tuple(1U, 2U, 1U, 0U));
}

TEST_F(span_export, pauses_double_and_a_batch_is_given_up_after_five_minutes) {
  duration pause = 1s;
  EXPECT_EQ(due(0s), 2U);
  for (const int status : {0, 429, 502, 503, 504}) {
    queue.handle({status}, start, 1);
    EXPECT_EQ(due(pause - 1ms), 0U);
    EXPECT_EQ(due(pause), 2U);
    pause *= 2;
  }
  queue.handle({429, 301s}, start, 1);
  EXPECT_EQ(queue.totals().given_up, 2U);
  EXPECT_EQ(due(300s), 0U);
}

}  // namespace
}  // namespace troupe::tracing
