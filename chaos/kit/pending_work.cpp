#include "chaos/kit/pending_work.hpp"

#include <fmt/format.h>

namespace troupe::chaos {
namespace {

std::string label_in(const prometheus::ClientMetric& series, std::string_view name) {
  const auto found = std::ranges::find(series.label, name, &prometheus::ClientMetric::Label::name);
  return found == series.label.end() ? "" : found->value;
}

/// Adds the items of the node's pipelines, and returns how many calls the program's services have answered there.
double read_metrics_of(const detail::node_core& core, std::uint32_t node,
                       detail::background_work& all) {
  std::map<std::string, std::vector<prometheus::ClientMetric>> metrics;
  for (auto& family : core.node_metrics().collect())
    metrics[family.name] = std::move(family.metric);
  std::map<std::string, double> acknowledged;
  for (const auto& series : metrics["troupe_pipeline_acknowledged_total"])
    acknowledged[label_in(series, "pipeline")] = series.counter.value;
  for (const auto& series : metrics["troupe_pipeline_items"]) {
    const std::string name = label_in(series, "pipeline");
    for (auto left = static_cast<std::uint64_t>(series.gauge.value); left > 0; --left)
      all.pending[fmt::format("n{} {} {} {}", node, name, acknowledged[name], left)] =
          "items of " + name;
  }
  double answered = 0;
  for (const auto& series : metrics["troupe_service_requests_total"]) {
    if (label_in(series, "outcome") != "failed" &&
        !label_in(series, "service").starts_with("services/cluster/"))
      answered += series.counter.value;
  }
  return answered;
}

void add_work_of(const detail::node_core& core, std::uint32_t node, detail::background_work& all) {
  for (const auto& module : core.modules()) {
    const auto* worker = dynamic_cast<const detail::background_worker*>(module.get());
    if (worker == nullptr) continue;
    result<detail::background_work> found = worker->inspect_work();
    if (found) {
      all.pending.merge(found->pending);
      std::ranges::move(found->dead_letters, std::back_inserter(all.dead_letters));
      for (const auto& [defect, count] : found->stray_actors) all.stray_actors[defect] += count;
      all.next_timer = std::min(all.next_timer, found->next_timer);
      all.dead_rows = std::max(all.dead_rows, found->dead_rows);  // Members share their store.
    } else {
      all.pending[fmt::format("n{}", node)] = "unknown work, because " + found.error().text;
    }
  }
}

}  // namespace

// Calls and items are only counted. So their identity has the number of those that have ended.
detail::background_work find_pending_work(simulated_world& world) {
  detail::background_work all;
  std::vector<std::string> open = world.held_resources();
  std::vector<std::uint32_t> running;
  for (std::uint32_t number = 1; number <= world.nodes(); ++number) {
    if (!world.node(number).is_up()) continue;
    running.push_back(number);
    add_work_of(world.node(number).core(), number, all);
    open.insert(open.end(), world.node(number).core().open_requests(), "open calls or items");
  }
  if (open.empty()) return all;
  double answered = 0;
  for (const std::uint32_t number : running)
    answered += read_metrics_of(world.node(number).core(), number, all);
  std::map<std::string, std::uint64_t> counts;
  for (const std::string& kind : open)
    all.pending[fmt::format("{} {} {}", kind, answered, ++counts[kind])] = kind;
  return all;
}

std::vector<std::string> summary_of(const detail::background_work& work) {
  std::map<std::string, std::uint64_t> counts;
  for (const auto& [identity, kind] : work.pending) ++counts[kind];
  std::vector<std::string> lines;
  lines.reserve(counts.size());
  for (const auto& [kind, count] : counts) lines.push_back(fmt::format("{} ({})", kind, count));
  return lines;
}

}  // namespace troupe::chaos
