#pragma once

#include "actors/apps/discovery/coordinator/discovery_run.hpp"

namespace troupe::discovery {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

constexpr time_point start{};

inline traffic_group_ptr traffic(std::size_t messages, std::size_t bytes_each) {
  auto group = std::make_shared<traffic_group>();
  group->name = "UDP/9";
  group->flows.resize(1);
  group->bytes.resize(messages * bytes_each);
  for (std::size_t i = 0; i < messages; ++i) {
    group->messages.push_back({.flow = 0,
                               .dir = direction::client_to_server,
                               .offset = static_cast<std::uint32_t>(i * bytes_each),
                               .size = static_cast<std::uint32_t>(bytes_each),
                               .since_start = 0ns,
                               .source = i + 1});
  }
  return group;
}

inline discovery_run run_of(traffic_group_ptr input, duration budget,
                            std::vector<stage_id> only = {}) {
  discovery_request request;
  request.input = std::move(input);
  request.budget = budget;
  request.only_stages = std::move(only);
  return {request, {}, start, start + budget, cost_model{}, {}};
}

/// The findings of a worker that succeeds in all stages of the job.
inline findings finished(const discovery_run::planned_job& job, findings so_far) {
  for (const auto stage : job.stages) {
    switch (stage) {
      case stage_id::statistics: so_far.stats = std::make_shared<traffic_statistics>(); break;
      case stage_id::grammar: so_far.grammar = std::make_shared<format>(); break;
      case stage_id::parser: so_far.parse = std::make_shared<parse_report>(); break;
      case stage_id::classifier: so_far.protocol = std::make_shared<classification>(); break;
      case stage_id::validator: so_far.validity = std::make_shared<validation>(); break;
    }
  }
  return so_far;
}

inline std::vector<discovery_run::run_report> reports(const discovery_run::planned_job& job,
                                                      duration elapsed, bool cut_short = false,
                                                      error error = {}) {
  std::vector<discovery_run::run_report> out;
  for (const auto stage : job.stages)
    out.push_back({.stage = stage, .elapsed = elapsed, .cut_short = cut_short, .error = error});
  return out;
}

inline const stage_report& report_of(const discovery_result& result, stage_id stage) {
  return result.stages.at(static_cast<std::size_t>(stage));
}

// The predicted costs of traffic(1000, 200), which `run_with` uses.
constexpr duration statistics_cost = 1'905us;
constexpr duration grammar_cost = 20'150us;
constexpr duration parser_cost = 2'005us;
constexpr duration classifier_cost = 45us;
constexpr duration validator_cost = 3'505us;
// The deadline of a budget of 100 ms, without the reserve for answering.
constexpr time_point end_of_work = start + 95ms;

using planned_jobs = std::vector<discovery_run::planned_job>;

inline discovery_run run_with(discovery_run::options settings, const cost_model& costs = {},
                              discovery_request request = {}) {
  request.input = traffic(1000, 200);
  return {request, {3, 4}, start, start + 100ms, costs, settings};
}

/// Each job returns only its own findings.
inline void complete(discovery_run& run, const planned_jobs& jobs) {
  for (const auto& job : jobs) run.answered(job, finished(job, {}), reports(job, 1ms));
}

/// A run whose statistics and classifier are done.
inline discovery_run run_before_grammar(discovery_run::options settings = {}) {
  auto run = run_with(settings);
  complete(run, run.next(start, discovery_run::stage_set().set()));
  return run;
}

}  // namespace troupe::discovery
