#include "actors/apps/discovery/pipeline/encodings/protobuf.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::encodings {
namespace {

using field_key = std::pair<std::uint32_t, wire_type>;

struct wire_field {
  field_key key;
  byte_span content;
};

/// Reads the first field and removes it from the bytes.
std::optional<wire_field> take_field(byte_span& bytes) {
  const auto tag = read_varint(bytes);
  if (!tag || tag->number < 8 || tag->number > 0xffff'ffffU) return std::nullopt;
  byte_span rest = bytes.subspan(tag->size);
  const auto wire = static_cast<wire_type>(tag->number & 7U);
  std::uint64_t size = wire == wire_type::fixed64 ? 8 : 4;
  if (wire == wire_type::variable || wire == wire_type::delimited) {
    const auto number = read_varint(rest);
    if (!number) return std::nullopt;
    size = wire == wire_type::variable ? number->size : number->number;
    if (wire == wire_type::delimited) rest = rest.subspan(number->size);
  } else if (wire != wire_type::fixed64 && wire != wire_type::fixed32) {
    return std::nullopt;
  }
  if (size > rest.size()) return std::nullopt;
  bytes = rest.subspan(size);
  return wire_field{{static_cast<std::uint32_t>(tag->number >> 3U), wire}, rest.first(size)};
}

bool is_field_sequence(byte_span bytes) {
  for (std::size_t count = 0; !bytes.empty(); ++count)
    if (count == limit::values_per_message || !take_field(bytes)) return false;
  return true;
}

/// Most messages begin with a tag that is a control character, such as the line feed.
bool is_string(byte_span bytes) {
  return bytes.empty() || (!is_control(bytes[0]) && is_plain_text(as_text(bytes)));
}

/// Random bytes that pass as fields mostly begin with a huge number.
bool is_nested_message(byte_span bytes) {
  const auto tag = read_varint(bytes);
  return bytes.empty() || (tag && tag->size <= 2 && is_field_sequence(bytes));
}

std::uint64_t fixed_bits(byte_span content) {
  return parser::read_number(content, byte_order::little);
}

void infer_fixed(protobuf_field& entry, std::span<const byte_span> contents) {
  bool has_real = false;
  bool has_other = false;
  bool is_small = true;
  bool has_negative = false;
  for (const byte_span content : contents) {
    const double real = real_of(fixed_bits(content), content.size());
    const std::int64_t integer = parser::read_signed(content, byte_order::little);
    // A small negative integer has the bits of a NaN.
    const bool is_near_zero = integer > -(1 << 28) && integer < 1 << 28;
    has_real |= is_usual_real(real);
    has_other |= !is_usual_real(real) && real != 0 && (!std::isnan(real) || is_near_zero);
    is_small &= is_near_zero;
    has_negative |= integer < 0;
  }
  entry.kind = has_real && !has_other ? value_kind::real : value_kind::integer;
  entry.is_signed = is_small && has_negative;
}

/// Packed numbers from 32 to 126 have the same bytes as a text.
void infer_packed_range(protobuf_field& entry, std::span<const byte_span> contents) {
  const auto is_like_first = [&](byte_span bytes) {
    return std::ranges::equal(bytes, contents[0]);
  };
  if (entry.is_repeated || std::ranges::all_of(contents, is_like_first)) return;
  std::pair<std::uint64_t, std::uint64_t> range{UINT64_MAX, 0};
  for (byte_span rest : contents) {
    while (const auto item = read_varint(rest)) {
      range = {std::min(range.first, item->number), std::max(range.second, item->number)};
      rest = rest.subspan(item->size);
    }
    if (!rest.empty()) return;
  }
  entry.packed_range = range;
}

protobuf_schema infer_fields(std::span<const byte_span> messages, std::size_t depth);

void infer_delimited(protobuf_field& entry, std::span<const byte_span> contents,
                     std::size_t depth) {
  entry.kind = std::ranges::all_of(contents, is_string) ? value_kind::text : value_kind::bytes;
  if (entry.kind == value_kind::text) infer_packed_range(entry, contents);
  if (entry.kind == value_kind::text || depth == limit::depth) return;
  const auto filled =
      std::ranges::count_if(contents, [](byte_span bytes) { return !bytes.empty(); });
  const auto others = std::ssize(contents) - std::ranges::count_if(contents, is_nested_message);
  if (others * 5 > filled) return;
  entry.kind = value_kind::record;
  entry.has_other_content = others > 0;
  entry.fields = infer_fields(contents, depth + 1);
}

protobuf_schema infer_fields(std::span<const byte_span> messages, std::size_t depth) {
  struct seen_field {
    std::vector<byte_span> contents;
    const byte_span* last_message = nullptr;
    bool is_repeated = false;
  };
  std::map<field_key, seen_field> seen;
  for (const byte_span& message : messages) {
    if (!is_field_sequence(message)) continue;
    for (byte_span rest = message; const auto next = take_field(rest);) {
      seen_field& entry = seen[next->key];
      entry.is_repeated |= std::exchange(entry.last_message, &message) == &message;
      if (next->key.second != wire_type::variable) entry.contents.push_back(next->content);
    }
  }
  protobuf_schema schema;
  schema.reserve(seen.size());
  for (const auto& [key, facts] : seen) {
    protobuf_field& entry = schema.emplace_back(
        protobuf_field{.number = key.first, .wire = key.second, .is_repeated = facts.is_repeated});
    if (entry.wire == wire_type::delimited) infer_delimited(entry, facts.contents, depth);
    if (entry.wire == wire_type::fixed32 || entry.wire == wire_type::fixed64)
      infer_fixed(entry, facts.contents);
  }
  return schema;
}

std::string scalar_text(byte_span content, const protobuf_field& entry) {
  if (entry.kind == value_kind::varint)
    return std::to_string(
        static_cast<std::int64_t>(read_varint(content).value_or(varint{}).number));
  if (entry.kind == value_kind::real) return real_text(fixed_bits(content), content.size());
  if (entry.kind != value_kind::integer) return std::string(as_text(content));
  return entry.is_signed ? std::to_string(parser::read_signed(content, byte_order::little))
                         : std::to_string(fixed_bits(content));
}

class protobuf_decoder {
 public:
  explicit protobuf_decoder(byte_span message) : start_(message.data()) {}

  /// Returns false if a field is not in the schema, or if there are too many.
  bool read_fields(value& record, byte_span bytes, const protobuf_schema& schema) {
    std::map<field_key, std::size_t> lists;  // indices of children
    while (const auto next = take_field(bytes)) {
      const auto entry = std::ranges::lower_bound(schema, next->key, {}, key_of);
      if (entry == schema.end() || key_of(*entry) != next->key) return false;
      value* parent = &record;
      if (entry->is_repeated) {
        const auto [known, is_new] = lists.try_emplace(next->key, record.children.size());
        if (is_new) record.children.push_back(value_of(*next, value_kind::list));
        parent = &record.children[known->second];
      }
      if (!read_content(parent->children.emplace_back(value_of(*next, entry->kind)), next->content,
                        *entry))
        return false;
    }
    return bytes.empty();
  }

 private:
  static field_key key_of(const protobuf_field& entry) { return {entry.number, entry.wire}; }

  [[nodiscard]] value value_of(const wire_field& source, value_kind kind) const {
    return {.kind = kind,
            .key = std::to_string(source.key.first),
            .tag = source.key.first,
            .offset = static_cast<std::uint32_t>(source.content.data() - start_),
            .size = static_cast<std::uint32_t>(source.content.size())};
  }

  bool read_content(value& out, byte_span content, const protobuf_field& entry) {
    if (++count_ > limit::values_per_message) return false;
    if (entry.has_other_content && !is_nested_message(content)) out.kind = value_kind::bytes;
    if (out.kind == value_kind::record) return read_fields(out, content, entry.fields);
    out.text = scalar_text(content, entry);
    return true;
  }

  const std::uint8_t* start_;
  std::size_t count_ = 0;
};

}  // namespace

std::optional<varint> read_varint(byte_span bytes) {
  constexpr std::size_t max_size = 10;
  varint out;
  for (const std::uint8_t byte : bytes.first(std::min(bytes.size(), max_size))) {
    out.number |= std::uint64_t{byte & 0x7fU} << 7 * out.size++;
    if (byte >= 0x80) continue;
    if ((byte == 0 && out.size > 1) || (out.size == max_size && byte > 1)) break;
    return out;
  }
  return std::nullopt;
}

trailer_set protobuf_trailers(byte_span bytes) {
  trailer_set trailers;
  for (std::size_t count = 0; count <= limit::values_per_message; ++count) {
    if (bytes.size() < trailers.size()) trailers.set(bytes.size());
    if (!take_field(bytes)) break;
  }
  return trailers;
}

protobuf_schema infer_protobuf_schema(std::span<const byte_span> messages) {
  return infer_fields(messages, 1);
}

std::optional<value> decode_protobuf(byte_span bytes, const protobuf_schema& schema) {
  value root{.size = static_cast<std::uint32_t>(bytes.size())};
  if (!protobuf_decoder(bytes).read_fields(root, bytes, schema)) return std::nullopt;
  return root;
}

}  // namespace troupe::encodings
