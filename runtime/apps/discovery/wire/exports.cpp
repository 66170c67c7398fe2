#include <troupe/discovery/exports.hpp>

#include "actors/apps/discovery/pipeline/formats/format_text.hpp"
#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"
#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/kaitai_export.hpp"
#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"
#include "actors/apps/discovery/pipeline/parser/scapy_export.hpp"

namespace troupe {

result<std::string> export_format(const format& definition, const std::string& protocol_name,
                                  export_target target, const traffic_group& traffic) {
  if (auto defect = parser::check_format(definition)) return defect;
  if (auto defect = check(traffic)) return defect;
  const parser::protocol_binding binding{traffic.l4, traffic.server_port, traffic.frames};
  switch (target) {
    case export_target::kaitai: return parser::to_kaitai(definition, protocol_name);
    case export_target::wireshark:
      return parser::to_wireshark_lua(definition, protocol_name, binding);
    case export_target::scapy: return parser::to_scapy(definition, protocol_name, binding);
    case export_target::text: return formats::to_grammar_text(definition, protocol_name, traffic);
    case export_target::state_machine: break;
  }
  return formats::to_dot(formats::infer_state_machine(definition, traffic), definition,
                         protocol_name);
}

}  // namespace troupe
