// What docs/guides/sla.md promises. Objectives of each aggregation watch metrics that the test sets slice by
// slice, and their reports are compared with a model.

#include <algorithm>
#include <cmath>
#include <numeric>
#include <sstream>
#include <utility>

#include "tests/actors/sla/objective_model.hpp"
#include "tests/chaos/models/idle_node.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::chaos {

namespace {

/// Sets the metrics of the test. Each slice has ten events, of which some are bad.
class metric_source {
 public:
  explicit metric_source(telemetry::custom_metrics& metrics)
      : depth_(metrics.gauge("drill_depth", "The bad events of this slice.", {})),
        good_(metrics.counter("drill_total", "Events.", {{"outcome", "good"}})),
        bad_(metrics.counter("drill_total", "Events.", {{"outcome", "bad"}})),
        seconds_(metrics.histogram("drill_seconds", "Good events take 0.5 s, and bad ones 1.5 s.",
                                   {1, 2}, {})) {}

  void add_events(int bad) {
    depth_(bad);
    good_(10 - bad);
    bad_(bad);
    for (int event = 0; event < 10; ++event) seconds_(event < bad ? 1.5 : 0.5);
  }
  void reset_gauge() { depth_(0); }

 private:
  telemetry::custom_metrics::recorder depth_, good_, bad_, seconds_;
};

std::vector<objective_model> make_models(rng& random) {
  const metric_selector all{"drill_total", {}};
  const metric_selector bad{"drill_total", {{"outcome", "bad"}}};
  const metric_selector seconds{"drill_seconds", {}};
  std::vector<objective> objectives{
      {.name = "gauge", .metric = {"drill_depth", {}}, .of = {}, .threshold = 2},
      {.name = "rate",
       .metric = bad,
       .of = {},
       .kind = metric_kind::counter,
       .by = aggregation::rate,
       .threshold = 0.27},
      {.name = "ratio",
       .metric = bad,
       .of = all,
       .kind = metric_kind::counter,
       .by = aggregation::ratio,
       .threshold = 0.25},
      {.name = "quantile",
       .metric = seconds,
       .of = {},
       .kind = metric_kind::histogram,
       .by = aggregation::quantile,
       .quantile = 0.75,
       .threshold = 1},
      {.name = "counted",
       .metric = {"drill_total", {{"outcome", "good"}}},
       .of = all,
       .kind = metric_kind::counter,
       .by = aggregation::share},
      {.name = "observed",
       .metric = seconds,
       .of = {},
       .kind = metric_kind::histogram,
       .by = aggregation::share,
       .threshold = 1}};
  std::vector<objective_model> out;
  for (auto& definition : objectives) {
    definition.window = random.chance(0.5) ? 3min : 3h;
    definition.target = random.chance(0.5) ? 0.77 : 0.93;
    definition.page_factor = 2.9;
    definition.ticket_factor = 1.9;
    out.push_back({std::move(definition)});
  }
  return out;
}

/// `bad_events` is empty for a slice without any events.
void add_slice(objective_model& model, std::optional<int> bad_events) {
  const auto method = model.definition.by;
  if (!bad_events && method != aggregation::value && method != aggregation::rate)
    return model.slices.push_back({});
  const double bad = bad_events.value_or(0);
  switch (method) {
    case aggregation::value: model.value = bad; break;
    case aggregation::rate:
    case aggregation::ratio: model.value = bad / 10; break;
    case aggregation::quantile:
      model.value = bad <= 2.5 ? 7.5 / (10 - bad) : 1 + (bad - 2.5) / bad;
      break;
    case aggregation::share:
      model.value = 1 - bad / 10;
      return model.slices.push_back({10 - bad, bad});
  }
  model.slices.push_back(bad > 2 ? objective_model::counts{0, 1} : objective_model::counts{1, 0});
}

void compare_burn(const objective_model& model, const objective_status& status,
                  const metrics_page& metrics) {
  const auto& rules = model.definition;
  const auto check = [&](const char* window, double reported, duration time) {
    const auto expected = model.burn_rate(time);
    const auto subject = concat({"the burn rate ", window, " of ", rules.name});
    node_session::expect_equal(reported, expected, subject);
    node_session::expect_equal(metrics.sum("troupe_objective_burn_rate",
                                           concat({"\"", rules.name, "\",window=\"", window})),
                               expected, "the metric for " + subject);
    return expected;
  };
  const auto page_long =
      check("page_long", status.page_long, std::max<duration>(rules.window / 720, 1min));
  const auto page_short = check("page_short", status.page_short, rules.window / 8640);
  const auto ticket_long =
      check("ticket_long", status.ticket_long, std::max<duration>(rules.window / 120, 1min));
  const auto ticket_short = check("ticket_short", status.ticket_short, rules.window / 1440);
  node_session::expect(
      status.pages == (std::min(page_long, page_short) > rules.page_factor) &&
          status.tickets == (std::min(ticket_long, ticket_short) > rules.ticket_factor),
      rules.name + " alerts exactly if both of its windows burn too fast");
}

void compare_state(const objective_status& status) {
  const auto expect = [&](bool holds, const char* rule) {
    node_session::expect(holds, concat({status.definition.name, " ", rule}));
  };
  const bool is_violated = status.state == objective_state::violated;
  expect(is_violated == (status.budget_spent > 1),
         "is violated exactly if its budget is exhausted");
  expect(is_violated == (!status.violations.empty() && !status.violations.back().end),
         "has an open violation exactly if it is violated");
  expect(status.violations.size() == status.violations_total, "lists its violations");
  const auto chance = status.exhaustion_probability;
  expect(chance >= 0 && chance <= 1 && (!is_violated || chance == 1),
         "forecasts a probability, which is 1 after the exhaustion");
  expect(status.state != objective_state::ok || !(status.pages || status.tickets || chance >= 0.5),
         "is at risk if it alerts");
  expect(
      status.exhausted_p10 <= status.exhausted_p50 && status.exhausted_p50 <= status.exhausted_p90,
      "forecasts times in their order");
  const auto add_bad = [](std::uint64_t sum, const objective_stretch& stretch) {
    return sum + stretch.bad;
  };
  const auto add_good = [](std::uint64_t sum, const objective_stretch& stretch) {
    return sum + stretch.good;
  };
  expect(std::accumulate(status.history.begin(), status.history.end(), std::uint64_t{0}, add_bad) ==
                 status.bad &&
             std::accumulate(status.history.begin(), status.history.end(), std::uint64_t{0},
                             add_good) == status.good,
         "has a history that adds up");
  expect(!status.silent && status.samples > 0 && status.unusable == 0, "has usable samples");
}

/// The metrics and the health of an objective say the same as its status.
void compare_pages(const objective_status& status, const metrics_page& metrics,
                   const std::map<std::string, std::string>& health) {
  const auto& name = status.definition.name;
  const auto expect_metric = [&](const char* metric, std::string_view labels, double expected) {
    const auto shown = metrics.sum(concat({"troupe_objective_", metric}), labels);
    node_session::expect_equal(shown, expected, concat({"the metric ", metric, " with ", labels}));
  };
  const auto label = concat({"objective=\"", name, "\""});
  expect_metric("state", label, static_cast<double>(status.state));
  expect_metric("compliance", label, status.compliance());
  expect_metric("budget_spent", label, status.budget_spent);
  expect_metric("exhaustion_probability", label, status.exhaustion_probability);
  for (const auto& [quantile, time] : {std::pair{"0.1", status.exhausted_p10},
                                       {"0.5", status.exhausted_p50},
                                       {"0.9", status.exhausted_p90}}) {
    expect_metric("exhaustion_seconds", concat({quantile, "\",", label}),
                  time ? std::chrono::duration<double>(*time).count() : HUGE_VAL);
  }
  // The counters continue those of an earlier objective of this name, but this test is the first to use it.
  expect_metric("violations_total", label, static_cast<double>(status.violations_total));
  for (const auto& [outcome, count] : {std::pair{"used", status.samples},
                                       {"missing", status.missing},
                                       {"unusable", status.unusable}}) {
    expect_metric("samples_total", concat({label, ",outcome=\"", outcome}),
                  static_cast<double>(count));
  }
  const bool is_well = status.state == objective_state::ok && !status.silent;
  node_session::expect_equal(health.at("objective " + name),
                             status.state == objective_state::violated ? "unhealthy"
                             : is_well                                 ? "healthy"
                                                                       : "degraded",
                             "the health of the objective " + name);
}

/// A window of 3 minutes has one stretch for each slice.
void compare_history(const objective_model& model, const objective_status& status) {
  if (model.definition.window != 3min) return;
  const auto& name = model.definition.name;
  node_session::expect(slice_time * static_cast<int>(status.history.size()) == model.covered(),
                       name + " has a stretch for each slice");
  auto index = model.slices.size() - status.history.size();
  for (const auto& stretch : status.history) {
    const auto age = slice_time * static_cast<int>(model.slices.size() - index - 1);
    const auto& value = model.values[index];
    node_session::expect(stretch.age == age &&
                             static_cast<double>(stretch.bad) == model.slices[index].bad &&
                             stretch.worst.has_value() == value.has_value(),
                         name + " shows each slice in its history");
    // The first slice has up to two samples less than the others, which changes a rate.
    if (value && index > 0)
      node_session::expect_equal(*stretch.worst, *value, "a value in the history of " + name);
    ++index;
  }
}

/// An objective stays at risk for a minute after the last sign of it. Called after each slice.
void compare_risk(objective_model& model, const objective_status& status, int slice) {
  // The state of a share also changes within a slice.
  if (model.definition.by == aggregation::share) return;
  if (model.is_violated || status.pages || status.tickets || status.exhaustion_probability >= 0.5)
    model.last_risky_slice = slice;
  const auto calm_time =
      model.last_risky_slice ? (slice - *model.last_risky_slice) * slice_time : 1h;
  if (calm_time == 1min) return;  // The samples need not be exactly a second apart.
  node_session::expect((status.state == objective_state::ok) == (calm_time > 1min),
                       model.definition.name + " is ok exactly if it had no risk for a minute");
}

void compare(const objective_model& model, const objective_status& status,
             const metrics_page& metrics) {
  const auto& rules = model.definition;
  const auto [good, bad] = model.last(rules.window);
  node_session::expect_equal(static_cast<double>(status.good), good,
                             "the number of good events of " + rules.name);
  node_session::expect_equal(static_cast<double>(status.bad), bad,
                             "the number of bad events of " + rules.name);
  // The first slice has up to two samples less than the others.
  if (rules.by != aggregation::rate || model.slices.size() > 1)
    node_session::expect_equal(status.value.value_or(-1), model.value,
                               "the value of " + rules.name);
  node_session::expect(status.covered == model.covered(),
                       rules.name + " says how much of its window it covers");
  node_session::expect_equal(status.budget_spent, model.budget_spent(),
                             "the spent budget of " + rules.name);
  compare_burn(model, status, metrics);
  compare_state(status);
  compare_history(model, status);
  // The bad events of a share count before their slice ends, so its violations can be shorter than a slice.
  if (rules.by != aggregation::share) {
    node_session::expect_equal(static_cast<double>(status.violations_total), model.violations,
                               "the number of violations of " + rules.name);
  }
}

/// The metric was bad, and has not been a number for more than a minute.
void check_broken(const objective_status& status) {
  node_session::expect(
      status.silent && status.unusable > 0 && status.state == objective_state::violated,
      "an objective stays violated when its metric is no longer a number");
  node_session::expect(status.violations.size() == 1 && status.violations[0].worst == 9,
                       "a violation has the worst value");
}

void check_logged_changes(const std::string& lines) {
  node_session::expect(lines.find("!objective=missing state=ok silent=yes") != lines.npos &&
                           lines.find("!objective=broken state=violated silent=no") != lines.npos,
                       "the log warns of objectives that are silent or violated");
  std::istringstream input(lines);
  for (std::string line; std::getline(input, line, ';');) {
    node_session::expect(line.starts_with('!') == (line.find("state=ok silent=no") == line.npos),
                         "each change of an objective but its recovery is a warning");
  }
}

/// Each reload adds, keeps, changes or removes each of three objectives.
void check_reloads(node_session& node) {
  auto wanted = node.settings;
  std::map<std::string, double> incarnations;  // by path
  for (int round = 0; round < 5; ++round) {
    const auto earlier = std::exchange(wanted.objectives, {});
    for (const auto* name : {"first", "second", "third"}) {
      if (node.rng.chance(0.25)) continue;
      wanted.objectives.push_back({.name = name,
                                   .metric = {"troupe_ready", {}},
                                   .of = {},
                                   .threshold = node.rng.chance(0.5) ? 2.0 : 3.0});
    }
    node.expect(static_cast<bool>(node.reload(wanted)), "each reload of the objectives succeeds");
    node.wait(node.rng.chance(0.5) ? 1ms : slice_time + 1s);
    std::vector<objective> watched;
    for (const auto& status : node.node().core().objectives())
      watched.push_back(status->definition);
    node.expect(std::ranges::is_permutation(watched, wanted.objectives),
                "a node watches the objectives of its last reload, as they are defined there");
    const auto before = std::exchange(incarnations, {});
    const auto tree = node.page("GET /v1/tree");
    for (const auto& entry : tree.at("entries")) {
      const std::string path = entry.at("path");
      if (path.starts_with("sla/objective-")) incarnations[path] = entry.at("incarnation");
    }
    node.expect(incarnations.size() == watched.size(), "each objective has exactly one monitor");
    for (const auto& definition : watched) {
      const auto path = "sla/objective-" + definition.name;
      const bool is_kept = before.contains(path) && before.at(path) == incarnations.at(path);
      node.expect(is_kept == (std::ranges::count(earlier, definition) > 0),
                  "a reload replaces exactly the monitors of objectives that have changed");
    }
  }
}

void check_objectives(node_session& node) {
  auto& core = node.node().core();
  const auto time_in_slice = [&] {
    return node.node().clock().at(node.now()).time_since_epoch() % slice_time;
  };
  log_watch log(node);
  metric_source source(core.own_metrics());
  auto models = make_models(node.rng);
  auto wanted = node.settings;
  wanted.objectives = {{.name = "missing", .metric = {"drill_nothing", {}}, .of = {}}};
  for (const auto& model : models) wanted.objectives.push_back(model.definition);
  const auto broken_gauge =
      core.own_metrics().gauge("drill_broken", "Bad, and later no number.", {});
  wanted.objectives.push_back(
      {.name = "broken", .metric = {"drill_broken", {}}, .of = {}, .threshold = 2, .window = 3min});
  node.wait(slice_time - time_in_slice() + 1s);
  node.expect(static_cast<bool>(node.reload(wanted)), "a reload of the objectives succeeds");
  const auto error_rate = node.rng.uniform() * 0.6;
  // The events may end early, so that the shorter windows become empty again.
  const bool falls_idle = node.rng.chance(0.4);
  for (int slice = 0; slice < (falls_idle ? 25 : 22); ++slice) {
    const auto bad = node.rng.chance(error_rate) ? static_cast<int>(node.rng.between(1, 10)) : 0;
    node.wait(4s);  // A new metric is found within a few samples.
    const bool has_events = slice == 0 || (falls_idle ? slice < 5 : node.rng.chance(0.9));
    if (has_events) source.add_events(bad);
    for (auto& model : models) {
      add_slice(model, has_events ? std::optional(bad) : std::nullopt);
      model.finish_slice();
    }
    broken_gauge(slice < 5 ? 9 : std::nan(""));
    node.wait(1s);
    source.reset_gauge();
    // Their heirs keep what they have counted.
    if (slice == 5)
      node.world().actors().kill({node.number(), "sla/objective-counted", actor_kind::monitor});
    node.wait(slice_time - time_in_slice() + 1s);
    const auto statuses = core.objectives();
    node.expect(statuses.size() == wanted.objectives.size(),
                "a node watches the objectives of its last reload");
    for (std::size_t index = 0; index < models.size(); ++index)
      compare_risk(models[index], *statuses[index + 1], slice);
    if (slice == 15) check_broken(*statuses.back());
    if (slice % 3 != 0) continue;
    node.expect(statuses[0]->silent == (slice > 5) || slice == 6,
                "an objective is silent after a minute without its metric");
    const auto metrics = node.metrics();
    for (std::size_t index = 0; index < models.size(); ++index)
      compare(models[index], *statuses[index + 1], metrics);
    const auto health = node.health();
    for (const auto& status : statuses) compare_pages(*status, metrics, health);
  }
  node.expect_equal(node.health()["objective missing"], "degraded",
                    "the health of an objective without its metric");
  check_logged_changes(log.take("objective_changed"));
  node.expect(static_cast<bool>(node.reload(node.settings)),
              "a reload of the earlier objectives succeeds");
  node.expect(std::isnan(node.metrics().sum("troupe_objective_state", "\"gauge\"")),
              "an objective that was removed has no state");
}

void check_deadlines(node_session& node) {
  const auto window = node.settings.sla.window;
  const auto expect_ratio = [&](double ratio, std::string_view moment) {
    node.expect_equal(node.metrics().sum("troupe_sla_in_time_share"), ratio,
                      concat({"the fraction of answers in time ", moment}));
    node.expect_equal(node.health()["deadlines"],
                      ratio >= node.settings.sla.objective ? "healthy" : "degraded",
                      concat({"the health of the deadlines ", moment}));
  };
  node.wait(window + 1s);
  expect_ratio(1, "on an idle node");
  const auto good = node.rng.between(1, 5);
  const auto failed = node.rng.between(1, 3);
  auto& stage = node.stage(stage_id::statistics);
  for (auto left = good; left > 0; --left) node.ask(node.new_strict_request());
  stage.fixed_error = {errc::statistics_failed, "nothing can be said about this input"};
  for (auto left = failed; left > 0; --left) node.ask(node.new_strict_request());
  stage.fixed_error = {};
  node.ask({});  // A request without input is its caller's fault, and does not count.
  auto hopeless = node.new_request();
  hopeless.budget = 0ns;
  node.ask(hopeless);
  node.wait(1s);
  const auto ratio = static_cast<double>(good) / static_cast<double>(good + failed + 1);
  expect_ratio(ratio, "after failures");
  if (node.rng.chance(0.5))
    node.world().actors().kill({node.number(), "sla/deadlines", actor_kind::monitor});
  node.wait(window - window / 60 - 1s - 100ms);
  expect_ratio(ratio, "at the end of the window");
  node.wait(window / 60 + 1s);
  expect_ratio(1, "when the failures have left the window");
}

TEST(the_objectives_of_a_node, are_those_of_its_last_reload) {
  on_idle_nodes(sample_size(4, 40), "{}", check_reloads);
}

TEST(the_objectives_of_a_node, report_each_slice_as_their_models_say) {
  on_idle_nodes(sample_size(4, 40), "{}", check_objectives);
}

TEST(the_deadline_monitor, counts_a_failure_for_exactly_its_window) {
  on_idle_nodes(sample_size(4, 20), "{sla.objective: 0.95, sla.window: 15s}", check_deadlines);
}

}  // namespace
}  // namespace troupe::chaos
