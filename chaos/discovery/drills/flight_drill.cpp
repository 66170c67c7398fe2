// What docs/design/cache.md promises about equal requests that are open at once, and about work in the background.

#include <algorithm>
#include <array>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

/// Plays flights of a leader and a few followers, each with another end.
class flight_history {
 public:
  explicit flight_history(node_session& node)
      : node_(node), stage_(node.stage(stage_id::statistics)), ledger_(node) {
    ledger_.watch_answers();
    ledger_.watch("troupe_cache_flights_total", {"followed", "took_over", "revalidated"});
    ledger_.watch("troupe_cache_removals_total", {"refused"});
    ledger_.watch("troupe_cache_waiting");
    ledger_.watch("troupe_requests_open");
  }

  void play() {
    constexpr std::array ends{&flight_history::fail_leaders, &flight_history::share_error,
                              &flight_history::invalidate, &flight_history::lose_patience};
    const auto first = node_.rng.below(ends.size());
    for (std::size_t round = 0; round < 3 * ends.size(); ++round) {
      begin();
      (this->*ends[(first + round) % ends.size()])();
      for (const auto& sent : flight_) ledger_.add_answer(*sent);
      node_.wait(cost);  // Hedges end.
    }
    begin();
    show_waiting();
    begin();
    kill("cache/shard-1", 100ms);
    begin();
    kill("gateway/coordinators/coordinator-1", 100ms);
    begin();
    followers_ = 0;
    kill("gateway/coordinators/coordinator-1", 100ms);
  }

 private:
  static constexpr duration cost = 10ms;
  static constexpr duration store_time = 1ms;  // more than the shared store adds

  void begin() {
    request_ = node_.new_cached_request();
    // All of them are admitted at once if they have to compute.
    followers_ = 1 + node_.rng.below(std::min(node_.settings.admission.least - 1, 3U));
    stage_.fixed_cost = cost;
    flight_.clear();
  }

  void join(const discovery_request& request) {
    if (!flight_.empty()) ledger_.add("troupe_cache_flights_total", "followed");
    flight_.push_back(node_.send(request));
    node_.wait(100us);
  }

  void join_all() {
    while (flight_.size() <= followers_) join(request_);
  }

  [[nodiscard]] duration time_of(std::size_t index) const {
    return flight_[index]->answered - flight_.front()->sent;
  }

  void expect_next(std::string_view kind, std::string_view subject) {
    node_.wait(store_time);
    const auto answer = node_.ask(request_);
    ledger_.add_answer(answer);
    node_.expect_equal(answer.kind(), kind, subject);
  }

  void fail_leaders() {
    const auto failures = node_.rng.below(followers_ + 1);
    if (failures > 0) stage_.fixed_error = {errc::overloaded, "the stage has no time"};
    join_all();
    if (failures > 0) node_.wait(static_cast<int>(failures) * cost - cost / 2);
    stage_.fixed_error = {};
    node_.count_answers(flight_);
    ledger_.add("troupe_cache_flights_total", "took_over", static_cast<double>(failures));
    for (std::size_t index = 0; index < flight_.size(); ++index) {
      node_.expect_equal(flight_[index]->kind(),
                         index < failures    ? "overloaded"
                         : index == failures ? "whole"
                                             : "cached",
                         "the answer in a flight whose leaders fail one after another");
      expect_time(time_of(index), static_cast<int>(std::min(index, failures) + 1) * cost,
                  store_time, "the time of an answer in a flight");
    }
  }

  void share_error() {
    stage_.fixed_error = {errc::statistics_failed, "nothing can be said about this input"};
    join_all();
    node_.wait(cost / 2);
    stage_.fixed_error = {};
    node_.expect_equal(node_.count_answers(flight_)["statistics_failed"],
                       static_cast<double>(flight_.size()),
                       "the number of requests that get the leader's error about their input");
    expect_time(time_of(followers_), cost, store_time, "the time of an error that is shared");
  }

  void invalidate() {
    join_all();
    node_.wait(store_time);
    node_.page(node_.rng.chance(0.5) ? "POST /v1/cache/invalidate"
                                     : "POST /v1/cache/invalidate?model=1");
    ledger_.add("troupe_cache_removals_total", "refused", static_cast<double>(flight_.size()));
    if (node_.rng.chance(0.5)) node_.page("POST /v1/cache/invalidate?model=99");
    node_.wait(store_time);
    const bool has_newcomer = node_.rng.chance(0.5);
    if (has_newcomer) join(request_);
    node_.expect_equal(node_.count_answers(flight_)["whole"], static_cast<double>(flight_.size()),
                       "the number of requests that compute anew after an invalidation");
    node_.expect(time_of(flight_.size() - 1) < 100ms, "nobody waits for an invalidated flight");
    expect_next(has_newcomer ? "cached" : "whole", "the answer after an invalidated flight");
  }

  void lose_patience() {
    stage_.fixed_cost = node_.stage_cost;
    node_.hang_workers();
    join(request_);
    auto impatient = request_;
    impatient.budget = node_.rng.between(40ms, 60ms);
    join(impatient);
    join(request_);
    node_.wait(impatient.budget * 3 / 4);
    node_.world().actors().end_hangs();
    node_.count_answers(flight_);
    node_.expect_equal(flight_[1]->kind(), "whole", "the answer of a follower with little time");
    const auto usable = impatient.budget - impatient.budget / 40;
    expect_time(flight_[1]->result().stages.front().started, usable / 2 - 1us, 1ms,
                "the time for which a follower waits");
    node_.expect_equal(flight_[2]->kind(), "cached", "the answer of a follower with much time");
  }

  void show_waiting() {
    node_.hang_workers();
    request_.budget = 2s;
    join_all();
    const auto add_open = [&](double sign) {
      ledger_.add("troupe_cache_waiting", "", sign * static_cast<double>(followers_));
      ledger_.add("troupe_requests_open", "", sign * static_cast<double>(flight_.size()));
    };
    add_open(1);
    ledger_.compare("while followers wait");
    node_.world().actors().end_hangs();
    node_.count_answers(flight_);
    for (const auto& sent : flight_) ledger_.add_answer(*sent);
    add_open(-1);
    ledger_.compare("after all flights");
  }

  void kill(const std::string& path, duration max_time) {
    join_all();
    node_.wait(node_.rng.between(0ms, cost / 2));
    node_.world().actors().kill({node_.number(), path, kind_of(path)});
    node_.count_answers(flight_);
    for (std::size_t index = 0; index < flight_.size(); ++index) {
      node_.expect(!flight_[index]->result().partial, "a flight goes on when " + path + " dies");
      expect_time(time_of(index), 0ns, max_time, "the time of a flight in which " + path + " dies");
    }
    expect_next("cached", "the answer after a flight in which " + path + " has died");
  }

  node_session& node_;
  simulated_stages::stage_record& stage_;
  metric_ledger ledger_;
  discovery_request request_;
  std::size_t followers_ = 0;
  std::vector<sent_request_ptr> flight_;  // in the order in which they were sent
};

/// A coordinator completes one partial result at a time, and none twice in a row without success.
void check_background_completion(node_session& node) {
  const auto late_time = node.settings.cache.late_time;
  if (node.settings.discovery.coordinators > 1 || late_time < 200ms || late_time > 2s) return;
  metric_ledger ledger(node);
  ledger.watch_answers();
  ledger.watch("troupe_request_seconds_count");
  ledger.watch("troupe_queue_wait_seconds_count");
  const auto ask = [&](discovery_request request, duration cost, duration budget) {
    node.stage(stage_id::statistics).fixed_cost = cost;
    request.budget = budget;
    request.fallbacks = {fallback::partial};
    const auto answer = node.ask(request);
    ledger.add_answer(answer);
    ledger.add("troupe_request_seconds_count");
    if (answer.kind() != "cached") ledger.add("troupe_queue_wait_seconds_count");
    return answer.kind();
  };
  const auto leave_partial = [&](const discovery_request& request, duration cost) {
    node.expect(ask(request, cost, 20ms) != "whole", "a request with too little time is not whole");
  };
  const auto expect_later = [&](const discovery_request& request, std::string_view kind,
                                std::string_view subject) {
    node.wait(150ms);
    node.expect_equal(ask(request, node.stage_cost, 1s), kind, subject);
  };
  const auto first = node.new_cached_request();
  const auto second = node.new_cached_request();
  leave_partial(first, 60ms);
  leave_partial(second, 60ms);
  expect_later(first, "cached", "the answer that was completed in the background");
  expect_later(second, "whole", "the answer that was partial while another one was completed");

  const auto expensive = node.new_cached_request();
  leave_partial(expensive, 2 * late_time);
  node.wait(late_time);
  leave_partial(expensive, 60ms);
  expect_later(expensive, "whole", "the answer whose completion has failed just before");
  node.page("POST /v1/cache/invalidate");
  node.wait(1ms);
  leave_partial(expensive, 60ms);
  expect_later(expensive, "cached", "the answer that is completed again after it was whole once");
  ledger.compare("with work in the background");
}

}  // namespace

void drill_flights(node_session& node) {
  if (!node.settings.cache.enabled) return;
  if (node.has_store()) node.order_breaker("store", "reset");
  order_stage_breakers(node, "force_closed");
  check_background_completion(node);
  flight_history(node).play();
  order_stage_breakers(node, "reset");
  node.wait(node.settings.supervision.period + 1s);
}

}  // namespace troupe::chaos
