// What docs/guides/sla.md promises about error budgets, sample by sample: states, violations and forecasts, also
// when a metric is no number or the node stands still.

#include "tests/actors/sla/monitor_model.hpp"
#include "tests/chaos/models/idle_node.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::chaos {

namespace {

constexpr duration sample_period = 500ms;

const std::vector<double> latency_bounds{0.1, 0.3, 1, 2.5};

/// The five values of the gauge. The one in the middle is the threshold.
using gauge_levels = std::array<double, 5>;

gauge_levels random_levels(rng& random) {
  constexpr std::array<gauge_levels, 6> choices{{{0, 1, 2, 3, 4},
                                                 {-0.7, -0.1, 0.1, 0.1 + 1e-12, 0.3},
                                                 {-40, -18.4, -18.3, -18.2, 0},
                                                 {-1, -1e-12, 0, 1e-12, 1},
                                                 {-0.9, 0.7 - 1e-12, 0.7, 0.8, 1.1},
                                                 {-5e9, 5e9, 5e9 + 1, 5e9 + 2, 1e19}}};
  return choices[random.below(choices.size())];
}

std::vector<objective> random_objectives(rng& random, const gauge_levels& levels) {
  const auto any_comparison = [&] { return static_cast<comparison>(random.below(5)); };
  const metric_selector latency{"drill_latency_seconds", {}};
  const metric_selector good{"drill_good_total", {}};
  const metric_selector all{"drill_all_total", {}};
  constexpr auto counter = metric_kind::counter;
  std::vector<objective> out{
      {.name = "events", .metric = good, .of = all, .kind = counter, .by = aggregation::share},
      {.name = "level",
       .metric = {"drill_level", {}},
       .of = {},
       .op = any_comparison(),
       .threshold = levels[2]},
      {.name = "speed",
       .metric = good,
       .of = {},
       .kind = counter,
       .by = aggregation::rate,
       .op = any_comparison(),
       .threshold = random.chance(0.5) ? 4.0 : 0.0},
      {.name = "success",
       .metric = good,
       .of = all,
       .kind = counter,
       .by = aggregation::ratio,
       .op = any_comparison(),
       .threshold = random.chance(0.5) ? 0.9 : 1.0},
      {.name = "latency",
       .metric = latency,
       .of = {},
       .kind = metric_kind::histogram,
       .by = aggregation::quantile,
       .quantile = std::array{0.25, 0.5, 0.9, 0.999}[random.below(4)],
       .op = any_comparison(),
       .threshold = std::array{0.2, 1.0, 2.5}[random.below(3)]},
      {.name = "in_time",
       .metric = latency,
       .of = {},
       .kind = metric_kind::histogram,
       .by = aggregation::share,
       .threshold = latency_bounds[random.below(latency_bounds.size())]}};
  out.front().op = comparison::at_least;
  constexpr std::array<duration, 8> windows{2min, 2min, 125s, 125s, 5min, 1445s, 1h, 24h};
  for (auto& definition : out) {
    definition.window = windows[random.below(windows.size())];
    // No count lies exactly at the edge of such a target.
    definition.target = 0.6 + 0.39 * random.uniform();
    definition.page_factor = 1.1 + 0.8 * random.uniform();
    definition.ticket_factor = 1.1 + 0.8 * random.uniform();
  }
  return out;
}

void compare_forecast(const monitor_model& model, const objective_status& status) {
  const auto expect_near = [&](double actual, double expected, const char* subject) {
    if (std::abs(actual - expected) > 1e-4)
      node_session::expect_equal(actual, expected, subject + status.definition.name);
  };
  expect_near(status.exhaustion_probability, model.forecast.probability,
              "the probability of the exhaustion of ");
  const std::array times{status.exhausted_p10, status.exhausted_p50, status.exhausted_p90};
  for (std::size_t index = 0; index < times.size(); ++index) {
    expect_near(std::chrono::duration<double>(times[index].value_or(-1s)).count(),
                model.forecast.seconds[index], "a time until the exhaustion of ");
  }
}

void compare_violations(const objective_status& expected, const objective_status& status) {
  node_session::expect(status.violations_total == expected.violations_total &&
                           status.violations.size() == expected.violations.size(),
                       status.definition.name + " counts its violations, and lists the last 32");
  for (std::size_t index = 0; index < status.violations.size(); ++index) {
    const auto& [begin, end, worst] = expected.violations[index];
    const auto& listed = status.violations[index];
    node_session::expect(listed.begin == begin && listed.end == end,
                         "a violation lasts as long as its budget is exhausted");
    node_session::expect_equal(listed.worst, worst, "the worst value of a violation");
  }
}

/// The window is divided into at most 144 stretches, from its end.
void compare_stretches(const monitor_model& model, const objective_status& status) {
  const auto length =
      static_cast<std::size_t>((status.definition.window - 1ns) / (144 * slice_time) + 1);
  auto left = model.window();
  node_session::expect(status.history.size() == (left.size() + length - 1) / length,
                       "the history of an objective covers its window");
  for (auto stretch = status.history.rbegin(); stretch != status.history.rend(); ++stretch) {
    const auto slices = left.last(std::min(length, left.size()));
    std::optional<double> worst;
    for (auto slice = slices.rbegin(); slice != slices.rend(); ++slice)
      model.keep_worst(worst, slice->value);
    node_session::expect(
        stretch->age == slice_time * static_cast<int>(model.window().size() - left.size()) &&
            static_cast<double>(stretch->good) == sum_of(slices).good &&
            static_cast<double>(stretch->bad) == sum_of(slices).bad,
        "each stretch of a history has the events of its slices");
    node_session::expect_equal(stretch->worst.value_or(-1), worst.value_or(-1),
                               "the worst value of a stretch");
    left = left.first(left.size() - slices.size());
  }
}

void compare_report(const monitor_model& model, const objective_status& status) {
  const auto& expected = model.status;
  const auto& name = status.definition.name;
  node_session::expect_equal(static_cast<double>(status.samples),
                             static_cast<double>(expected.samples),
                             "the number of samples of " + name);
  node_session::expect(status.missing == 0 && status.unusable == expected.unusable,
                       name + " counts the samples that it cannot use");
  node_session::expect(status.silent == expected.silent,
                       name + " is silent after a minute without a usable sample");
  compare_stretches(model, status);
  node_session::expect_equal(status.value.value_or(-1), expected.value.value_or(-1),
                             "the value of " + name);
  node_session::expect_equal(status.budget_spent, model.budget_spent(),
                             "the spent budget of " + name);
  node_session::expect(status.pages == expected.pages && status.tickets == expected.tickets,
                       name + " alerts exactly if it burns too fast");
  for (const auto rate : {&objective_status::page_long, &objective_status::page_short,
                          &objective_status::ticket_long, &objective_status::ticket_short})
    node_session::expect_equal(status.*rate, expected.*rate, "a burn rate of " + name);
  compare_forecast(model, status);
  node_session::expect_equal(to_string(status.state), to_string(expected.state),
                             "the state of " + name);
  compare_violations(expected, status);
}

/// Changes the metrics between each two samples.
class budget_history {
 public:
  explicit budget_history(node_session& node)
      : node_(node),
        core_(node.node().core()),
        level_(core_.own_metrics().gauge("drill_level", "One of five levels, or no number.", {})),
        good_(core_.own_metrics().counter("drill_good_total", "Good events.", {})),
        all_(core_.own_metrics().counter("drill_all_total", "All events.", {})),
        latency_(core_.own_metrics().histogram("drill_latency_seconds", "Latencies.",
                                               latency_bounds, {})),
        levels_(random_levels(node.rng)) {}

  void play() {
    auto objectives = random_objectives(node_.rng, levels_);
    const bool flaps = node_.rng.chance(0.3);
    if (flaps) objectives.front().window = 2min;
    begin(objectives);
    const auto warnings = logged_warnings();
    for (int step = 0; step < 500; ++step) {
      if (step % 50 == 0 && node_.rng.chance(0.6)) choose_phase();
      if (flaps && step > 100) {
        steer_to_edge();
      } else {
        add_random_events();
      }
      change_level(step);
      observe_latencies();
      node_.rng.chance(0.005) ? stand_still() : node_.wait(sample_period / 2);
      compare_sample();
      node_.wait(sample_period / 2);
    }
    node_.expect_equal(logged_warnings() - warnings, warnings_,
                       "the number of warnings about objectives in the log");
    watch(node_.settings.objectives);
  }

 private:
  struct watched_objective {
    monitor_model model;
    int unreported_samples = 1;
    std::pair<objective_state, bool> reported = {objective_state::ok, false};  // and the silence
  };

  [[nodiscard]] time_point node_time() const { return node_.node().clock().at(node_.now()); }

  [[nodiscard]] double logged_warnings() const {
    auto warnings = node_.node().observed().warnings;
    return warnings["objective_changed"];
  }

  void watch(const std::vector<objective>& objectives) {
    auto wanted = node_.settings;
    wanted.objectives = objectives;
    const auto report = node_.reload(wanted);
    node_.expect(static_cast<bool>(report),
                 "a reload of the objectives succeeds" + (report ? "" : report.error().text));
    node_.wait(0s);
  }

  // The first report shows when samples are taken. The history begins between two of them.
  void begin(const std::vector<objective>& objectives) {
    level_(0);
    auto first = objectives.front();
    first.name = "clock";
    watch({first});
    node_.wait(2 * slice_time);
    node_.wait(sample_period * 3 / 2 -
               (node_time() - core_.objectives().at(0)->time) % sample_period);
    watch(objectives);
    for (const auto& definition : objectives) {
      watched_.push_back({monitor_model(definition)});
      watched_.back().model.add(sample_for(definition), node_time());
    }
  }

  void choose_phase() {
    auto& rng = node_.rng;
    max_events_ = rng.chance(0.2) ? 0 : rng.chance(0.7) ? 5 : 200;
    error_rate_ = rng.chance(0.4) ? 0 : std::pow(rng.uniform(), 3);
    usual_level_ = rng.below(5);
  }

  void add_events(double good, double all) {
    good_(good);
    all_(all);
    counters_.value += good;
    counters_.of += all;
  }

  void add_random_events() {
    const double all = node_.rng.between(0, max_events_);
    const double good = all - std::floor(all * error_rate_ + node_.rng.uniform());
    // Now and then good events are counted a sample too late.
    const double delayed = error_rate_ > 0 && node_.rng.chance(0.03) ? good : 0;
    add_events(good - delayed + std::exchange(delayed_events_, delayed), all);
  }

  // The budget of the first objective is exhausted again and again.
  void steer_to_edge() {
    const auto& model = watched_.front().model;
    const auto total = sum_of(model.window());
    const double target = model.status.definition.target;
    const double surplus = total.bad - (1 - target) * total.all();
    const double good = surplus > 0 ? std::ceil((surplus + 1) / (1 - target)) : 0;
    add_events(good, good + (surplus > 0 ? 1 : std::ceil(-surplus / target) + 1));
  }

  void change_level(int step) {
    if (step > 0 && node_.rng.chance(0.005)) broken_until_ = step + node_.rng.between(1, 180);
    gauge_.value = levels_[node_.rng.chance(0.05) ? node_.rng.below(5) : usual_level_];
    if (step < broken_until_)
      gauge_.value = std::array{std::nan(""), HUGE_VAL, -HUGE_VAL}[node_.rng.below(3)];
    level_(gauge_.value);
  }

  // Each observation lies exactly on the bound of its bucket, or beyond all bounds.
  void observe_latencies() {
    for (int left = node_.rng.between(0, std::min(max_events_, 2)); left > 0; --left) {
      auto bucket = node_.rng.chance(error_rate_) ? node_.rng.below(5) : usual_level_;
      latency_(bucket < latency_bounds.size() ? latency_bounds[bucket] : 60);
      for (; bucket < histogram_.cumulative.size(); ++bucket) ++histogram_.cumulative[bucket];
    }
  }

  [[nodiscard]] const metric_sample& sample_for(const objective& definition) const {
    if (definition.kind == metric_kind::histogram) return histogram_;
    return definition.kind == metric_kind::gauge ? gauge_ : counters_;
  }

  // The next sample comes this much later.
  void stand_still() {
    constexpr std::array<duration, 5> gaps{15s, 40s, 1min - sample_period, 1min, 150s};
    node_.node().pause();
    node_.wait(gaps[node_.rng.below(gaps.size())] + sample_period / 2);
    node_.node().resume();
    node_.wait(0s);
  }

  void compare_sample() {
    const auto statuses = core_.objectives();
    for (std::size_t index = 0; index < watched_.size(); ++index) {
      auto& [model, unreported_samples, reported] = watched_[index];
      const bool is_due =
          model.add(sample_for(model.status.definition), node_time()) || ++unreported_samples == 60;
      const auto& status = *statuses.at(index);
      node_.expect(
          (status.time == node_time()) == is_due,
          "an objective reports each slice, bad events at once, and else every 60 samples");
      if (!is_due) continue;
      unreported_samples = 0;
      compare_report(model, status);
      const auto earlier = std::exchange(reported, {status.state, status.silent});
      if (reported != earlier && (status.state != objective_state::ok || status.silent))
        ++warnings_;
    }
  }

  node_session& node_;
  detail::discovery_core& core_;
  telemetry::custom_metrics::recorder level_, good_, all_, latency_;
  gauge_levels levels_;
  std::vector<watched_objective> watched_;
  metric_sample gauge_, counters_;
  metric_sample histogram_{.bounds = latency_bounds, .cumulative = {0, 0, 0, 0, 0}};
  int max_events_ = 200;  // in a step
  double error_rate_ = 0;
  std::size_t usual_level_ = 2;
  int broken_until_ = 0;  // the step from which the gauge is a number again
  double delayed_events_ = 0;
  double warnings_ = 0;
};

TEST(the_budgets_of_a_node, follow_their_model_sample_by_sample) {
  on_idle_nodes(sample_size(4, 40), "{}", [](node_session& node) { budget_history(node).play(); });
}

}  // namespace
}  // namespace troupe::chaos
