#include <algorithm>

#include <troupe/support/clean_text.hpp>
#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"

namespace troupe::cli {

std::string order_section(const group_view& view, const style& style) {
  constexpr std::size_t max_lines = 16;
  const auto& grammar = view.result->found.grammar;
  if (!grammar || grammar->types.size() < 2) return {};
  const auto machine = formats::infer_state_machine(*grammar, *view.input);
  const auto lines = formats::to_lines(machine, *grammar);
  const std::size_t shown = style.show_all ? lines.size() : std::min(lines.size(), max_lines);
  auto remark = counted(machine.states, "state") + ", " + counted(lines.size(), "transition");
  if (machine.rare > 0) remark += ", " + counted(machine.rare, "message") + " left out as rare";
  auto out = heading("Order of messages", remark, style);
  for (std::size_t at = 0; at < shown; ++at)
    out += "  " + truncated(clean_text(lines[at]), style.width - 2) + '\n';
  if (shown < lines.size())
    out += "  " +
           paint(style, ink::dim,
                 "and " + std::to_string(lines.size() - shown) + " more (--full shows all)") +
           '\n';
  return out;
}

}  // namespace troupe::cli
