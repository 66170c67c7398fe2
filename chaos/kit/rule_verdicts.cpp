#include "chaos/kit/rule_verdicts.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::chaos {
namespace {

constexpr duration last_window = std::chrono::seconds(3);
constexpr duration health_window = std::chrono::seconds(10);
constexpr std::uint64_t min_calls_for_health = 20;
constexpr double nearly_all = 0.9;

struct call_tally {
  std::uint64_t calls = 0;
  std::uint64_t failures = 0;
  std::map<std::string, std::uint64_t> reasons;

  void add(const rule_evidence::call& ended) {
    ++calls;
    if (ended.failure.empty()) return;
    ++failures;
    ++reasons[ended.failure];
  }
  [[nodiscard]] double failed_fraction() const {
    return calls == 0 ? 0 : static_cast<double>(failures) / static_cast<double>(calls);
  }
  /// There must be a failure.
  [[nodiscard]] std::string text(const std::string& load) const {
    const auto most =
        std::ranges::max_element(reasons, {}, [](auto& entry) { return entry.second; });
    return fmt::format("{} of {} calls of {} fail, most with {}", failures, calls, load,
                       most->first);
  }
};

/// The latest in this list that applies counts.
enum class call_phase : std::uint8_t { before, after, beside_contained, in_general };

class rule_check {
 public:
  rule_check(const rule_evidence& evidence, const general_rule_options& options)
      : evidence_(evidence), options_(options) {}

  [[nodiscard]] std::vector<violation> evaluate(const std::map<std::string, item_record>& items) {
    for (const std::string& work : evidence_.stuck) add("progress", "still pending: " + work);
    for (const auto& [defect, count] : evidence_.stray_actors)
      add("lifetime", fmt::format("{} spawned actors {}", count, defect));
    for (const auto& [service, repeated] : evidence_.repetitions) {
      add("at_most_once",
          fmt::format("{} is not idempotent, and has begun {} requests again, such as request {}",
                      service, repeated.count, repeated.example.value));
    }
    check_items(items);
    check_loads();
    check_cost();
    check_health_at_rest();
    for (const auto& [load, calls] : evidence_.calls) check_health_under(load, calls);
    std::erase_if(found_, [this](const violation& broken) {
      return options_.without.contains(broken.invariant);
    });
    return std::move(found_);
  }

 private:
  void add(const char* rule, std::string text) { found_.push_back({rule, std::move(text)}); }

  // While work is stuck, a missing effect may be that work's.
  [[nodiscard]] std::string fate_of(const item_record& item) const {
    if (item.effects > 1) return "took effect more than once";
    if (!item.accepted || item.excused || item.effects == 1) return {};
    if (item.dead_letter) return "were parked without being bad, for " + *item.dead_letter;
    return evidence_.stuck.empty() || options_.without.contains("progress") ? "had no effect" : "";
  }

  void check_items(const std::map<std::string, item_record>& items) {
    std::map<std::string, std::vector<std::string>> by_fate;
    for (const auto& [name, item] : items) {
      if (const std::string fate = fate_of(item); !fate.empty()) by_fate[fate].push_back(name);
    }
    for (const auto& [fate, names] : by_fate)
      add("conservation",
          fmt::format("{} items {}, such as {}", names.size(), fate, names.front()));
  }

  [[nodiscard]] call_phase phase_of(const rule_evidence::call& ended) const {
    call_phase phase = call_phase::before;
    for (const auto& [kind, begin, end] : evidence_.troubles) {
      if (ended.answered < begin) continue;
      const call_phase during =
          kind == disturbance::general ? call_phase::in_general : call_phase::beside_contained;
      phase =
          std::max(phase, ended.sent < end + options_.recovery_time ? during : call_phase::after);
    }
    return phase;
  }

  // Many small loads could each stay within the tolerance.
  void check_loads() {
    const std::size_t found_before = found_.size();
    std::vector<rule_evidence::call> all;
    for (const auto& [load, calls] : evidence_.calls) {
      check_load(fmt::format("load {}", load + 1), calls);
      all.insert(all.end(), calls.begin(), calls.end());
    }
    if (found_.size() == found_before) check_load("all loads", all);
    if (all.empty() || !evidence_.is_required) return;
    const time_point end = std::ranges::max(all, {}, &rule_evidence::call::sent).sent;
    call_tally last;
    for (const rule_evidence::call& ended : all) {
      if (ended.sent > end - last_window && phase_of(ended) == call_phase::in_general)
        last.add(ended);
    }
    if (!exceeds_tolerance(last, 0)) return;
    add("recovery",
        "the run is too short to show one; end each fault, and run for longer than recovery_time "
        "after it. In the end, " +
            last.text("all loads"));
  }

  [[nodiscard]] bool exceeds_tolerance(const call_tally& tally, double expected) const {
    return tally.failures > options_.tolerated_calls &&
           tally.failed_fraction() > expected + options_.tolerated_fraction;
  }

  void check_load(const std::string& load, const std::vector<rule_evidence::call>& calls) {
    std::map<call_phase, call_tally> tallies;
    for (const rule_evidence::call& ended : calls) tallies[phase_of(ended)].add(ended);
    const auto check = [&](call_phase phase, const char* rule, const char* time, double expected) {
      const call_tally& tally = tallies[phase];
      if (exceeds_tolerance(tally, expected))
        add(rule, fmt::format("{}, {}", time, tally.text(load)));
    };
    const double usual = tallies[call_phase::before].failed_fraction();
    check(call_phase::before, "isolation", "without any trouble", 0);
    check(call_phase::beside_contained, "isolation", "beside the trouble of others", usual);
    check(call_phase::after, "recovery", "after the trouble", usual);
  }

  void check_cost() {
    for (const auto& [request, count] : evidence_.runs) {
      if (count.runs <= count.max_runs) continue;
      add("bounded_cost", fmt::format("{} ran {} times, and its attempts allow {}", request,
                                      count.runs, count.max_runs));
      break;
    }
    if (evidence_.dead_rows > tolerated_leftovers) {
      add("bounded_cost",
          fmt::format("the store keeps {} rows of keys that have no state", evidence_.dead_rows));
    }
    for (const auto& [metric, series] : evidence_.added_series) {
      if (series <= tolerated_leftovers) continue;
      add("bounded_cost", fmt::format("{} has gained {} series for good", metric, series));
      break;
    }
  }

  void check_health_at_rest() {
    if (evidence_.health.empty()) return;
    if (!evidence_.stuck.empty() && evidence_.health.back().complaint.empty())
      add("honest_health", "all nodes are healthy while work is stuck");
    if (!found_.empty() || !evidence_.troubles.empty() || !evidence_.warnings.empty()) return;
    for (const auto& [time, complaint] : evidence_.health) {
      if (!complaint.empty()) return add("honest_health", "without any trouble, " + complaint);
    }
  }

  void check_health_under(std::size_t load, const std::vector<rule_evidence::call>& calls) {
    time_point last_complaint;
    for (const auto& [time, complaint] : evidence_.health) {
      if (!complaint.empty()) last_complaint = time;
      const time_point begin = time - health_window;
      if (last_complaint >= begin || calls.empty() || calls.back().answered < time) continue;
      call_tally tally;
      for (const rule_evidence::call& ended : calls) {
        if (ended.answered > begin && ended.answered <= time) tally.add(ended);
      }
      if (calls.front().sent <= begin && tally.calls >= min_calls_for_health &&
          tally.failed_fraction() >= nearly_all)
        return add("honest_health",
                   "all nodes are healthy while " + tally.text(fmt::format("load {}", load + 1)));
    }
  }

  const rule_evidence& evidence_;
  const general_rule_options& options_;
  std::vector<violation> found_;
};

}  // namespace

std::vector<violation> evaluate_general_rules(const rule_evidence& evidence,
                                              const std::map<std::string, item_record>& items,
                                              const general_rule_options& options) {
  return rule_check(evidence, options).evaluate(items);
}

}  // namespace troupe::chaos
