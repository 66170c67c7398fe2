// Scores the root cause against the faults that a simulation has injected. TROUPE_RUNS=100 prints the figures of
// docs/guides/tracing.md, and TROUPE_SEED is the first seed. The seeds up to 1000 are for choosing rules and thresholds.

#include <gtest/gtest.h>
#include <troupe/module.hpp>

#include <iostream>

#include "actors/modules/tracing/root_cause.hpp"
#include "runtime/modules/tracing/trace_collector.hpp"
#include "tests/runtime/tracing/drawn_system.hpp"

namespace troupe::tracing {
namespace {

using ranking = std::vector<std::string>;

std::uint64_t variable_or(const char* name, std::uint64_t fallback) {
  const char* const text = secure_getenv(name);
  return text != nullptr ? std::stoull(text) : fallback;
}

/// Collects like the module "tracing" with its defaults, and hands out the spans without the detour over JSON.
struct collecting_module final : node_module {
  explicit collecting_module(const module_context& node)
      : collector(make_collector(node, exporter_setup(), tracing_settings().memory_bytes)) {
    collector->configure({}, make_setup({}, [](const std::string&) { return ""; }).sampling);
  }

  std::shared_ptr<trace_collector> collector;
};

struct traced_run {
  traced_run(std::uint64_t seed, std::uint64_t fault_count) {
    // The systems have errors in the background, which the general rules would report.
    drawn_system system({.seed = seed, .records_traces = false, .checks_general_rules = false},
                        {define_module<collecting_module>("collecting")});
    for (; fault_count > 0; --fault_count) faults.insert(system.inject_fault());
    std::vector<span> spans;
    system.world.require("the traces are read", [&] {
      auto& cluster = system.world.find_module<cluster_handle>("n1");
      cluster.wait_until([](const cluster_view&) { return false; },
                         std::chrono::seconds(3));  // for the last heartbeats
      for (const cluster_view view = cluster.view(); const cluster_member& member : view.members) {
        collectors.push_back(system.world.find_module<collecting_module>(member.name).collector);
        std::ranges::copy(spans_in(collectors.back()->find({}, std::chrono::hours(1))),
                          std::back_inserter(spans));
      }
      return !spans.empty();
    });
    const simulation_report report = system.world.run(drawn_system::run_time);
    EXPECT_TRUE(report.passed()) << report;
    traces = assemble(std::move(spans));
    failures = std::ssize(system.responses) - std::ranges::count(system.responses, errc::none);
  }

  std::map<std::string, std::string> faults;                 // by service
  std::vector<std::shared_ptr<trace_collector>> collectors;  // They own the operations.
  std::vector<trace_tree> traces;
  std::ptrdiff_t failures = 0;
};

ranking by_score(const std::map<std::string, double>& scores) {
  ranking out;
  for (const auto& [service, score] : scores) out.push_back(service);
  std::ranges::stable_sort(out, std::greater{},
                           [&](const std::string& name) { return scores.at(name); });
  return out;
}

/// The slowest span is that with the most own time, since else it would always be the root.
std::map<std::string, ranking> simple_rankings(const std::vector<trace_tree>& traces) {
  std::map<std::string, double> errors;
  std::map<std::string, double> slowest;
  for (const trace_tree& tree : traces) {
    for (const tree_span& each : tree.spans) {
      const std::string service(each.service);
      if (each.data.has_failed() && each.data.source->kind != span_kind::client)
        errors[service] += tree.weight;
      slowest[service] = std::max(slowest[service], in_milliseconds(each.own));
    }
  }
  return {{"most errors", by_score(errors)}, {"slowest span", by_score(slowest)}};
}

struct rule_score {
  std::uint64_t first = 0;
  std::uint64_t among_three = 0;
  std::uint64_t all_among_three = 0;

  void add(ranking services, const traced_run& run) {
    services.resize(3);
    std::size_t found = 0;
    for (const std::string& service : services) found += run.faults.count(service);
    first += run.faults.count(services[0]);
    among_three += found > 0 ? 1U : 0U;
    all_among_three += found == run.faults.size() ? 1U : 0U;
  }
};

TEST(drawn_systems, the_injected_fault_is_found_more_often_than_by_simple_rules) {
  const std::uint64_t runs = variable_or("TROUPE_RUNS", 8);
  std::map<std::string, rule_score> scores;
  for (std::uint64_t count = 0; count < runs; ++count) {
    const std::uint64_t seed = variable_or("TROUPE_SEED", 1001) + count;
    const traced_run run(seed, 1 + seed % 2);
    const root_cause cause = find_root_cause(run.traces);
    auto rankings = simple_rankings(run.traces);
    std::ranges::transform(cause.suspects, std::back_inserter(rankings["trace why"]),
                           &suspect::service);
    for (const auto& [rule, services] : rankings) scores[rule].add(services, run);
    if (!cause.is_known() || !run.faults.contains(cause.suspects[0].service))
      std::cout << fmt::format("seed {}, {}: {}\n", seed, testing::PrintToString(run.faults),
                               cause.summary);
  }
  for (const auto& [rule, score] : scores) {
    std::cout << fmt::format(
        "{:12}  of {} runs: first {}, among three {}, all faults among three {}\n", rule, runs,
        score.first, score.among_three, score.all_among_three);
  }
  EXPECT_GE(scores["trace why"].first, runs * 3 / 4);
  EXPECT_GT(scores["trace why"].first,
            std::max(scores["most errors"].first, scores["slowest span"].first));
}

TEST(drawn_systems, background_errors_are_all_kept_whole_and_name_no_cause) {
  const std::uint64_t runs = variable_or("TROUPE_RUNS", 4);
  std::uint64_t named = 0;
  for (std::uint64_t count = 0; count < runs; ++count) {
    const std::uint64_t seed = variable_or("TROUPE_SEED", 1001) + count;
    const traced_run run(seed, 0);
    const auto is_whole_failure = [](const trace_tree& tree) {
      const auto lacks_callee = [](const tree_span& each) {
        return each.data.has_reply && each.size == 1;
      };
      return tree.root().has_failed() && tree.orphans() == 0 &&
             std::ranges::none_of(tree.spans, lacks_callee);
    };
    EXPECT_EQ(std::ranges::count_if(run.traces, is_whole_failure), run.failures) << "seed " << seed;
    const root_cause cause = find_root_cause(run.traces);
    if (!cause.is_known()) continue;
    ++named;
    std::cout << fmt::format("seed {}: {}\n", seed, cause.summary);
  }
  std::cout << fmt::format("{} of {} runs without a fault name a cause\n", named, runs);
  EXPECT_LE(named, runs / 20);
}

}  // namespace
}  // namespace troupe::tracing
