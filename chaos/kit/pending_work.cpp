#include "chaos/kit/pending_work.hpp"

#include <fmt/format.h>

namespace troupe::chaos {
namespace {

void add_work_of(const detail::node_core& core, std::uint32_t node, detail::background_work& all) {
  for (std::uint64_t open = core.open_requests(); open > 0; --open)
    all.pending[fmt::format("n{} {}", node, open)] = "calls or items of pipelines";
  for (const auto& module : core.modules()) {
    const auto* worker = dynamic_cast<const detail::background_worker*>(module.get());
    if (worker == nullptr) continue;
    result<detail::background_work> found = worker->inspect_work();
    if (found) {
      all.pending.merge(found->pending);
      all.next_timer = std::min(all.next_timer, found->next_timer);
      all.dead_rows = std::max(all.dead_rows, found->dead_rows);  // Members share their store.
    } else {
      all.pending[fmt::format("n{}", node)] = "unknown work, because " + found.error().text;
    }
  }
}

}  // namespace

detail::background_work find_pending_work(simulated_world& world) {
  detail::background_work all;
  for (const std::string& held : world.held_resources()) all.pending[held] = held;
  for (std::uint32_t number = 1; number <= world.nodes(); ++number) {
    if (world.node(number).is_up()) add_work_of(world.node(number).core(), number, all);
  }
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
