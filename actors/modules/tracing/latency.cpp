#include "actors/modules/tracing/latency.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <tuple>

namespace troupe::tracing {
namespace {

using std::string_view;

constexpr std::size_t max_roots = 5;
constexpr std::size_t min_traces = 10;
constexpr std::size_t max_findings = 4;
constexpr double min_difference = 0.25;

duration from_milliseconds(double ms) {
  return duration(static_cast<duration::rep>(std::min(ms, in_milliseconds(max_span_time)) * 1e6));
}

struct operation_sums {
  weighted_times times;
  double count = 0;
  double failed = 0;
  double elapsed_ms = 0;
  double own_ms = 0;  // with the queue
  double queued_ms = 0;
  double critical_ms = 0;
};
using operation_key = std::tuple<string_view, std::string, string_view>;  // service, name, suffix

operation_key key_of(const tree_span& each) {
  const operation& source = *each.data.source;
  const bool is_remote = source.role == span_role::call && source.kind == span_kind::client;
  const string_view suffix = is_remote ? " (cluster)" : "";
  return {each.service, each.data.name(), source.role == span_role::hop ? " (network)" : suffix};
}

// The time of attempts is the own time of their call.
void add_trace(const trace_tree& tree, std::map<operation_key, operation_sums>& operations) {
  for (const tree_span& each : tree.spans) {
    const bool is_attempt =
        each.data.source->role == span_role::attempt && each.parent != tree_span::none;
    operation_sums& sums = operations[key_of(is_attempt ? tree.spans[each.parent] : each)];
    sums.own_ms += tree.weight * in_milliseconds(each.own);
    sums.critical_ms += tree.weight * in_milliseconds(each.critical);
    if (is_attempt) continue;
    sums.times.emplace_back(each.data.elapsed(), tree.weight);
    sums.count += tree.weight;
    sums.failed += each.data.has_failed() ? tree.weight : 0;
    sums.elapsed_ms += tree.weight * in_milliseconds(each.data.elapsed());
    sums.queued_ms += tree.weight * in_milliseconds(std::min(each.data.queued, each.own));
  }
}

std::vector<operation_latency> operations_of(std::map<operation_key, operation_sums> operations,
                                             double total_ms) {
  std::vector<operation_latency> out;
  for (auto& [key, sums] : operations) {
    if (sums.times.empty()) continue;
    std::ranges::sort(sums.times);
    out.push_back(
        {.service = std::string(std::get<0>(key)),
         .name = concat({std::get<1>(key), std::get<2>(key)}),
         .count = sums.count,
         .failed = sums.failed,
         .p50 = quantile_of(sums.times, 0.5),
         .p90 = quantile_of(sums.times, 0.9),
         .p99 = quantile_of(sums.times, 0.99),
         .own = from_milliseconds((sums.own_ms - sums.queued_ms) / sums.count),
         .queued = from_milliseconds(sums.queued_ms / sums.count),
         .waiting = from_milliseconds(std::max(0.0, sums.elapsed_ms - sums.own_ms) / sums.count),
         .critical_ratio = total_ms > 0 ? sums.critical_ms / total_ms : 0});
  }
  std::ranges::stable_sort(out, std::greater{}, &operation_latency::critical_ratio);
  return out;
}

/// Compares the requests of one operation. Each sum has two parts: for the others, and for the slow ones.
class slow_comparison {
 public:
  explicit slow_comparison(duration threshold) : threshold_(threshold) {}

  void add(const trace_tree& tree) {
    const std::size_t side = tree.root().elapsed() > threshold_ ? 1 : 0;
    weights_.at(side) += tree.weight;
    ++traces_;
    for (const tree_span& each : tree.spans) {
      const span_role role = each.data.source->role;
      const string_view waits_in = role == span_role::hop ? "the way to " : "the queue of ";
      const bool is_wait = role == span_role::hop || role == span_role::call;
      times_[{is_wait ? waits_in : "", each.service, "", ""}].sums.at(side) +=
          tree.weight * in_milliseconds(each.critical);
      add_traits(tree, each, side);
    }
  }

  [[nodiscard]] slow_requests result(string_view name) const {
    slow_requests out{std::string(name), threshold_, weights_[1] / (weights_[0] + weights_[1])};
    if (weights_[1] == 0) return out;
    for (const auto& [words, seen] : times_) {
      const duration extra =
          from_milliseconds(seen.sums[1] / weights_[1] - seen.sums[0] / weights_[0]);
      if (extra > threshold_ / 20) out.times.push_back({join(words, ""), extra});
    }
    for (const auto& [words, seen] : traits_) {
      const slow_requests::trait found{join(words, ""), seen.sums[1] / weights_[1],
                                       seen.sums[0] / weights_[0]};
      if (found.among_slow - found.among_others >= min_difference) out.traits.push_back(found);
    }
    std::ranges::stable_sort(out.times, std::greater{}, &slow_requests::extra_time::time);
    std::ranges::stable_sort(out.traits, std::greater{},
                             [](const auto& each) { return each.among_slow - each.among_others; });
    out.times.resize(std::min(out.times.size(), max_findings));
    out.traits.resize(std::min(out.traits.size(), max_findings));
    return out;
  }

 private:
  using phrase = std::array<string_view, 4>;
  struct tally {
    std::array<double, 2> sums = {};
    std::size_t last_trace = 0;  // A trait counts once in a trace.
  };

  void add_traits(const trace_tree& tree, const tree_span& each, std::size_t side) {
    const auto count = [&](const phrase& words) {
      tally& seen = traits_[words];
      if (std::exchange(seen.last_trace, traces_) != traces_) seen.sums.at(side) += tree.weight;
    };
    if (each.data.attempt > 1)
      count({each.data.is_hedge ? "a hedge of " : "a retry of ", each.service});
    if (each.data.source->role == span_role::attempt) return;
    count({"a call of ", each.service});
    if (!each.node.empty()) count({each.service, " on ", each.node});
    if (!each.version.empty()) count({each.service, " in version ", each.version});
    if (each.data.queued > threshold_ / 4) count({"a long wait in the queue of ", each.service});
  }

  duration threshold_;
  std::size_t traces_ = 0;
  std::array<double, 2> weights_ = {};
  std::map<phrase, tally> times_;
  std::map<phrase, tally> traits_;
};

using comparison_list = std::vector<std::pair<operation_key, slow_comparison>>;

/// For the most frequent roots, in that order.
comparison_list comparisons_for(std::map<operation_key, weighted_times> roots) {
  std::vector<std::pair<const operation_key, weighted_times>*> frequent;
  for (auto& root : roots) {
    if (root.second.size() >= min_traces) frequent.push_back(&root);
  }
  std::ranges::stable_sort(frequent, std::greater{},
                           [](const auto* root) { return root->second.size(); });
  comparison_list out;
  out.reserve(max_roots);
  for (auto* root : frequent | std::views::take(max_roots)) {
    weighted_times& times = root->second;
    std::ranges::sort(times);
    out.emplace_back(root->first, std::min(2 * quantile_of(times, 0.5), quantile_of(times, 0.95)));
  }
  return out;
}

}  // namespace

latency_report analyse_latency(const trace_sequence& traces) {
  std::map<operation_key, operation_sums> operations;
  std::map<operation_key, weighted_times> roots;
  double total_ms = 0;
  traces.for_each([&](const trace_tree& tree) {
    add_trace(tree, operations);
    total_ms += tree.weight * in_milliseconds(tree.root().elapsed());
    if (!tree.spans.front().is_orphan)
      roots[key_of(tree.spans.front())].emplace_back(tree.root().elapsed(), tree.weight);
  });
  latency_report out{operations_of(std::move(operations), total_ms), {}};
  comparison_list comparisons = comparisons_for(std::move(roots));
  traces.for_each([&](const trace_tree& tree) {
    if (tree.spans.front().is_orphan) return;
    const operation_key root = key_of(tree.spans.front());
    for (auto& [key, comparison] : comparisons) {
      if (key == root) comparison.add(tree);
    }
  });
  for (const auto& [key, comparison] : comparisons)
    out.slow.push_back(comparison.result(std::get<1>(key)));
  std::erase_if(out.slow, [](const slow_requests& found) { return found.times.empty(); });
  return out;
}

}  // namespace troupe::tracing
