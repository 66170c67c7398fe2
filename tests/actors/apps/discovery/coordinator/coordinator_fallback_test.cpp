// Which answer a caller gets and what goes into the cache, for every kind of request.

#include "actors/apps/discovery/coordinator/cached_answer.hpp"
#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {
namespace {

constexpr std::array priorities{request_priority::background, request_priority::normal,
                                request_priority::urgent};

std::vector<fallback_order> all_orders() {
  constexpr std::array kinds{fallback::none, fallback::cached, fallback::fast, fallback::partial};
  std::vector<fallback_order> out;
  for (std::size_t number = 0; number < 64; ++number)
    out.push_back({kinds[number % 4], kinds[number / 4 % 4], kinds[number / 16]});
  return out;
}

class fallback_orders : public coordinator_test {
 protected:
  using availability = std::function<std::vector<fallback>(const fallback_order&)>;

  /// Sends a request for each order, with and without an expired answer. `available` returns the
  /// fallbacks that the stages provide, or `none` for a whole result.
  void expect_first_available(duration budget, errc code, const availability& available) {
    rules_.stale_while_revalidate = 2min;
    start();
    use_large_input();
    auto expired = std::make_shared<discovery_result>();
    expired->input = job().input;
    expired->mode = quality_mode::accurate;
    std::uint64_t id = 0;
    for (const auto& order : all_orders()) {
      for (const bool has_expired : {false, true}) {
        SCOPED_TRACE(testing::Message() << to_string(order[0]) << ',' << to_string(order[1]) << ','
                                        << to_string(order[2]) << ' ' << has_expired);
        *costs_ = {};
        *cache_ = {};
        cache_->answer.ticket = ++id;
        cache_->answer.last_resort = has_expired ? expired : nullptr;
        auto request = job(id, budget);
        request.request.mode = quality_mode::accurate;
        request.request.fallbacks = order;
        request.request.priority = priorities[id % priorities.size()];
        auto kinds = available(order);
        if (has_expired) kinds.push_back(fallback::cached);
        expect_answer(request, kinds, code);
      }
    }
  }
  void expect_first_of(std::vector<fallback> kinds, errc code, duration budget = 100ms) {
    expect_first_available(budget, code, [&](const fallback_order&) { return kinds; });
  }

 private:
  void expect_answer(const coordinator_job& request, const std::vector<fallback>& kinds,
                     errc code) {
    const auto& order = request.request.fallbacks;
    const auto reply = send(request);
    advance(1s);
    const bool is_whole = std::ranges::count(kinds, fallback::none) > 0;
    const auto first = std::ranges::find_first_of(order, kinds);
    if (is_whole || first != order.end()) {
      ASSERT_TRUE(reply->value) << to_string(reply->code());
      const auto& result = **reply->value;
      EXPECT_EQ(result.fallback_used, is_whole ? fallback::none : *first);
      EXPECT_EQ(result.fallback_why.empty(), is_whole);
      EXPECT_EQ(result.from_cache, result.fallback_used == fallback::cached);
      EXPECT_EQ(std::tie(result.id, result.mode),
                std::tie(request.request.id, request.request.mode));
    } else {
      EXPECT_EQ(reply->code(), code);
    }
    const auto& lookup = cache_->lookups.at(0);
    EXPECT_EQ(lookup.accept_stale_up_to, 2min);
    EXPECT_EQ(lookup.last_resort_up_to, std::ranges::count(order, fallback::cached) > 0 ? 1h : 0h);
    EXPECT_EQ(cache_->inserts.size(), is_whole ? 1U : 0U);
    EXPECT_EQ(cache_->abandoned.size(), is_whole ? 0U : 1U);
    EXPECT_EQ(held_counts(coordinator_), resource_counts{});
  }
};

TEST_F(fallback_orders, do_not_replace_a_whole_result) {
  expect_first_of({fallback::none}, errc::none);
}

TEST_F(fallback_orders, are_followed_if_no_stage_is_available) {
  stages_->rejection = error{errc::unavailable, "nobody is there"};
  expect_first_of({}, errc::unavailable);
}

TEST_F(fallback_orders, are_followed_if_the_input_is_poisonous) {
  stages_->rejection = error{errc::poisoned, "it has killed its workers"};
  expect_first_of({}, errc::poisoned);
}

TEST_F(fallback_orders, are_followed_if_no_stage_responds) {
  stages_->hangs = {stage_id::statistics, stage_id::classifier};
  expect_first_of({}, errc::deadline_exceeded);
}

TEST_F(fallback_orders, are_followed_if_admission_rejects_the_request) {
  expect_first_of({}, errc::deadline_exceeded, 300us);
}

TEST_F(fallback_orders, are_followed_if_only_the_classifier_responds) {
  stages_->hangs = {stage_id::statistics};
  expect_first_of({fallback::partial}, errc::deadline_exceeded);
}

TEST_F(fallback_orders, are_followed_if_the_classifier_fails) {
  stages_->edit_run = [](stage_run& run) {
    if (run.stage == stage_id::classifier) run.error = {errc::classifier_failed, "no model"};
  };
  expect_first_of({fallback::partial}, errc::classifier_failed);
}

TEST_F(fallback_orders, are_followed_if_the_classifier_is_cut_short) {
  stages_->edit_run = [](stage_run& run) { run.cut_short = run.stage == stage_id::classifier; };
  expect_first_of({fallback::partial}, errc::deadline_exceeded);
}

TEST_F(fallback_orders, decide_whether_a_grammar_that_does_not_fit_runs_in_fast) {
  expect_first_available(15ms, errc::none, [](const fallback_order& order) {
    const bool prefers_fast =
        std::ranges::find(order, fallback::fast) < std::ranges::find(order, fallback::partial);
    return std::vector{prefers_fast ? fallback::fast : fallback::none};
  });
}

TEST_F(fallback_orders, do_not_label_a_partial_result_as_fast) {
  stages_->hangs = {stage_id::validator};
  expect_first_of({fallback::partial}, errc::deadline_exceeded, 15ms);
}

// ---- work for the cache ----

class work_for_the_cache : public coordinator_test {
 protected:
  work_for_the_cache() { rules_.background_completion_time = 1s; }

  /// Requests with different numbers have different keys, and no value is the default.
  coordinator_job unusual_job(std::uint64_t number, duration budget = 100ms) {
    auto out = job(number, budget);
    out.request.mode = quality_mode::accurate;
    out.request.level = validation_level::strict;
    out.request.seed = number;
    out.request.only_stages = {stage_id::parser};
    return out;
  }
  /// How often the request with this number has been computed, including the work for the cache.
  [[nodiscard]] std::ptrdiff_t runs_of(std::uint64_t number) const {
    return std::ranges::count(jobs_of(stage_id::statistics), number, &stage_job::seed);
  }
  void expect_only_entry_of(const coordinator_job& request, time_point begun) {
    ASSERT_EQ(cache_->inserts.size(), 1U);
    EXPECT_EQ(cache_->inserts[0].key, discovery::cache_key_of(request.input, request.request, 0));
    EXPECT_EQ(cache_->inserts[0].begun, begun);
    const auto& last = stages_->jobs.back();
    EXPECT_EQ(last.stages, stage_list{stage_id::parser});
    EXPECT_EQ(std::tie(last.mode, last.level, last.seed),
              std::tie(request.request.mode, request.request.level, request.request.seed));
  }
};

TEST_F(work_for_the_cache, a_result_is_as_old_as_the_acceptance_of_its_request) {
  start();
  stages_->hangs = {stage_id::grammar};
  const auto request = unusual_job(1);
  advance(20ms);
  send(request);
  EXPECT_EQ(cache_->lookups.at(0).wait_until, now() + 77'500us / 2);
  advance(10ms);
  resume_stages();
  expect_only_entry_of(request, request.accepted);
}

TEST_F(work_for_the_cache, a_revalidation_repeats_the_request_from_its_own_start) {
  start();
  send(unusual_job(1));
  for (const auto priority : priorities) {
    cache_->inserts.clear();
    cache_->answer.ticket = 9;
    auto request = unusual_job(1);
    request.request.priority = priority;
    request.request.fallbacks = {};
    advance(20ms);
    EXPECT_TRUE(send(request)->value.value()->from_cache);
    expect_only_entry_of(request, now());
    EXPECT_TRUE(cache_->abandoned.empty());
  }
}

TEST_F(work_for_the_cache, a_stale_answer_that_another_request_revalidates_starts_no_work) {
  start();
  send(unusual_job(1));
  cache_->answer.stale = true;
  EXPECT_EQ(send(unusual_job(1))->value.value()->fallback_used, fallback::none);
  EXPECT_EQ(runs_of(1), 1);
}

TEST_F(work_for_the_cache, a_completion_repeats_the_request_whatever_its_caller_got) {
  start();
  std::uint64_t number = 0;
  for (const auto accepted : {fallback::none, fallback::cached, fallback::partial}) {
    for (const auto priority : priorities) {
      auto request = unusual_job(++number);
      request.request.priority = priority;
      request.request.fallbacks = {accepted};
      stages_->hangs = {stage_id::grammar};
      cache_->inserts.clear();
      send(request);
      stages_->hangs.clear();
      advance(100ms);
      expect_only_entry_of(request, request.accepted + 97'500us);
      cache_->answer.last_resort = cache_->entry.value().second;
    }
  }
  advance(100ms);
  EXPECT_EQ(metrics_.value_of("troupe_request_seconds_count"), 9);
  EXPECT_EQ(metrics_.value_of("troupe_queue_wait_seconds_count"), 9);
}

TEST_F(work_for_the_cache, a_result_that_was_cut_short_or_has_no_findings_yet_is_completed) {
  start();
  stages_->edit_run = [](stage_run& run) { run.cut_short = run.stage == stage_id::grammar; };
  send(unusual_job(1));
  EXPECT_EQ(runs_of(1), 2);
  stages_->hangs = {stage_id::statistics};
  send(unusual_job(2));
  advance(100ms);
  EXPECT_EQ(runs_of(2), 2);
}

TEST_F(work_for_the_cache, only_the_end_of_a_completion_makes_room_for_the_next) {
  start();
  stages_->hangs = {stage_id::grammar};
  send(unusual_job(1));
  advance(100ms);
  for (const duration budget : {0ms, 10ms}) {
    for (const std::uint64_t ticket : {0U, 9U}) {
      auto other = unusual_job(2, budget);
      other.cache_ticket = ticket;
      send(other);
      advance(10ms);
    }
  }
  auto whole = unusual_job(3);
  whole.request.only_stages = {stage_id::statistics};
  send(whole);
  send(unusual_job(4));
  advance(1s);
  EXPECT_EQ(runs_of(2), 2);
  EXPECT_EQ(runs_of(4), 1);
  send(unusual_job(1));
  advance(100ms);
  EXPECT_EQ(runs_of(1), 3) << "another whole result does not allow a second attempt";
  send(unusual_job(5));
  advance(100ms);
  EXPECT_EQ(runs_of(5), 2) << "the first completion has run out of time";
}

TEST_F(work_for_the_cache, a_completion_that_admission_rejects_makes_room_for_the_next) {
  rules_.background_completion_time = 300us;
  start();
  const auto small_input = input_;
  use_large_input();
  stages_->hangs = {stage_id::statistics};
  send(unusual_job(1));
  advance(100ms);
  input_ = small_input;
  send(unusual_job(2));
  advance(100ms);
  EXPECT_EQ(std::pair(runs_of(1), runs_of(2)), std::pair(1L, 2L));
}

TEST_F(work_for_the_cache, a_completion_waits_behind_callers_even_if_its_request_was_urgent) {
  max_running_ = 1;
  start();
  stages_->hangs = {stage_id::grammar};
  send(unusual_job(1));
  auto completion = unusual_job(2);
  completion.request.priority = request_priority::urgent;
  completion.background_completion = true;
  send(completion);
  send(unusual_job(3));
  resume_stages();
  EXPECT_EQ(jobs_of(stage_id::statistics).at(1).seed, 3U);
}

TEST_F(work_for_the_cache, a_revalidation_above_the_waiting_limit_abandons_its_flight) {
  start(1, 1);
  stages_->hangs = {stage_id::grammar};
  send(unusual_job(1));
  auto revalidation = unusual_job(2);
  revalidation.cache_ticket = 9;
  EXPECT_EQ(to_error(send(revalidation)->error.value()).retry_after, 1s);
  EXPECT_EQ(cache_->abandoned.at(0).ticket, 9U);
}

TEST_F(work_for_the_cache, a_leader_that_expires_in_the_queue_gets_the_expired_answer) {
  max_running_ = 1;
  start();
  cache_->answer.last_resort = send(unusual_job(1))->value.value();
  stages_->hangs = {stage_id::grammar};
  send(unusual_job(2, 1s));
  cache_->answer.ticket = 4;
  const auto reply = send(unusual_job(3, 20ms));
  advance(20ms);
  EXPECT_EQ(reply->value.value()->fallback_used, fallback::cached);
  EXPECT_EQ(reply->value.value()->age, 19'500us);
  EXPECT_EQ(cache_->abandoned.at(0).ticket, 4U);
}

TEST_F(work_for_the_cache, an_entry_of_another_input_is_no_fallback_and_its_flight_is_ended) {
  start();
  cache_->answer.result = cache_->answer.last_resort = send(job(1))->value.value();
  cache_->answer.ticket = 4;
  stages_->rejection = error{errc::unavailable, "nobody is there", 3s};
  auto other = job(2);
  ++other.input.high;
  EXPECT_EQ(to_error(send(other)->error.value()), stages_->rejection);
  EXPECT_EQ(cache_->abandoned.size(), 1U);
}

TEST_F(work_for_the_cache, exactly_the_errors_of_the_input_are_cached_if_the_request_allows_it) {
  rules_.model_version = 3;
  start();
  for (auto number = static_cast<int>(errc::crashed); number <= static_cast<int>(errc::internal);
       ++number) {
    const auto code = static_cast<errc>(number);
    stages_->rejection = error{code, "scripted"};
    for (const bool use_cache : {false, true}) {
      *cache_ = {};
      auto request = unusual_job(1);
      request.request.use_cache = use_cache;
      advance(1ms);
      EXPECT_EQ(send(request)->code(), code);
      ASSERT_EQ(cache_->inserts.size(), use_cache && is_input_error(code) ? 1U : 0U)
          << to_string(code);
      for (const auto& entry : cache_->inserts) {
        EXPECT_EQ(std::tie(entry.error, entry.begun, entry.model_version),
                  std::tuple(*stages_->rejection, request.accepted, 3U));
      }
    }
  }
}

}  // namespace
}  // namespace troupe::test
