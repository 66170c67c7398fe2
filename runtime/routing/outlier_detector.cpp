#include "runtime/routing/outlier_detector.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::routing {
namespace {

constexpr std::uint64_t min_outcomes = 4;
constexpr double min_excess_rate = 0.25;
constexpr double min_g_statistic = 30;  // Chance gives this once in 20 million tests.
constexpr std::uint32_t min_bad_probes = 2;
constexpr std::uint32_t failures_to_rest = 8;
constexpr duration first_rest = std::chrono::milliseconds(1);
constexpr duration max_rest = 64 * first_rest;
constexpr int slow_factor = 5;
constexpr duration min_slow_time = std::chrono::milliseconds(20);
constexpr std::size_t min_lots = 4;  // With half of the jobs, a suspect could open the breaker.

constexpr std::uint64_t successes_between_trials = 42;
constexpr duration max_time_between_trials = std::chrono::seconds(10);

double log_likelihood(double bad, double good) {
  const auto term = [&](double part) {
    return part > 0 ? part * std::log(part / (bad + good)) : 0;
  };
  return term(bad) + term(good);
}

duration ejection_time(std::uint32_t ejections) {
  return resilience::exponential_backoff(outlier_detector::first_ejection,
                                         outlier_detector::max_ejection, ejections);
}

}  // namespace

void outlier_detector::reset(worker_index worker) {
  if (worker >= workers_.size()) workers_.resize(worker + 1);
  change(workers_[worker], health::healthy);
  workers_[worker] = {};
}

void outlier_detector::change(worker_record& worker, health state) {
  if (worker.state != health::healthy) --unhealthy_;
  if (state != health::healthy) ++unhealthy_;
  worker.state = state;
}

outlier_detector::rank outlier_detector::rank_of(worker_index worker, time_point now) const {
  const worker_record& record = workers_[worker];
  if (record.state == health::healthy) return rank::healthy;
  if (record.state == health::suspect) {
    if (worker == on_trial_ && !awaits_evidence(record, now)) return rank::on_trial;
    return now < record.rest_end && has_healthy_worker() ? rank::last_resort : rank::resting;
  }
  // The siblings of an accused worker may all hang.
  const duration patience = record.state == health::accused ? first_ejection : duration{0};
  if (record.has_yielded || now >= record.next_probe + patience) return rank::on_trial;
  return record.has_failed ? rank::barred : rank::last_resort;
}

// If only the suspect fails, each success of a sibling adds to the evidence, and costs no call.
bool outlier_detector::awaits_evidence(const worker_record& suspect, time_point now) const {
  const auto [strikes, successes] = suspect.own;
  return successes == 0 && strikes > 0 && strikes < min_outcomes && suspect.has_failed &&
         all_.strikes - suspect.all_before.strikes == strikes &&
         all_.successes < suspect.next_strike + successes_between_trials &&
         now < suspect.last_end + max_time_between_trials;
}

// Callers that wait for each response tend to keep their workers. So an accused one changes places with a sibling.
void outlier_detector::record_start(const attempt& sent, time_point now) {
  on_trial_ = random_() % std::max(workers_.size(), min_lots);
  worker_record& worker = workers_[sent.worker];
  if (worker.state == health::healthy) {
    for (worker_record& other : workers_)
      other.has_yielded = other.state == health::accused && now >= other.next_probe;
  }
  if (worker.state < health::accused || rank_of(sent.worker, now) != rank::on_trial) return;
  worker.has_yielded = false;
  worker.probe = sent.sequence;
  worker.next_probe =
      now + (worker.state == health::ejected ? ejection_time(++worker.ejections) : first_ejection);
}

bool outlier_detector::record_end(const attempt& ended, outcome result, duration run_time,
                                  time_point now) {
  if (workers_.size() < 2 || workers_[ended.worker].is_excluded) return false;
  worker_record& worker = workers_[ended.worker];
  const bool is_probe = worker.state >= health::accused && ended.sequence == worker.probe;
  if (result == outcome::neutral) {
    if (is_probe) worker.next_probe = now;
    return false;
  }
  worker.has_failed = result == outcome::failure;
  if (worker.failures < failures_to_rest && all_.successes >= worker.next_strike)
    worker.failures = 0;  // The siblings keep up with it.
  worker.last_end = now;
  plan_rest(worker, now);
  const bool is_bad = worker.has_failed || is_slow(run_time);
  const bool was_ejected = is_ejected(ended.worker);
  if (is_probe) {
    end_probe(worker, is_bad, now);
  } else if (worker.state < health::accused) {
    count(worker, is_bad);
    if (worker.state == health::suspect) change(worker, judge(worker, is_bad));
    if (worker.state == health::accused) accuse(worker, now);
  }
  return was_ejected != is_ejected(ended.worker);
}

bool outlier_detector::has_healthy_worker() const {
  return std::ranges::any_of(workers_, [](const worker_record& worker) {
    return worker.state == health::healthy && !worker.is_excluded;
  });
}

// A worker that fails at once would empty the queue before its siblings have answered one job.
void outlier_detector::plan_rest(worker_record& worker, time_point now) {
  worker.failures = worker.has_failed ? worker.failures + 1 : 0;
  worker.rest_end = worker.failures < failures_to_rest
                        ? time_point{}
                        : now + resilience::exponential_backoff(
                                    first_rest, max_rest, worker.failures - failures_to_rest + 1);
}

void outlier_detector::accuse(worker_record& worker, time_point now) {
  if (now - worker.next_probe > max_ejection) worker.ejections = 0;
  worker.next_probe = now;
  worker.bad_probes = 0;
}

void outlier_detector::end_probe(worker_record& worker, bool is_bad, time_point now) {
  if (!is_bad) {
    count(worker, false);
    return change(worker, worker.state == health::ejected ? health::healthy : health::suspect);
  }
  if (worker.state == health::ejected) return;
  worker.next_probe = now;
  if (++worker.bad_probes < min_bad_probes) return;
  change(worker, health::ejected);
  worker.next_probe += ejection_time(++worker.ejections);
}

// The estimate of the median takes a small step towards each sample.
bool outlier_detector::is_slow(duration run_time) {
  if (median_run_time_ == duration{0}) median_run_time_ = run_time;
  median_run_time_ += (run_time > median_run_time_ ? median_run_time_ : -median_run_time_) / 8;
  median_run_time_ = std::max(median_run_time_, min_slow_time / slow_factor);
  return run_time > slow_factor * median_run_time_;
}

void outlier_detector::count(worker_record& worker, bool is_bad) {
  if (!is_bad) {
    ++all_.successes;
    ++worker.own.successes;
    return;
  }
  if (worker.state == health::healthy) {
    change(worker, health::suspect);
    worker.own = {};
    worker.all_before = all_;
  }
  // Failures without any success between them may have one cause, and are one strike.
  if (all_.successes < worker.next_strike) return;
  worker.next_strike = all_.successes + 1;
  ++all_.strikes;
  ++worker.own.strikes;
}

// A G-test of the suspect's rate of strikes against that of the others.
outlier_detector::health outlier_detector::judge(const worker_record& suspect, bool was_bad) const {
  if (suspect.own.strikes + suspect.own.successes < min_outcomes) return health::suspect;
  const auto bad = static_cast<double>(suspect.own.strikes);
  const auto good = static_cast<double>(suspect.own.successes);
  const double others_bad = static_cast<double>(all_.strikes - suspect.all_before.strikes) - bad;
  const double others_good =
      static_cast<double>(all_.successes - suspect.all_before.successes) - good;
  if (bad / (bad + good) - others_bad / std::max(others_bad + others_good, 1.0) <= min_excess_rate)
    return health::healthy;
  const double statistic =
      2 * (log_likelihood(bad, good) + log_likelihood(others_bad, others_good) -
           log_likelihood(bad + others_bad, good + others_good));
  if (statistic < min_g_statistic || !was_bad) return health::suspect;
  const auto out = std::ranges::count_if(
      workers_, [](const worker_record& worker) { return worker.state >= health::accused; });
  const auto all = std::ranges::count(workers_, false, &worker_record::is_excluded);
  return 2 * (out + 1) <= all ? health::accused : health::suspect;
}

}  // namespace troupe::routing
