#include <troupe/discovery/exports.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>

#include <array>
#include <cctype>
#include <map>

#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

constexpr int samples_per_type = 3;
constexpr std::size_t max_sample_bytes = 512;
constexpr std::size_t max_searched_messages = 10'000;

Direction::Value sender_of(direction dir) {
  return dir == direction::client_to_server ? Direction::c2s : Direction::s2c;
}

void add_samples(Details& out, const traffic_group& group,
                 const parser::message_parser& executable) {
  std::map<std::uint32_t, int> seen_by_type;
  const auto searched = std::min(group.messages.size(), max_searched_messages);
  for (const auto& message : std::span(group.messages).first(searched)) {
    const auto bytes = group.payload(message);
    const auto parsed = executable.parse(bytes, message.dir);
    if (bytes.empty() || ++seen_by_type[parsed.type] > samples_per_type) continue;
    auto& sample = *out.add_samples();
    sample.set_type(parsed.type);
    sample.set_direction(sender_of(message.dir));
    sample.set_size(message.size);
    sample.set_hex(to_hex(bytes.first(std::min(bytes.size(), max_sample_bytes))));
    if (parsed.error) sample.set_problem(clean_text(parsed.error->reason));
    for (const auto& found : parsed.fields) {
      if (found.offset >= max_sample_bytes) continue;
      auto& span = *sample.add_fields();
      span.set_offset(found.offset);
      span.set_size(found.size);
      span.set_path(clean_text(found.path));
      span.set_kind(static_cast<FieldKind::Value>(static_cast<int>(found.kind) + 1));
      span.set_order(found.order == byte_order::big ? Order::big : Order::little);
    }
  }
}

void add_exports(Details& out, const traffic_group& group, const format& definition) {
  struct tool {
    export_target target;
    const char* name;
    const char* extension;
  };
  constexpr std::array tools{tool{export_target::wireshark, "Wireshark", ".lua"},
                             tool{export_target::kaitai, "Kaitai Struct", ".ksy"},
                             tool{export_target::scapy, "Scapy", ".py"},
                             tool{export_target::state_machine, "Graphviz", ".dot"},
                             tool{export_target::text, "Text", ".txt"}};
  std::string name;
  for (const char letter : group.name) {
    const auto byte = static_cast<unsigned char>(letter);
    name += std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '_';
  }
  for (const auto& each : tools) {
    auto& file = *out.add_exports();
    file.set_tool(each.name);
    file.set_file_name(name + each.extension);
    const auto text = export_format(definition, name, each.target, group);
    text ? file.set_text(*text) : file.set_problem(clean_text(text.error().text));
  }
}

}  // namespace

void fill(Details& out, const traffic_group& group,
          const std::shared_ptr<const format>& definition) {
  add_exports(out, group, *definition);
  const parser::message_parser executable(definition);
  if (executable.format_error()) return;  // the exports name the defect
  add_samples(out, group, executable);
  for (const auto& edge : formats::infer_state_machine(*definition, group).edges) {
    auto& step = *out.add_steps();
    step.set_from(edge.from);
    step.set_to(edge.to);
    step.set_type(edge.type);
    step.set_direction(sender_of(edge.dir));
    step.set_seen(edge.seen);
  }
}

}  // namespace troupe::wire
