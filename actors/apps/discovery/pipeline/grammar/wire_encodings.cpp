#include "actors/apps/discovery/pipeline/grammar/wire_encodings.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <set>

#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/escapes.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

std::optional<std::string> decode_line(bytes_view message, const hex_text& text) {
  const auto line = as_text(message);
  const auto marks = text.start.size() + text.trailer_size();
  if (line.size() < marks + (text.checksum ? 2 : 4) || !line.starts_with(text.start) ||
      !line.ends_with(text.end))
    return std::nullopt;
  return parser::decode_hex(message.subspan(text.start.size(), message.size() - marks));
}

template <class Decode>
traffic_group transformed(const traffic_group& group, Decode decode) {
  traffic_group out;
  out.frames = group.frames;
  out.flows = group.flows;
  out.hints = group.hints;
  out.messages = group.messages;
  for (auto& message : out.messages) {
    const auto bytes = decode(group.payload(message));
    message.offset = static_cast<std::uint32_t>(out.bytes.size());
    message.size = static_cast<std::uint32_t>(bytes.size());
    out.bytes.insert(out.bytes.end(), bytes.begin(), bytes.end());
  }
  return out;
}

bool explains_marks(const escaping& escapes, std::uint8_t flag, std::span<const scope> messages) {
  bool has_mark = false;
  const auto is_frame = [&](const scope& message) {
    const auto bytes = message.bytes;
    if (bytes.empty() || bytes.back() != flag) return false;
    for (std::size_t offset = 1; offset + 1 < bytes.size(); ++offset) {
      if (bytes[offset] == flag) return false;
      if (bytes[offset] != escapes.mark) continue;
      if (!escapes.replacements.contains(bytes[++offset])) return false;
      has_mark = true;
    }
    return true;
  };
  const auto frames = std::ranges::count_if(messages, is_frame);
  return has_mark && frames * 20 >= std::ssize(messages) * 19;
}

// One byte in eight is a code of PPP, so it takes several marks to rule out chance.
bool may_be_chance(std::uint8_t mark, std::span<const scope> messages, const work_context& work) {
  constexpr std::size_t enough_messages = 5;
  std::set<std::string_view> marked;
  for (const auto& message : messages) {
    if (std::ranges::count(message.bytes, mark) > 0) marked.insert(as_text(message.bytes));
    if (marked.size() == enough_messages) return false;
  }
  const auto checksum = find_checksum(messages, work, checksum_extent::trailer);
  if (!checksum) return marked.size() < 2;
  const auto holds = [&](std::string_view bytes) { return checksum->holds_in(as_bytes(bytes)); };
  return std::ranges::count_if(marked, holds) * 2 > std::ssize(marked);
}

// Returns how often DLE is doubled, if the message begins with DLE, ends with DLE ETX and at most a CRC,
// and has no single DLE between them.
std::optional<std::size_t> count_doubled_dles(bytes_view bytes) {
  constexpr std::uint8_t dle = 0x10;
  constexpr std::uint8_t etx = 0x03;
  if (bytes.empty() || bytes[0] != dle) return std::nullopt;
  std::size_t pairs = 0;
  for (std::size_t offset = 1; offset + 1 < bytes.size(); ++offset) {
    if (bytes[offset] != dle) continue;
    if (bytes[++offset] == etx && offset + 3 >= bytes.size()) return pairs;
    if (bytes[offset] != dle) break;
    ++pairs;
  }
  return std::nullopt;
}

bool has_doubled_dles(std::span<const scope> messages, const work_context& work) {
  std::size_t frames = 0;
  std::set<std::string_view> marked;
  for (const auto& message : messages) {
    const auto pairs = count_doubled_dles(message.bytes);
    if (pairs) ++frames;
    if (pairs > 0U) marked.insert(as_text(message.bytes));
  }
  if (marked.empty() || frames * 20 < messages.size() * 19) return false;
  // A checksum may cover both bytes of a pair. One of 4 bits does not notice the second.
  const auto checksum = find_checksum(messages, work, checksum_extent::trailer);
  if (!checksum || checksum->rule.bits < 8) return marked.size() >= 2;
  const auto holds = [&](std::string_view bytes) { return checksum->holds_in(as_bytes(bytes)); };
  return std::ranges::count_if(marked, holds) * 2 <= std::ssize(marked);
}

class hex_encoder {
 public:
  explicit hex_encoder(const hex_text& text)
      : text_(text),
        start_(static_cast<std::uint32_t>(text.start.size())),
        end_(text.trailer_size()) {}

  void encode(selector& pick) const {
    for (const auto& [old_values, type] : std::exchange(pick.types, {})) {
      auto values = old_values;
      for (std::size_t i = 0; i < values.size(); ++i) {
        // A message that ends before its keyword has the end of the line there.
        if (pick.keywords[i].from == keyword::source::bytes)
          values[i] =
              (digits(values[i]) + text_.end).substr(0, std::size_t{2} * pick.keywords[i].width);
        if (pick.keywords[i].from == keyword::source::length)
          values[i][0] =
              static_cast<char>(std::min(2U * as_bytes(values[i])[0] + start_ + end_, 255U));
      }
      pick.types.emplace(std::move(values), type);
    }
    for (auto& key : pick.keywords)
      if (key.from == keyword::source::bytes)
        key = {key.from, start_ + 2 * key.offset, 2 * key.width};
  }

  void encode(message_type& type) const {
    encode(type.elements);
    if (text_.checksum) append_trailer(type.elements, {describe_checksum(*text_.checksum)});
    if (!text_.end.empty())
      append_trailer(type.elements, {constant_field("line_end", text_.end, type.seen)});
    if (start_ == 0) return;
    type.elements.insert(type.elements.begin(),
                         {constant_field("line_start", text_.start, type.seen)});
    for (auto& element : type.elements)
      if (auto* picked = std::get_if<choice>(&element.node)) ++picked->on;
  }

 private:
  [[nodiscard]] std::string digits(std::string_view bytes) const {
    auto hex = to_hex(bytes);
    if (text_.is_upper_case)
      std::ranges::transform(hex, hex.begin(),
                             [](char digit) { return static_cast<char>(std::toupper(digit)); });
    return hex;
  }

  /// Returns in words what a field loses by the encoding: what it counts, or else its range.
  static std::string decoded_meaning(const field& leaf) {
    if (leaf.measures && leaf.measures->covered == length_relation::covers::rest)
      return concat(
          {"number of the decoded bytes behind it", parser::length_bias_text(leaf.measures->bias)});
    if (!leaf.values.empty() || !leaf.minimum || !leaf.maximum) return {};
    return concat({std::to_string(*leaf.minimum), " to ", std::to_string(*leaf.maximum)});
  }

  void encode(field& leaf) const {
    leaf.size.bytes *= 2;
    const bool is_bcd = leaf.number.written == number_format::digits::bcd;
    const bool is_reversed = leaf.order == byte_order::little && leaf.size.bytes > 2;
    if (is_bcd && is_reversed) leaf.meaning += " as BCD";
    leaf.number.written =
        is_bcd && !is_reversed ? number_format::digits::decimal : number_format::digits::hex;
    for (auto& value : leaf.values) value.bytes = digits(value.bytes);
    if (leaf.meaning.empty()) leaf.meaning = decoded_meaning(leaf);
    // The validator would read these from the characters.
    leaf.minimum = leaf.maximum = std::nullopt;
    leaf.measures.reset();
    leaf.step.reset();
    if (!leaf.sums) return;
    // A message has one checksum that is verified, and that of the characters covers the other.
    if (text_.checksum || leaf.sums->written != checksum_relation::encoding::binary)
      return leaf.sums.reset();
    leaf.sums->written = checksum_relation::encoding::hex_message;
    leaf.sums->from = start_ + 2 * leaf.sums->from;
    if (!leaf.sums->ends_at_field) leaf.sums->skip_at_end = end_ + 2 * leaf.sums->skip_at_end;
  }

  void encode(body& elements) const {
    for (auto& element : elements) {
      if (auto* leaf = std::get_if<field>(&element.node)) encode(*leaf);
      if (auto* items = std::get_if<list>(&element.node)) {
        items->size.bytes *= 2;
        encode(items->item);
      }
      if (auto* picked = std::get_if<choice>(&element.node)) {
        picked->size.bytes *= 2;
        for (auto& [key, inner] : std::exchange(picked->cases, {}))
          encode(picked->cases[digits(key)] = std::move(inner));
        encode(picked->otherwise);
      }
    }
  }

  const hex_text& text_;
  std::uint32_t start_;
  std::uint32_t end_;
};

}  // namespace

std::optional<hex_text> find_hex_text(std::span<const scope> messages) {
  constexpr std::string_view digits = "0123456789abcdefABCDEF";
  if (messages.empty()) return std::nullopt;
  const auto line = as_text(messages[messages.size() / 2].bytes);
  const auto begin = line.find_first_of(digits);
  const auto end = line.find_last_of(digits) + 1;
  if (begin > 2 || line.size() - end > 3) return std::nullopt;
  hex_text text{std::string(line.substr(0, begin)), std::string(line.substr(end))};
  std::size_t failures = 0;
  bool has_upper = false;
  bool has_lower = false;
  for (const auto& message : messages) {
    if (decode_line(message.bytes, text)) {
      has_upper |= as_text(message.bytes).find_first_of("ABCDEF") != std::string_view::npos;
      has_lower |= as_text(message.bytes).find_first_of("abcdef") != std::string_view::npos;
    } else if (++failures * 20 > messages.size()) {
      return std::nullopt;
    }
  }
  text.is_upper_case = has_upper;
  return has_upper != has_lower ? std::optional(text) : std::nullopt;
}

std::optional<found_checksum> find_character_checksum(const hex_text& text,
                                                      std::span<const scope> messages,
                                                      const std::optional<found_checksum>& known,
                                                      const work_context& work) {
  const auto is_last_digits = [&](const std::optional<found_checksum>& checksum) {
    return checksum && checksum->rule.written == checksum_relation::encoding::hex &&
           checksum->position.in_trailer &&
           checksum->position.distance == text.end.size() + checksum->position.width;
  };
  auto found = is_last_digits(known) ? adapt_checksum(*known, messages) : std::nullopt;
  if (!found) found = find_checksum(messages, work, checksum_extent::trailer);
  return is_last_digits(found) ? found : std::nullopt;
}

std::optional<escaping> find_escaping(std::span<const scope> messages, const work_context& work) {
  escaping hdlc{0x7d, {{0x5d, 0x7d}, {0x5e, 0x7e}}};
  auto ppp = hdlc;
  for (std::uint8_t control = 0; control < 0x20; ++control)
    ppp.replacements.emplace(control + 0x20, control);
  const std::vector<std::pair<std::uint8_t, escaping>> by_flag{
      {0x7e, std::move(hdlc)},
      {0x7e, std::move(ppp)},                         // RFC 1662
      {0x7e, {0x7d, {{0x01, 0x7d}, {0x02, 0x7e}}}},   // JT/T 808
      {0xc0, {0xdb, {{0xdc, 0xc0}, {0xdd, 0xdb}}}}};  // SLIP, RFC 1055
  for (const auto& [flag, escapes] : by_flag)
    if (explains_marks(escapes, flag, messages) && !may_be_chance(escapes.mark, messages, work))
      return escapes;
  if (has_doubled_dles(messages, work)) return escaping{0x10, {{0x10, 0x10}}};
  return std::nullopt;
}

traffic_group decoded(const traffic_group& group, const hex_text& text) {
  auto out = transformed(group, [&](bytes_view message) {
    return decode_line(message, text).value_or(std::string(as_text(message)));
  });
  for (auto& hint : out.hints) {
    hint.offset = (hint.offset - static_cast<std::uint32_t>(text.start.size())) / 2;
    hint.width = (hint.width + 1) / 2;
    if (hint.number.written == number_format::digits::hex)
      hint.number.written = number_format::digits::binary;
    if (hint.number.written == number_format::digits::decimal)
      hint.number.written = number_format::digits::bcd;
  }
  return out;
}

traffic_group decoded(const traffic_group& group, const escaping& escapes) {
  return transformed(group,
                     [&](bytes_view message) { return parser::unescape(escapes, message).bytes; });
}

void encode_format(format& inferred, const hex_text& text) {
  const hex_encoder encoder(text);
  encoder.encode(inferred.type_selector);
  for (auto& type : inferred.types) encoder.encode(type);
  inferred.evidence.emplace_back("each byte is written as two hexadecimal digits");
}

}  // namespace troupe::grammar
