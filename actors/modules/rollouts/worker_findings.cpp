#include "actors/modules/rollouts/worker_findings.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

// By Ville's inequality, the ratio of an equal version ever reaches 100 with a probability of 1 % at most.
constexpr double proving_ratio = 100;
constexpr double suspicious_ratio = 2;
constexpr store_time max_sample_age = 10s;  // of a node that lives
constexpr double mebibyte = 1U << 20U;
constexpr double min_growth_bytes = 8 * mebibyte;
constexpr double seconds_of_day = 86'400;

void add_workers(arm_workers& total, const arm_workers& part, bool is_alive) {
  total.calls += part.calls;
  total.process_seconds += part.process_seconds;
  total.crashes += part.crashes;
  total.last_crash = std::max(total.last_crash, part.last_crash);
  total.resident_bytes += is_alive ? part.resident_bytes : 0;
  total.max_growth_bytes = std::max(total.max_growth_bytes, part.max_growth_bytes);
}

// A crash may come with a call or with time, so an equal canary may have the larger of its two fractions of them.
// An active version without processes is taken to have as many.
double fair_fraction(const arm_workers& canary, const arm_workers& active) {
  const double of_calls = static_cast<double>(canary.calls) /
                          std::max(1.0, static_cast<double>(canary.calls + active.calls));
  const double of_time =
      active.process_seconds > 0
          ? canary.process_seconds / (canary.process_seconds + active.process_seconds)
          : 0.5;
  return std::max(of_calls, of_time);
}

// How much likelier the crashes are if the canary has 3, 10 or 100 times as many as is fair.
double likelihood_ratio(const arm_workers& canary, const arm_workers& active) {
  constexpr std::array factors{3.0, 10.0, 100.0};
  const double fraction = fair_fraction(canary, active);
  double sum = 0;
  for (const double factor : factors) {
    sum += std::exp(static_cast<double>(canary.crashes) * std::log(factor) -
                    static_cast<double>(canary.crashes + active.crashes) *
                        std::log1p(fraction * (factor - 1)));
  }
  return sum / factors.size();
}

// A suspicion ends when the canary has run for five of its mean intervals without a further crash.
void compare_crashes(worker_findings& out, const rollout& running, const std::string& primary,
                     store_time now) {
  const arm_workers& canary = out.canary;
  const double ratio = likelihood_ratio(canary, out.active);
  if (canary.crashes < 2 || ratio < suspicious_ratio) return;
  const store_time interval =
      (canary.last_crash - running.started) / static_cast<store_time::rep>(canary.crashes);
  if (ratio < proving_ratio &&
      now - canary.last_crash >= std::clamp<store_time>(5 * interval, 30s, 10min))
    return;
  (ratio < proving_ratio ? out.suspicion : out.proof) =
      concat({"the workers of ", running.versions.front(), " have crashed ",
              std::to_string(canary.crashes), " times in ", std::to_string(canary.calls),
              " calls, against ", std::to_string(out.active.crashes), " in ",
              std::to_string(out.active.calls), " of ", primary});
}

// What the active version has gained may be a cache, which the canary has yet to fill. It fills faster in a process
// that gets more calls.
double explained_growth_bytes(const arm_workers& canary, const arm_workers& active) {
  const double load = static_cast<double>(canary.calls) * active.process_seconds /
                      std::max(1.0, static_cast<double>(active.calls) * canary.process_seconds);
  return min_growth_bytes +
         1.25 * std::max(1.0, load) * static_cast<double>(active.max_growth_bytes);
}

std::string growth_sentence(const memory_growth& growth, const std::string& version) {
  const double minutes = growth.seconds_left / 60;
  const bool is_soon = minutes < 120;
  return concat({"the workers of ", version, " grow by ",
                 fixed_number(60 * growth.bytes_per_second / mebibyte, 1),
                 " MiB a minute on one node, which would exhaust their memory in ",
                 fixed_number(is_soon ? minutes : minutes / 60, 0), is_soon ? " min" : " h"});
}

void compare_growth(worker_findings& out, const memory_growth& growth, const std::string& version) {
  if (static_cast<double>(growth.bytes) < min_growth_bytes) return;
  out.warning = growth_sentence(growth, version);
  if (growth.seconds_left > seconds_of_day ||
      static_cast<double>(growth.bytes) <= explained_growth_bytes(out.canary, out.active))
    return;
  std::string& finding = growth.is_steady ? out.proof : out.suspicion;
  if (finding.empty()) finding = out.warning;
}

}  // namespace

worker_findings compare_workers(const rollout& running, const std::string& primary,
                                const worker_reports& nodes) {
  store_time now{0};
  for (const auto& [id, node] : nodes) now = std::max(now, node.seen);
  worker_findings out;
  std::vector<memory_growth> growths;
  for (const auto& [id, node] : nodes) {
    const bool is_alive = now - node.seen <= max_sample_age;
    add_workers(out.active, node.active, is_alive);
    add_workers(out.canary, node.canary, is_alive);
    if (is_alive && node.growth) growths.push_back(*node.growth);
  }
  compare_crashes(out, running, primary, now);
  // The most urgent one comes last, and so is the warning.
  std::ranges::sort(growths, std::greater(), &memory_growth::seconds_left);
  for (const memory_growth& growth : growths) compare_growth(out, growth, running.versions.front());
  // No node that runs the active version has reported its processes, so there is nothing to compare with.
  if (std::ranges::all_of(nodes,
                          [](const auto& node) { return node.second.active.is_elsewhere; })) {
    out.proof.clear();
    out.suspicion.clear();
  }
  return out;
}

}  // namespace troupe::rollouts
