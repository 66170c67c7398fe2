#include <troupe/discovery/traffic.hpp>

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

// Messages are short, so calls into the shared library would cost more than the hashing.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <array>
#include <cmath>

namespace troupe {

std::string_view to_string(direction dir) noexcept {
  return dir == direction::client_to_server ? "c2s" : "s2c";
}

std::string_view to_string(transport l4) noexcept {
  switch (l4) {
    case transport::none: return "";
    case transport::udp: return "UDP";
    case transport::tcp: return "TCP";
    case transport::raw_ip: return "IP";
    case transport::ethernet: return "Ethernet";
    case transport::sctp: return "SCTP";
    case transport::ppp: return "PPP";
    case transport::can: return "CAN";
    case transport::ieee802154: return "802.15.4";
    case transport::bluetooth: return "Bluetooth";
    case transport::usb: return "USB";
    case transport::user_link: return "User";
  }
  return "";
}

namespace {

std::string escaped(std::string_view bytes) {
  std::string out;
  for (const auto byte : as_bytes(bytes)) {
    out += "\\x";
    append_hex(out, byte);
  }
  return out;
}

}  // namespace

std::string describe(const framing& rule) {
  const bool is_simple =
      rule.kind == framing::method::length_prefix || rule.kind == framing::method::delimiter;
  if (!is_simple && !rule.text.empty()) return "frames of a stream";
  switch (rule.kind) {
    case framing::method::preframed: return "as given in the input";
    case framing::method::datagram: return "one datagram, one message";
    case framing::method::length_prefix:
      return "length prefix: " + std::to_string(rule.width) +
             (rule.width == 1 ? " byte" : " bytes") +
             (rule.width == 1      ? ""
              : rule.little_endian ? " little endian"
                                   : " big endian") +
             " at offset " + std::to_string(rule.offset) + (rule.bias < 0 ? " - " : " + ") +
             std::to_string(rule.bias < 0 ? -rule.bias : rule.bias);
    case framing::method::delimiter: return "delimiter " + escaped(rule.delimiter);
    case framing::method::direction_and_pause: return "change of direction, push and pause";
  }
  return {};
}

error check(const traffic_group& group) {
  const auto defect = [&group](const std::string& part, const char* reason) {
    return error{errc::bad_input, "traffic group '" + group.name + "', " + part + ": " + reason};
  };
  const auto is_outside = [](std::uint64_t offset, std::uint64_t size, std::size_t bytes) {
    return offset + size > bytes;
  };
  for (std::size_t i = 0; i < group.messages.size(); ++i) {
    const auto& message = group.messages[i];
    const auto part = [i] { return "messages[" + std::to_string(i) + "]"; };
    if (message.size == 0) return defect(part(), "it is empty");
    if (is_outside(message.offset, message.size, group.bytes.size())) {
      return defect(part(), "offset and size lead beyond the end of `bytes`");
    }
    if (message.flow >= group.flows.size()) return defect(part(), "there is no such flow");
  }
  for (const auto& hint : group.hints) {
    if (hint.name.empty() || hint.width == 0 ||
        !std::isfinite(hint.number.factor + hint.number.bias)) {
      return defect("hints", "a hint needs a name, a width, and a finite factor and bias");
    }
  }
  for (std::size_t i = 0; i < group.flows.size(); ++i) {
    for (const auto& segment : group.flows[i].opening) {
      const auto part = "flows[" + std::to_string(i) + "].opening";
      if (is_outside(segment.offset, segment.size, group.opening_bytes.size())) {
        return defect(part, "offset and size lead beyond the end of `opening_bytes`");
      }
      if (segment.size > opening_limit::segment_bytes || segment.size > segment.wire_size) {
        return defect(part, "a segment is longer than 256 bytes or than it was on the wire");
      }
    }
  }
  return {};
}

content_hash hash_of(const traffic_group& group) {
  XXH3_state_t state{};
  XXH3_128bits_reset(&state);
  const auto add = [&](const void* data, std::size_t size) {
    XXH3_128bits_update(&state, data, size);
  };
  const auto number = [&](std::uint64_t value) { add(&value, sizeof value); };
  number(static_cast<std::uint64_t>(group.l4));
  number(group.messages.size());
  for (const auto& m : group.messages) {
    // One call for all three, because the calls cost more than the hashing of so few bytes.
    const std::array<std::uint64_t, 3> head{
        (std::uint64_t{m.flow} << 1U) | static_cast<std::uint64_t>(m.dir),
        static_cast<std::uint64_t>(m.since_start.count()), m.size};
    add(head.data(), sizeof head);
    add(group.bytes.data() + m.offset, m.size);
  }
  for (const auto& f : group.flows) {
    number((std::uint64_t{f.client_port} << 16U) | f.server_port);
    for (const auto* text : {&f.declared.name, &f.declared.evidence})
      add(text->c_str(), text->size() + 1);
    number(f.opening.size());
    for (const auto& s : f.opening) {
      number((std::uint64_t{s.wire_size} << 1U) | static_cast<std::uint64_t>(s.dir));
      number(s.size);
      add(group.opening_bytes.data() + s.offset, s.size);
    }
  }
  for (const auto& hint : group.hints) {
    for (const auto* text : {&hint.name, &hint.type, &hint.inferred_name})
      add(text->c_str(), text->size() + 1);
    const auto add_all = [&](auto... values) { (add(&values, sizeof values), ...); };
    add_all(hint.offset, hint.width, hint.kind, hint.order, hint.number.written,
            hint.number.is_signed, hint.number.factor, hint.number.bias, hint.keeps_notation);
  }
  if (group.frames.confidence < 1) add(&group.frames.confidence, sizeof group.frames.confidence);
  const auto digest = XXH3_128bits_digest(&state);
  return {digest.high64, digest.low64};
}

}  // namespace troupe
