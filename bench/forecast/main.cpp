// Claim: in 75 to 85 % of the cases where an error budget is exhausted, the true time lies between
// the p10 and the p90 of the forecast (1 000 simulated error processes). This is reported twice:
// for the first warning of each process, and for a random one of all its warnings. The forecast was
// tuned only on seeds 1 to 40 of the first six families. This study uses other seeds, and also
// three families that were not used for tuning.

#include <troupe/support/number_text.hpp>

#include <cmath>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>

#include "bench/forecast/forecast_study.hpp"
#include "runtime/report/svg_chart.hpp"

namespace troupe::bench {
namespace {

constexpr std::uint64_t first_seed = 1001;     // far from the seeds that were used for tuning
constexpr std::size_t forecast_interval = 12;  // one forecast every 2 minutes

double percent(std::size_t count, std::size_t total) {
  return total == 0 ? 0 : 100 * static_cast<double>(count) / static_cast<double>(total);
}

void print(std::string_view name, const study_row& row) {
  std::printf("  %-12s %5zu %9zu %7zu %7.1f %% %5zu %7.1f %% %5zu %6zu %7.2f h\n",
              std::string(name).c_str(), row.cases, row.exhausted, row.warned,
              percent(row.within_band, row.warned), row.open_ended,
              percent(row.sampled_within_band, row.sampled_true), row.sampled_open_ended,
              row.false_alarms, row.median_lead_time());
}

template <class Families>
void study(const Families& families, std::size_t cases) {
  std::printf(
      "  family       cases exhausted  warned | first: held  open | drawn: held  open |  false  "
      "lead (median)\n");
  std::vector<study_row> rows(families.size());
  study_row total;
  for (std::size_t i = 0; i < cases; ++i) {
    const auto index = i % families.size();
    const auto result = play(families[index], first_seed + i / families.size(), forecast_interval);
    rows[index].add(result);
    total.add(result);
  }
  for (std::size_t i = 0; i < families.size(); ++i) print(to_string(families[i]), rows[i]);
  print("all", total);
}

report::curve curve_of(const char* name, const char* color,
                       const std::vector<forecast_point>& points,
                       double (*value)(const forecast_point&)) {
  report::curve out{.name = name, .color = color, .points = {}};
  for (const auto& point : points) out.points.push_back({point.hour, value(point)});
  return out;
}

// Plots the budget spent and the forecast hours until exhaustion beside the true ones.
std::string plot(process_family family, std::uint64_t seed) {
  std::vector<forecast_point> points;
  const auto result = play(family, seed, 30, &points);
  if (points.empty()) return {};
  const double end = points.back().hour;
  const double begin = std::max(0.0, end - 30);
  std::erase_if(points, [&](const forecast_point& point) { return point.hour < begin; });
  auto spent = curve_of("share of the budget", "#1f4e9c", points,
                        [](const forecast_point& point) { return point.budget_spent; });
  auto likely = curve_of("P(exhausted in 24 h)", "#b07a00", points,
                         [](const forecast_point& point) { return point.probability; });
  std::string out =
      "<h2>" + std::string(to_string(family)) + ", seed " + std::to_string(seed) + "</h2>\n<p>" +
      (result.exhausted_at ? "exhausted after " + short_number(*result.exhausted_at) + " h" +
                                 (result.warning ? ", first warning after " +
                                                       short_number(result.warning->hour) + " h"
                                                 : "")
                           : "never exhausted") +
      "</p>\n";
  out += report::to_svg({.title = "budget spent",
                         .from = begin,
                         .to = end,
                         .unit = "h",
                         .min_top = 1,
                         .curves = {spent, likely}});
  report::curve truth{.name = "truth", .color = "#888888", .points = {}, .dashed = true};
  if (result.exhausted_at) {
    for (const auto& point : points)
      truth.points.push_back({point.hour, *result.exhausted_at - point.hour});
  }
  out += report::to_svg(
      {.title = "hours until exhaustion",
       .from = begin,
       .to = end,
       .unit = "h",
       .min_top = 24,
       .curves = {curve_of("p10", "#b3261e", points,
                           [](const forecast_point& p) { return p.exhaustion.p10 - p.hour; }),
                  curve_of("p50", "#1f4e9c", points,
                           [](const forecast_point& p) { return p.exhaustion.p50 - p.hour; }),
                  curve_of("p90", "#17752f", points,
                           [](const forecast_point& p) { return p.exhaustion.p90 - p.hour; }),
                  truth}});
  return out;
}

int write_plots(const char* file) {
  const auto page = report::html_page(
      "budget forecasts",
      "<h1>Forecasts of error budget exhaustion</h1>\n<p>Three of the simulated processes of "
      "bench/forecast; a line that ends at the top leaves the window of 24 h.</p>\n" +
          plot(process_family::ramp, 1003) + plot(process_family::bursts, 1002) +
          plot(process_family::recovering, 1006));
  if (std::ofstream(file) << page) return 0;
  std::fprintf(stderr, "%s: cannot be written\n", file);
  return 1;
}

}  // namespace
}  // namespace troupe::bench

int main(int argc, char** argv) {
  using namespace troupe::bench;
  if (argc == 3 && std::strcmp(argv[1], "--plots") == 0) return write_plots(argv[2]);
  if (argc != 1) {
    std::fprintf(stderr, "usage: bench_budget_forecast [--plots FILE]\n");
    return 2;
  }
  std::printf("1000 processes of the families that it was tuned on, other seeds\n");
  study(tuning_families, 1000);
  std::printf("300 processes of families that it never saw\n");
  study(held_out_families, 300);
}
