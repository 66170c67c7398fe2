// Writes how an exported dissector is registered and how it splits streams into messages.

#include <troupe/support/text.hpp>

#include "actors/apps/discovery/pipeline/parser/lua_runtime.hpp"

namespace troupe::parser {

std::string lua_string(std::string_view bytes) {
  std::string text = "\"";
  for (const char byte : bytes) {
    if (is_printable(byte) && byte != '"' && byte != '\\') {
      text += byte;
      continue;
    }
    const auto digits = std::to_string(static_cast<std::uint8_t>(byte));
    text += '\\';
    text.append(3 - digits.size(), '0');
    text += digits;
  }
  return text + '"';
}

namespace {

/// The Lua code that splits the input of the dissector into messages.
std::string splitting_code(const protocol_binding& binding) {
  const auto& frames = binding.frames;
  const auto is_stream = binding.l4 == transport::tcp;
  if (is_stream && frames.kind == framing::method::length_prefix) {
    const auto header = std::to_string(frames.offset + frames.width);
    return "  local function length_of(part, info, offset)\n"
           "    local at = offset + " +
           std::to_string(frames.offset) +
           "\n"
           "    local raw = part:raw(at, " +
           std::to_string(frames.width) +
           ")\n"
           "    local value = number({raw = raw}, {at = 0, stop = #raw}, " +
           (frames.little_endian ? "true" : "false") +
           ")\n"
           "    return math.max(value + " +
           std::to_string(frames.bias) + ", " + header +
           ")\n"
           "  end\n"
           "  local function one(part, info, tree)\n"
           "    dissect_message(part, info, tree, from_server)\n"
           "    return part:len()\n"
           "  end\n"
           "  dissect_tcp_pdus(tvb, root, " +
           header + ", length_of, one)\n";
  }
  if (is_stream && frames.kind == framing::method::delimiter)
    return "  local raw = tvb:raw()\n"
           "  local at = 0\n"
           "  while at < #raw do\n"
           "    local _, stop = raw:find(" +
           lua_string(frames.delimiter) +
           ", at + 1, true)\n"
           "    if not stop then\n"
           "      pinfo.desegment_offset = at\n"
           "      pinfo.desegment_len = DESEGMENT_ONE_MORE_SEGMENT\n"
           "      return\n"
           "    end\n"
           "    dissect_message(tvb:range(at, stop - at):tvb(), pinfo, root, from_server)\n"
           "    at = stop\n"
           "  end\n";
  return "  dissect_message(tvb, pinfo, root, from_server)\n";
}

}  // namespace

std::string lua_registration(const protocol_binding& binding) {
  const auto port = std::to_string(binding.port);
  const auto has_ports = binding.l4 == transport::udp || binding.l4 == transport::tcp;
  std::string text =
      "\nfunction protocol.dissector(tvb, pinfo, root)\n"
      "  if tvb:captured_len() == 0 then return end\n";
  if (has_ports && binding.port > 0) {
    const std::string split = splitting_code(binding);
    text += "  if pinfo.match_uint ~= " + port +
            " then\n"
            "    dissect_message(tvb, pinfo, root, protocol.prefs.server_to_client)\n"
            "    return\n"
            "  end\n"
            "  local from_server = pinfo.src_port == " +
            port + "\n" + split;
  } else {
    text += "  dissect_message(tvb, pinfo, root, protocol.prefs.server_to_client)\n";
  }
  text += "end\n\nDissectorTable.get(\"wtap_encap\"):add(wtap.USER0, protocol)\n";
  if (binding.port == 0) return text;
  if (has_ports)
    text += std::string("DissectorTable.get(\"") + (binding.l4 == transport::udp ? "udp" : "tcp") +
            ".port\"):add(" + port + ", protocol)\n";
  if (binding.l4 == transport::ethernet)
    text += "DissectorTable.get(\"ethertype\"):add(" + port + ", protocol)\n";
  return text;
}

}  // namespace troupe::parser
