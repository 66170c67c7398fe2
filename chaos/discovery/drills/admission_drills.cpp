// What docs/design/resilience.md promises about who is admitted, who waits, and who is rejected.

#include <algorithm>
#include <utility>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

duration wait_for_admission(const sent_request& response) {
  return response.result().stages.front().started;
}

void expect_overload(const sent_request& response, std::string_view text,
                     std::string_view subject) {
  node_session::expect_equal(response.kind(), "overloaded", subject);
  const auto& error = response.outcome->error();
  node_session::expect(error.text.find(text) != std::string::npos && error.retry_after > 0ns,
                       concat({subject, " says '", text, "' and when to come back"}));
}

/// Fills the slots of a coordinator whose limit is fixed with requests to a stage that hangs, and lets others
/// queue behind them.
class admission_queue {
 public:
  explicit admission_queue(node_session& node, duration cost = node_session::stage_cost)
      : node_(node), rules_(node.settings.admission), cost_(cost) {
    node.stage(stage_id::statistics).fixed_cost = cost;
    // Admission estimates waits from the calls of the last tenth of a second.
    for (int calm = 0; calm < 25; ++calm) {
      node.ask(node.new_strict_request());
      node.wait(10ms);
    }
    node.stage(stage_id::statistics).fixed_cost = node.stage_cost;
    node.wait(2 * rules_.interval);  // It forgets its rejections.
  }

  /// A full queue rejects the latest request of the lowest priority, and the others start by priority.
  void check_priorities() {
    block();
    std::vector<std::pair<request_priority, sent_request_ptr>> waiting;
    for (auto left = node_.rng.between(2, 9); left > 0; --left) {
      const auto priority = static_cast<request_priority>(node_.rng.below(3));
      const auto behind = std::ranges::find_if(
          waiting, [priority](const auto& other) { return other.first < priority; });
      waiting.emplace(behind, priority, send(priority));
      if (waiting.size() <= rules_.waiting) continue;
      expect_overload(*waiting.back().second, "try again", "the answer at a full queue");
      waiting.pop_back();
    }
    release();
    time_point previous;
    for (const auto& [priority, sent] : waiting) {
      node_.count_answers({sent});
      const auto admitted = sent->sent + wait_for_admission(*sent);
      node_.expect(admitted >= previous && admitted > sent->sent,
                   "requests that wait are admitted by priority, and then in their order");
      previous = admitted;
    }
  }

  /// A request leaves the queue when it can no longer be answered in time, and makes room for another.
  void check_deadlines() {
    block();
    for (std::uint32_t round = 0; round <= std::min(rules_.waiting, 5U); ++round) {
      auto request = node_.new_strict_request();
      request.budget = node_.rng.between(5ms, 15ms);
      const auto response = node_.ask(request);
      node_.expect_equal(response.kind(), "deadline_exceeded", "the answer at the end of a wait");
      expect_time(response.answered - response.sent, request.budget - 1ms, 1ms,
                  "the wait of a request with little time");
    }
    release();
  }

  /// Requests wait for `interval`. If the queue does not get shorter, they wait for `target` only, and the
  /// latest one is served first.
  void check_standing_queue() {
    block();
    const auto first = send();
    node_.wait(rules_.target + node_.rng.between(5ms, rules_.interval / 4 - 3ms));
    const auto second = send();
    expect_dropped(first, rules_.interval, "the longest wait in the queue");
    node_.count_answers({second});
    expect_time(second->answered - first->sent, rules_.target + rules_.interval, 3ms,
                "the time after which a standing queue is overload");
    expect_dropped(send(), rules_.target, "the longest wait during overload");
    const auto earlier = send();
    const auto later = send();
    const auto latest = send();
    release();
    node_.count_answers({earlier, later, latest});
    node_.expect(
        latest->sent + wait_for_admission(*latest) < earlier->sent + wait_for_admission(*earlier),
        "the latest request is served first during overload");
  }

  /// A queue whose longest wait has shrunk by a quarter within an interval is no overload.
  void check_shrinking_queue() {
    block();
    const auto first = send();
    node_.wait(rules_.target + rules_.interval / 4 + 5ms);
    const auto second = send();
    expect_dropped(first, rules_.interval, "the longest wait in the queue");
    expect_dropped(second, rules_.interval, "the longest wait in a queue that shrinks");
    release();
  }

  /// The time to come back allows for the rejections of the last interval, and not for older ones.
  void check_old_rejections(bool stands_still) {
    const duration turn = cost_ / rules_.least;
    const auto retry_after = [&] {
      const auto hasty = send(request_priority::normal, turn - 1ms);
      expect_overload(*hasty, "try again", "the answer to a request whose turn would be too late");
      return hasty->outcome->error().retry_after;
    };
    block();
    for (int round = 0; round < 3; ++round) {
      for (int rejections = 0; rejections < 3; ++rejections) retry_after();
      node_.wait(rules_.interval * 9 / 10);
      node_.expect(retry_after() >= 4 * turn, "rejections count for a whole interval");
    }
    if (stands_still) node_.node().pause();
    node_.wait(rules_.interval * 7 / 2);
    node_.node().resume();
    expect_time(retry_after(), 2 * turn, 0ns, "the time to come back long after other rejections");
    release();
  }

  /// A request whose turn would come too late is rejected at once. It shall come back when those that wait
  /// and those that were rejected have been served.
  void check_estimates() {
    const duration turn = cost_ / rules_.least;
    block();
    std::vector waiting{send(), send()};
    for (int rejections = 1; rejections <= 3; ++rejections) {
      const auto hasty = send(request_priority::normal, 3 * turn - 1ms);
      expect_overload(*hasty, "try again", "the answer to a request whose turn would be too late");
      expect_time(hasty->outcome->error().retry_after, (3 + rejections) * turn, 0ns,
                  "the time until the queue is served");
    }
    waiting.push_back(send(request_priority::normal, 3 * turn + 1ms));
    waiting.push_back(send(request_priority::urgent, turn + 1ms));
    // The queue may be full now. A request that is rejected anyway displaces nobody.
    expect_overload(*send(request_priority::urgent, 2 * turn - 1ms), "try again",
                    "the answer to an urgent request whose turn would be too late");
    release();
    node_.expect_equal(node_.count_answers(waiting)["whole"], 4,
                       "the number of whole answers to requests whose turn comes in time");
  }

 private:
  sent_request_ptr send(request_priority priority = request_priority::normal,
                        duration budget = 1s) {
    auto request = node_.new_strict_request();
    request.budget = budget;
    request.priority = priority;
    auto sent = node_.send(request);
    node_.wait(10us);
    return sent;
  }

  void block() {
    node_.hang_workers();
    running_.resize(rules_.least);
    for (auto& sent : running_) sent = send();
  }

  void release() {
    node_.world().actors().end_hangs();
    node_.count_answers(running_);
    for (const auto& sent : running_)
      node_.expect(wait_for_admission(*sent) == 0ns, "requests within the limit do not wait");
  }

  void expect_dropped(const sent_request_ptr& sent, duration wait, std::string_view subject) {
    node_.count_answers({sent});
    expect_overload(*sent, "try again", "the answer after a long wait");
    expect_time(sent->answered - sent->sent, wait, 1ms, subject);
    node_.expect(sent->outcome->error().retry_after >= rules_.target,
                 "a request is not asked to come back before the queue can have changed");
  }

  node_session& node_;
  const admission_section& rules_;
  const duration cost_;  // of the calls from which admission has learned
  std::vector<sent_request_ptr> running_;
};

/// The limit of requests that run at once, as resilience/gradient_limit.hpp describes it.
class limit_model {
 public:
  explicit limit_model(const admission_section& rules) : rules_(rules), limit_(rules.least) {}

  [[nodiscard]] double limit() const { return limit_; }

  void record(const sent_request& response, std::size_t running) {
    if (window_.empty()) window_begin_ = response.answered;
    window_.push_back(response.answered - response.sent);
    max_running_ = std::max(max_running_, running);
    if (window_.size() < 10 || response.answered - window_begin_ < 100ms) return;
    double recent = 0;
    for (const auto time : window_)
      recent += static_cast<double>(time.count()) / static_cast<double>(window_.size());
    window_.clear();
    ++windows_;
    usual_ += (recent - usual_) * (windows_ <= 10 ? 1.0 / windows_ : 2.0 / 601);
    if (usual_ > 2 * recent) usual_ *= 0.95;
    if (static_cast<double>(std::exchange(max_running_, 0)) < limit_ / 2) return;
    const auto wanted = std::clamp(1.5 * usual_ / recent, 0.5, 1.0) * limit_ + 4;
    limit_ = std::clamp<double>(0.8 * limit_ + 0.2 * wanted, rules_.least, rules_.most);
  }

 private:
  const admission_section& rules_;
  double limit_;
  std::vector<duration> window_;
  time_point window_begin_;
  std::size_t max_running_ = 0;
  int windows_ = 0;
  double usual_ = 0;  // nanoseconds
};

/// A new coordinator admits more requests at once while they stay fast, and fewer when they slow down.
void check_adaptive_limit(node_session& node) {
  node.world().actors().kill(
      {node.number(), "gateway/coordinators/coordinator-1", actor_kind::coordinator});
  node.wait(100ms);
  limit_model model(node.settings.admission);
  for (int round = 0; round < 36; ++round) {
    if (round == 12) {  // A limit that is hardly used stays as it is.
      for (int single = 0; single < 25; ++single, node.wait(15ms))
        model.record(node.ask(node.new_strict_request()), 1);
    }
    constexpr double rounding = 1e-6;
    node.hang_workers();
    std::vector<sent_request_ptr> admitted(static_cast<std::size_t>(model.limit() - rounding));
    for (auto& sent : admitted) sent = node.send(node.new_strict_request());
    if (admitted.size() == static_cast<std::size_t>(model.limit() + rounding)) {
      auto surplus = node.new_strict_request();
      surplus.budget = 5ms;
      const auto response = node.ask(surplus);
      node.expect(!*response.outcome && !response.outcome->error().text.starts_with("no stage"),
                  "a request beyond the limit of admission does not begin");
    }
    node.wait(round < 22 ? node.rng.between(0ms, 10ms) : node.rng.between(30ms, 150ms));
    node.world().actors().end_hangs();
    node.count_answers(admitted);
    std::ranges::sort(admitted, {}, [](const sent_request_ptr& sent) { return sent->answered; });
    auto running = admitted.size();
    for (const auto& sent : admitted) {
      node.expect(wait_for_admission(*sent) == 0ns,
                  "requests within the adapted limit do not wait");
      model.record(*sent, running--);
    }
    node.wait(100ms);
  }
}

/// Jobs wait at a full bulkhead in their order, those that expire there make room, and further ones are
/// rejected.
void check_full_bulkhead(node_session& node) {
  const auto& rules = node.settings.bulkhead;
  const auto send = [&](duration budget) {
    auto request = node.new_strict_request();
    request.budget = budget;
    auto sent = node.send(request);
    node.wait(10us);
    return sent;
  };
  const auto executions = node.stage(stage_id::statistics).executions;
  node.hang_workers();
  std::vector<sent_request_ptr> served(rules.concurrent);
  for (auto& sent : served) sent = send(1s);
  const auto hasty_index = node.rng.below(rules.waiting);
  sent_request_ptr hasty;
  for (std::size_t index = 0; index < rules.waiting; ++index)
    index == hasty_index ? hasty = send(10ms) : served.emplace_back(send(1s));
  expect_overload(*send(1s), "bulkhead", "the answer at a full bulkhead");
  node.count_answers({hasty});
  node.expect_equal(hasty->kind(), "deadline_exceeded", "the answer after a wait at a bulkhead");
  served.push_back(send(1s));
  expect_overload(*send(1s), "bulkhead", "the answer at a bulkhead that is full again");
  node.expect(node.stage(stage_id::statistics).executions - executions <= 2 * rules.concurrent,
              "jobs that wait at a bulkhead do not reach a worker");
  node.world().actors().end_hangs();
  node.expect_equal(node.count_answers(served)["whole"], static_cast<double>(served.size()),
                    "the number of whole answers behind a bulkhead");
  node.expect(std::ranges::is_sorted(served.begin() + rules.concurrent, served.end(), {},
                                     [](const sent_request_ptr& sent) { return sent->answered; }),
              "jobs pass a bulkhead in their order");
}

/// The requests that die with the ingress are answered and counted.
void check_dying_ingress(node_session& node) {
  metric_ledger ledger(node);
  ledger.watch_answers();
  ledger.add_answer(node.ask(node.new_strict_request()));  // It is not reported yet.
  node.hang_workers();
  std::vector<sent_request_ptr> open(1 + node.rng.below(3));
  for (auto& sent : open) sent = node.send(node.new_strict_request());
  node.wait(1ms);
  node.world().actors().kill({node.number(), "gateway/entrance", actor_kind::ingress});
  node.count_answers(open, 1ms);
  node.world().actors().end_hangs();
  for (const auto& sent : open) ledger.add_answer(*sent);
  node.wait(10ms);
  ledger.add_answer(node.ask(node.new_strict_request()));
  ledger.compare("when the ingress dies");
}

/// A request whose deadline passes while the node stands still is answered once, and counted as missed.
void check_standstill(node_session& node) {
  metric_ledger ledger(node);
  ledger.watch("troupe_sla_answers_total", {"\"yes\"", "\"no\""});
  ledger.watch("troupe_requests_total");
  for (int round = 0; round < 6; ++round) {
    auto request = node.new_strict_request();
    request.budget = 20ms;
    const auto sent = node.send(request);
    node.wait(node.stage_cost / 2);
    node.node().pause();
    node.wait(node.rng.between(20ms, 100ms));
    node.node().resume();
    node.count_answers({sent}, 1ms);
    node.expect(!*sent->outcome || !sent->result().in_time, "a late answer says that it is late");
    ledger.add("troupe_sla_answers_total", "\"no\"");
    ledger.add("troupe_requests_total");
  }
  ledger.compare("when the node stands still");
}

}  // namespace

void drill_queues(node_session& node) {
  const auto& settings = node.settings;
  const auto slots = settings.admission.least;
  const bool has_one_queue = settings.discovery.coordinators == 1;
  order_stage_breakers(node, "force_closed");
  if (has_one_queue && settings.bulkhead.concurrent + settings.bulkhead.waiting < slots) {
    for (int round = 0; round < 3; ++round) check_full_bulkhead(node);
  } else if (has_one_queue && settings.admission.most <= slots) {
    for (int round = 0; round < 4; ++round) admission_queue(node).check_priorities();
    admission_queue(node).check_deadlines();
    admission_queue(node, slots * 20ms).check_estimates();
    for (int round = 0; round < 2; ++round) admission_queue(node).check_standing_queue();
    admission_queue(node).check_shrinking_queue();
    for (const bool stands_still : {false, true})
      admission_queue(node, slots * 20ms).check_old_rejections(stands_still);
    check_busy_cache(node);
  } else if (has_one_queue && settings.compute.waiting_limit > 100) {
    check_adaptive_limit(node);
  }
  check_dying_ingress(node);
  check_standstill(node);
  send_calm_requests(node);
  order_stage_breakers(node, "reset");
  node.wait(settings.supervision.period + 1s);
}

}  // namespace troupe::chaos
