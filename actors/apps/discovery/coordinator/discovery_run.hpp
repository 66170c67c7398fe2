#pragma once

#include <array>
#include <bitset>
#include <optional>
#include <string>
#include <vector>

#include <troupe/discovery/request.hpp>
#include "actors/apps/discovery/coordinator/cost_model.hpp"
#include "messages/discovery/stage_list.hpp"

namespace troupe::discovery {

/// The plan of one request: decides which stages to start next, which to skip, and what to answer.
/// It only decides: the caller passes the time and sends the jobs.
///
///   statistics ─► grammar ─► parser ─► validator        classifier runs beside them
///
/// A stage starts when the result that it needs is there and its predicted cost fits into the time
/// that is left. Grammar and classifier are anytime stages: when they are stopped they return the
/// best result so far, so they start while any time is left. Stages that follow each other and
/// together cost less than `fuse_below` are sent as one job. At `stop_time` running jobs are asked
/// for their best result so far, so that the stages after them still fit. At the deadline the
/// answer is whatever was found.
///
/// If the caller prefers a result of mode FAST to a partial result, the grammar stage runs in FAST
/// when the requested mode does not fit, and is tried once more in FAST after it failed.
class discovery_run {
 public:
  struct options {
    duration fuse_below = std::chrono::microseconds(200);
  };

  /// A job that is to be sent to the router of its first stage.
  struct planned_job {
    stage_list stages;
    duration predicted_cost{0};
    quality_mode mode = quality_mode::balanced;

    friend bool operator==(const planned_job&, const planned_job&) = default;
  };

  /// The report of one stage of a job.
  struct run_report {
    stage_id stage = stage_id::statistics;
    duration elapsed{0};
    bool cut_short = false;
    troupe::error error;
  };

  discovery_run(discovery_request request, const content_hash& input, time_point accepted,
                time_point deadline, const cost_model& costs, options settings);

  using stage_set = std::bitset<all_stages.size()>;

  /// The jobs to start now; none if everything that can run is running or done. The stages in
  /// `isolated` get jobs of their own, because their breakers are not closed.
  [[nodiscard]] std::vector<planned_job> next(time_point now, stage_set isolated = {});

  /// A job has returned. `found` holds the findings that it was sent with and those that it added.
  void answered(const planned_job& job, const findings& found,
                const std::vector<run_report>& reports);

  /// A job has ended with an error.
  void failed(const planned_job& job, const error& error);

  /// Whether no stage runs and no other can be started.
  [[nodiscard]] bool finished() const noexcept { return finished_; }

  /// When running jobs are to be asked for their best result so far.
  [[nodiscard]] time_point stop_time() const noexcept { return stop_time_; }
  [[nodiscard]] time_point deadline() const noexcept { return deadline_; }

  [[nodiscard]] const discovery_request& request() const noexcept { return request_; }
  [[nodiscard]] const content_hash& input() const noexcept { return input_; }
  [[nodiscard]] const findings& found() const noexcept { return found_; }
  [[nodiscard]] const work_size& size() const noexcept { return size_; }

  /// The error of the first stage, in the plan's order, that failed. Its code is `none` if no stage
  /// failed.
  [[nodiscard]] const error& first_error() const noexcept { return first_error_; }

  /// The answer as of `now`. It reports running stages as late and stages that have not started as
  /// skipped.
  [[nodiscard]] discovery_result conclude(time_point now) const;

 private:
  enum class stage_state : std::uint8_t { unwanted, waiting, running, done, given_up };

  struct cost_estimate {
    duration typical{0};
    duration p95{0};  // 95th percentile
  };

  struct stage_plan {
    stage_state state = stage_state::waiting;
    quality_mode mode = quality_mode::balanced;
    cost_estimate cost;
    stage_report report;
  };

  // Throws std::out_of_range if a worker reports a stage that does not exist.
  [[nodiscard]] stage_plan& plan_of(stage_id stage) {
    return plans_.at(static_cast<std::size_t>(stage));
  }
  [[nodiscard]] const stage_plan& plan_of(stage_id stage) const {
    return plans_.at(static_cast<std::size_t>(stage));
  }
  void select_wanted_stages();
  [[nodiscard]] cost_estimate predict(stage_id stage, quality_mode mode,
                                      const cost_model& costs) const;
  void mark_expected_stages();
  [[nodiscard]] bool may_downgrade_to_fast(stage_id stage) const;
  void downgrade_to_fast(std::string reason);
  [[nodiscard]] bool startable(stage_id stage) const;
  void record_error(stage_id stage, const error& error);
  void give_up(stage_id stage, stage_report::outcome outcome, std::string reason);
  void give_up_dependants();
  [[nodiscard]] bool fits(stage_id stage, time_point now);
  [[nodiscard]] duration cost_after(stage_id stage) const;
  [[nodiscard]] planned_job chain_from(stage_id first, time_point now, stage_set isolated);
  void update_stop_time();

  discovery_request request_;
  content_hash input_;
  time_point accepted_;
  time_point deadline_;
  time_point stop_time_;
  duration reserve_;  // time before the deadline that is kept for answering
  options settings_;
  work_size size_;
  std::array<stage_plan, all_stages.size()> plans_;
  cost_estimate fast_grammar_cost_;
  findings found_;
  error first_error_;
  stage_id first_failed_stage_ = stage_id::statistics;  // the stage of `first_error_`
  // Why grammar runs in FAST although another mode was requested. Empty if it does not.
  std::string downgrade_reason_;
  bool fusing_disabled_ = false;  // every stage gets a job of its own
  bool finished_ = false;
};

/// The part of a budget that is kept for answering, which takes one message and one tick of the
/// deadline timer: 5 %, but at least 0.2 ms and at most 20 ms.
[[nodiscard]] duration answer_reserve(duration budget) noexcept;

/// The stage whose result `stage` needs; `nullopt` if it needs none.
[[nodiscard]] std::optional<stage_id> prerequisite_of(stage_id stage) noexcept;

/// Confidence in a result, from 0 to 1: the mean of its parts, multiplied by the fraction of
/// planned stages that are done. The parts, as far as they are there, are the confidence of the
/// format multiplied by the fraction of messages that it parses or that are valid, whichever is less,
/// and the confidence of the classifier.
[[nodiscard]] double confidence_of(const discovery_result& result);

}  // namespace troupe::discovery
