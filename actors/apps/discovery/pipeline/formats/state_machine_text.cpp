// Writes the state machine in the language of Graphviz.

#include <algorithm>

#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

namespace troupe::formats {

std::string to_dot(const state_machine& machine, const format& format, std::string_view title) {
  std::string text = "digraph " + parser::quoted(title) + " {\n";
  text += "  label=" +
          parser::quoted(std::to_string(machine.messages) + " messages in " +
                         std::to_string(machine.flows) + " flows, " + std::to_string(machine.rare) +
                         " of them rare and left out") +
          ";\n  rankdir=LR;\n  node [shape=circle];\n";
  for (std::uint32_t state = 0; state < machine.states; ++state) {
    text += "  " + std::to_string(state) +
            " [label=" + parser::quoted(state == 0 ? "start" : std::to_string(state));
    if (machine.ends[state] > 0)
      text += ", shape=doublecircle, tooltip=" +
              parser::quoted(std::to_string(machine.ends[state]) + " flows end here");
    text += "];\n";
  }
  for (const auto& edge : machine.edges) {
    std::string label(to_string(edge.dir));
    label += ' ';
    label += edge.type < format.types.size() ? format.types[edge.type].name : "unknown";
    text += "  " + std::to_string(edge.from) + " -> " + std::to_string(edge.to) +
            " [label=" + parser::quoted(label + " (" + std::to_string(edge.seen) + ')') +
            (edge.dir == direction::server_to_client ? ", style=dashed" : "") + "];\n";
  }
  return text + "}\n";
}

}  // namespace troupe::formats
