// What docs/design/resilience.md promises about predicted costs, and about jobs that take much longer.

#include <bit>
#include <cmath>
#include <tuple>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/metric_ledger.hpp"

namespace troupe::chaos {

namespace {

/// The logarithm of the ratio of true to usual cost, as coordinator/cost_model.hpp describes it.
struct cost_correction {
  double mean = 0;
  double variance = 0;

  [[nodiscard]] double p95() const { return std::exp2(mean + 1.645 * std::sqrt(variance)); }

  void learn(double ratio) {
    const double deviation = std::log2(ratio) - mean;
    mean = std::clamp(mean + deviation / 8, -6.0, 6.0);
    variance = std::min((variance + deviation * deviation / 8) * 7 / 8, 1.5 * 1.5);
  }
};

/// Gives two stages random costs for inputs of several sizes and modes, and compares each prediction of a
/// new node with a model.
class cost_history {
 public:
  explicit cost_history(node_session& node) : node_(node) {
    // The two in the middle have the same class of size.
    for (const std::uint32_t messages : {31U, 32U, 127U, 128U}) {
      auto request = node.new_strict_request();
      request.input = random_input(node.rng, messages);
      request.only_stages = {stage_id::classifier};
      for (const auto mode : {quality_mode::fast, quality_mode::balanced, quality_mode::accurate}) {
        request.mode = mode;
        cases_.push_back({request, node.ask(request).result().stages});
      }
    }
  }

  void play() {
    auto& rng = node_.rng;
    // One kind of request is so expensive or so cheap that its correction reaches the limit.
    const auto extreme = rng.below(cases_.size());
    const double extreme_ratio = rng.chance(0.5) ? 128 : 1.0 / 256;
    for (int step = 0; step < 100; ++step) {
      const auto index = rng.chance(0.3) ? extreme : rng.below(cases_.size());
      const auto& played = cases_[index];
      set_cost(played, stage_id::statistics, index == extreme ? extreme_ratio : random_ratio());
      set_cost(played, stage_id::grammar, random_ratio());
      rng.chance(0.1) ? call_in_vain(played) : call(played);
      if (step == 60) {  // Its heir keeps what it has learned.
        node_.world().actors().kill(
            {node_.number(), "gateway/coordinators/coordinator-1", actor_kind::coordinator});
      }
      node_.wait(1ms);
    }
  }

 private:
  struct cost_case {
    discovery_request request;
    std::vector<stage_report> first_reports;

    [[nodiscard]] double usual_nanoseconds(stage_id stage) const {
      return static_cast<double>(first_reports[static_cast<std::size_t>(stage)].predicted.count());
    }
  };

  double random_ratio() { return std::exp2(6 * node_.rng.uniform() - 3); }

  void set_cost(const cost_case& played, stage_id stage, double ratio) {
    node_.stage(stage).fixed_cost = duration(std::llround(played.usual_nanoseconds(stage) * ratio));
  }

  cost_correction& correction_of(const cost_case& played, stage_id stage) {
    const auto size_class = std::bit_width(played.request.input->bytes.size()) / 2;
    return corrections_[{stage, played.request.mode, size_class}];
  }

  void learn(const cost_case& played, stage_id stage) {
    const auto cost = static_cast<double>(node_.stage(stage).fixed_cost->count());
    correction_of(played, stage).learn(cost / played.usual_nanoseconds(stage));
  }

  // A stage that fails teaches nothing.
  void call(const cost_case& played) {
    auto request = played.request;
    request.only_stages = {stage_id::grammar};
    request.fallbacks = {fallback::partial};
    const bool fails = node_.rng.chance(0.15);
    if (fails) node_.stage(stage_id::grammar).fixed_error = {errc::grammar_failed, "as drilled"};
    const auto response = node_.ask(request);
    node_.stage(stage_id::grammar).fixed_error = {};
    for (const auto stage : {stage_id::statistics, stage_id::grammar}) {
      const auto expected = played.usual_nanoseconds(stage) * correction_of(played, stage).p95();
      expect_time(response.result().stages[static_cast<std::size_t>(stage)].predicted,
                  duration(std::llround(expected) - 2), 4ns,
                  concat({"the predicted cost of ", to_string(stage)}));
      if (stage == stage_id::statistics || !fails) learn(played, stage);
    }
  }

  // A response that comes too late for its request teaches all the same.
  void call_in_vain(const cost_case& played) {
    auto request = played.request;
    request.only_stages = {stage_id::statistics};
    request.budget = 45ms;
    node_.hang_workers();
    node_.ask(request);
    node_.world().actors().end_hangs();
    node_.wait(1ms);
    learn(played, stage_id::statistics);
  }

  node_session& node_;
  std::vector<cost_case> cases_;
  std::map<std::tuple<stage_id, quality_mode, std::size_t>, cost_correction> corrections_;
};

/// A second worker answers a job that is slow, and the first one is stopped.
void check_hedge(node_session& node) {
  const auto& settings = node.settings;
  if (settings.compute.workers_per_stage < 2 || settings.compute.pool_cost >= node.stage_cost / 2 ||
      std::min(settings.retry.share, settings.retry.hedge_share) < 0.05)
    return;
  auto request = node.new_strict_request();
  request.input = random_input(node.rng, 1000);
  auto& cost = node.stage(stage_id::statistics).fixed_cost;
  cost = node.stage_cost;
  for (int calm = 0; calm < 40; ++calm) node.ask(request);
  cost = 500ms;
  const auto slow = node.send(request);
  node.wait(10us);
  cost = node.stage_cost;
  node.count_answers({slow});
  node.expect(slow->kind() == "whole" && slow->answered - slow->sent < 10 * node.stage_cost,
              "a second worker answers a job that is slow");
  node.wait(1ms);
  if (settings.compute.workers_per_stage >
      std::min(settings.admission.least, settings.bulkhead.concurrent))
    return;
  std::vector<sent_request_ptr> next(settings.compute.workers_per_stage);
  for (auto& sent : next) sent = node.send(request);
  node.count_answers(next);
  for (const auto& sent : next) {
    expect_time(sent->answered - sent->sent, node.stage_cost, 0ns,
                "the time of a job after a hedge, which has freed all workers,");
  }
}

}  // namespace

void drill_costs(node_session& node) {
  if (node.settings.discovery.coordinators > 1) return;  // Each of them learns on its own.
  node.node().restart();
  node.wait_until([&] { return node.node().is_up(); }, 10s, "a node starts again");
  order_stage_breakers(node, "force_closed");
  check_hedge(node);
  cost_history(node).play();
  order_stage_breakers(node, "reset");
  // The next drill finds a node that has learned nothing from these costs.
  node.node().restart();
  node.wait_until([&] { return node.node().is_up(); }, 10s, "a node starts again");
}

}  // namespace troupe::chaos
