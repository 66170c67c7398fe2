#include "actors/apps/discovery/pipeline/encodings/evidence.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace troupe::encodings {
namespace {

double text_bits(std::string_view text) {
  return text.size() < 3 ? 0 : std::min(10.0, 1.5 + static_cast<double>(text.size()) / 2);
}

/// Rates a key by its distance from the one before it, which is 0 for the first.
double step_bits(std::int64_t tag, std::int64_t earlier_tag, bool is_first) {
  if (tag < earlier_tag) return -2;
  const auto step = static_cast<std::uint64_t>(tag) - static_cast<std::uint64_t>(earlier_tag);
  if (step == 0 || step > 16) return 0;
  if (step == 1) return is_first ? 3 : 4;
  return step <= 4 ? 2.5 : 1;
}

class evidence_counter {
 public:
  explicit evidence_counter(encoding kind) : kind_(kind) {}

  void add(const value& root, byte_span content) {
    content_ = content;
    top_values_ += root.children.size();
    add_children(root, root_);
  }

  [[nodiscard]] double bits() const { return bits_; }
  [[nodiscard]] bool do_keys_recur() const { return 2 * root_.children.size() <= top_values_; }

 private:
  /// What the values at one path have shown. The items of a list share theirs.
  struct path_facts {
    std::map<std::string, path_facts> children;
    std::bitset<16> kinds;
    std::set<std::uint32_t> sizes;
    std::bitset<128> low_digits;  // of varints with several bytes
    std::uint32_t first_offset = 0;
    bool has_moved = false;
  };

  [[nodiscard]] double key_bits(const value& child, const value* earlier) const {
    if (kind_ == encoding::json) return 16;
    if (!child.tag)
      return child.key.empty() ? -2 : std::min(16.0, 4 + 2 * static_cast<double>(child.key.size()));
    const double step = step_bits(*child.tag, earlier != nullptr ? earlier->tag.value_or(0) : 0,
                                  earlier == nullptr);
    // Except in TLV, a key also has a valid type. Only Protocol Buffers have a usual order.
    if (kind_ == encoding::protobuf) return step > 0 ? step + 1 : 2 * step;
    if (kind_ != encoding::tag_list) return step > 0 ? step + 1 : 0;
    if (child.size == 0 || *child.tag == 0) return -3;
    return step - 1;
  }

  [[nodiscard]] double kind_bits(const value& child) const {
    if (kind_ == encoding::json) return 4;
    switch (child.kind) {
      case value_kind::record:
      case value_kind::list: return child.children.empty() ? 0 : 2;
      case value_kind::time:
      case value_kind::integer: return kind_ != encoding::protobuf && child.size > 1 ? 2 : 0;
      case value_kind::real:
        return is_usual_real(parse_number<double>(child.text).value_or(0)) ? 4 : 0;
      case value_kind::boolean:
      case value_kind::null: return 3;
      case value_kind::text: return text_bits(child.text);
      case value_kind::bytes: return is_plain_text(child.text) ? text_bits(child.text) : 0;
      case value_kind::varint: break;
    }
    return 0;
  }

  /// Any length field passes for a value that reaches the end, so the size of such bytes proves nothing.
  [[nodiscard]] double size_bits(const value& child, path_facts& facts) const {
    constexpr std::size_t max_sizes = 4;
    const bool is_open_end = (child.kind == value_kind::bytes || child.kind == value_kind::text) &&
                             child.offset + child.size == content_.size();
    if (is_container(child.kind) || is_open_end || facts.sizes.size() == max_sizes) return 0;
    return facts.sizes.insert(child.size).second && facts.sizes.size() > 1 ? 4 : 0;
  }

  /// The low byte of an ordinary number lacks the high bit half of the time.
  [[nodiscard]] double varint_bits(const value& child, path_facts& facts) const {
    if (child.kind != value_kind::varint || child.size == 1) return 0;
    auto is_known = facts.low_digits[content_[child.offset] & 0x7fU];
    if (is_known) return 0;
    is_known = true;
    return 0.5;
  }

  void add_value(const value& child, path_facts& facts) {
    const auto kind = static_cast<std::size_t>(child.kind);
    if (facts.kinds.none()) facts.first_offset = child.offset;
    if (!facts.kinds[kind]) bits_ += kind_bits(child);
    facts.kinds.set(kind);
    bits_ += size_bits(child, facts) + varint_bits(child, facts);
    add_children(child, facts);
  }

  void add_children(const value& parent, path_facts& facts) {
    const value* earlier = nullptr;
    for (const value& child : parent.children) {
      const bool has_key = parent.kind == value_kind::record;
      const auto [entry, is_new] = facts.children.try_emplace(has_key ? child.key : "");
      path_facts& known = entry->second;
      if (has_key && is_new) bits_ += key_bits(child, earlier);
      if (has_key && !is_new && !known.has_moved && known.first_offset != child.offset) {
        known.has_moved = true;
        bits_ += 2;
      }
      add_value(child, known);
      earlier = &child;
    }
  }

  encoding kind_;
  byte_span content_;
  path_facts root_;
  std::size_t top_values_ = 0;
  double bits_ = 0;
};

/// Whether most items are better read otherwise: as texts behind their length, like the labels of a DNS name, or with
/// a longer length, whose high byte passes for the tag 0.
bool has_false_tags(const tag_shape& shape, const value& root) {
  const auto is_false = [&](const value& item) {
    const auto tag = static_cast<int>(item.tag.value_or(0));
    return tag == 0 || (shape.has_length_first && is_printable(tag) && is_plain_text(item.text));
  };
  return std::ranges::count_if(root.children, is_false) * 2 > std::ssize(root.children);
}

/// Many letters are valid tags and lengths.
bool is_misread(const layout& where, byte_span content, const value& root) {
  const bool is_text = std::ranges::all_of(content, is_text_byte);
  if (where.kind == encoding::tag_list) return is_text || has_false_tags(where.shape, root);
  return where.kind == encoding::protobuf && is_text && content[0] != '\n';
}

}  // namespace

evidence weigh(const layout& where, std::span<const byte_span> messages) {
  constexpr double json_syntax_bits = 16;
  constexpr double wrapper_bits = 8;
  constexpr std::size_t min_messages_for_recurrence = 8;
  const message_decoder decoder(where, messages);
  evidence_counter counter(where.kind);
  evidence found;
  for (const byte_span message : messages) {
    const auto content = where.content_of(message);
    if (content && content->empty()) continue;
    const auto root = decoder.decode(message);
    const bool is_decoded = content && root && !is_misread(where, *content, *root);
    ++(is_decoded ? found.decoded : found.failed);
    if (is_decoded) counter.add(*root, *content);
  }
  // A counter before a length passes for a tag that is new in each message.
  if (where.kind == encoding::tag_list && found.decoded >= min_messages_for_recurrence &&
      !counter.do_keys_recur())
    return found;
  found.bits = counter.bits();
  if (where.kind == encoding::json && found.bits > 0) found.bits += json_syntax_bits;
  // A byte of the header and a length pass for one field around all others.
  const protobuf_schema& fields = decoder.schema();
  if (where.begin > 0 && fields.size() == 1 && fields[0].kind == value_kind::record &&
      !fields[0].is_repeated && fields[0].number > 4)
    found.bits -= wrapper_bits;
  return found;
}

}  // namespace troupe::encodings
