#include "actors/apps/discovery/pipeline/grammar/stored_frame.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"

namespace troupe::grammar {

namespace {

const field* fixed_field(const element& part) {
  const auto* leaf = std::get_if<field>(&part.node);
  return leaf != nullptr && leaf->size.kind == size_rule::method::fixed ? leaf : nullptr;
}

/// Returns `nullopt` if the size varies.
std::optional<std::uint32_t> fixed_size(std::span<const element> elements) {
  std::uint32_t size = 0;
  for (const auto& part : elements) {
    if (fixed_field(part) == nullptr) return std::nullopt;
    size += fixed_field(part)->size.bytes;
  }
  return size;
}

/// Returns the bytes of the first constant with this name, also inside lists, or "" if there is none.
std::string constant_named(const body& elements, std::string_view name) {
  for (const auto& part : elements) {
    const auto* leaf = fixed_field(part);
    if (leaf != nullptr && leaf->name == name && leaf->values.size() == 1)
      return leaf->values.front().bytes;
    if (const auto* items = std::get_if<list>(&part.node))
      if (auto bytes = constant_named(items->item, name); !bytes.empty()) return bytes;
  }
  return {};
}

std::optional<found_checksum> checksum_in(std::span<const element> elements) {
  for (std::size_t i = 0; i < elements.size(); ++i) {
    const auto* leaf = fixed_field(elements[i]);
    if (leaf == nullptr || !leaf->sums) continue;
    const auto to_end = fixed_size(elements.subspan(i));
    const auto partial_bits = leaf->sums->bits < 8 ? leaf->sums->bits : 0;
    // The range of a checksum in a part of a byte may include that byte.
    const bool in_trailer = !leaf->sums->ends_at_field && to_end &&
                            *to_end <= leaf->sums->skip_at_end + (partial_bits > 0 ? 1 : 0);
    if (const auto distance = in_trailer ? to_end : fixed_size(elements.first(i)))
      return found_checksum{{.in_trailer = in_trailer,
                             .distance = *distance,
                             .width = leaf->size.bytes,
                             .written = leaf->sums->written,
                             .partial_bits = partial_bits,
                             .is_inner = leaf->sums->ends_at_field},
                            leaf->order,
                            *leaf->sums};
  }
  return std::nullopt;
}

/// Whether all types have this field as their element number `index`.
bool is_shared(const format& stored, const field& leaf, std::size_t index) {
  // Fields with numbered names belong to one type, and may agree by chance.
  if (leaf.name == concat({to_string(leaf.kind), "_", std::to_string(index)})) return false;
  if (leaf.name == "end_mark" || leaf.name == "line_end") return false;
  return std::ranges::all_of(stored.types, [&](const message_type& type) {
    const auto* other = index < type.elements.size() ? fixed_field(type.elements[index]) : nullptr;
    return other != nullptr && other->name == leaf.name && other->size == leaf.size;
  });
}

bool gives_all_sizes(const pinned_field& pin, std::span<const scope> messages) {
  const auto& [covered, target, unit, bias] = *pin.description.measures;
  const auto width = pin.description.size.bytes;
  const bool covers_rest = covered == length_relation::covers::rest;
  return (covers_rest || covered == length_relation::covers::message) && unit == 1 && width <= 8 &&
         measured_ratio({.offset = pin.offset,
                         .width = width,
                         .order = pin.description.order,
                         .bias = bias + (covers_rest ? pin.offset + width : 0)},
                        messages) == 1;
}

field describe_again(const pinned_field& pin, std::span<const scope> messages,
                     const sample_list& samples) {
  using enum field_kind;
  const auto& stored = pin.description;
  auto described = describe_field(messages, samples, pin.offset, stored.size.bytes, stored.order);
  if (stored.measures && !gives_all_sizes(pin, messages)) return described;
  described.name = stored.name;
  // These kinds show in all messages together, but not in the few of a new type.
  if (stored.kind != length && stored.kind != sequence && stored.kind != timestamp &&
      stored.kind != id && std::ranges::count(stored.evidence, hint_evidence) == 0)
    return described;
  auto kept = stored;
  kept.values.clear();
  kept.unlisted.reset();
  kept.minimum = kept.maximum = std::nullopt;
  kept.meaning.clear();
  kept.evidence = {"as in the stored types"};
  return kept;
}

}  // namespace

stored_frame frame_of(const format& stored) {
  if (stored.types.empty()) return {};
  const auto& usual = std::ranges::max_element(stored.types, {}, &message_type::seen)->elements;
  if (stored.is_text) {
    const auto separator = constant_named(usual, "separator");
    const auto checksum = checksum_in(usual);
    if (separator.size() != 1 || (checksum && !checksum->position.in_trailer)) return {};
    return {.records = text_records{.separator = separator.front(),
                                    .checksum = checksum,
                                    .checksum_mark = constant_named(usual, "checksum_mark"),
                                    .ending = constant_named(usual, "line_end")}};
  }
  stored_frame frame{
      .checksum = checksum_in(usual),
      .end_mark = constant_named(usual, "end_mark") + constant_named(usual, "line_end")};
  std::uint32_t offset = 0;
  for (std::size_t index = 0; index < usual.size(); ++index) {
    const auto* leaf = fixed_field(usual[index]);
    if (leaf == nullptr || !is_shared(stored, *leaf, index)) break;
    if (!leaf->sums) frame.header.push_back({offset, *leaf});
    offset += leaf->size.bytes;
  }
  return frame;
}

std::optional<stored_frame> decoded(stored_frame frame, const hex_text& text) {
  using digits = number_format::digits;
  const auto start = static_cast<std::uint32_t>(text.start.size());
  const auto end = static_cast<std::uint32_t>(text.end.size());
  std::erase_if(frame.header, [&](const pinned_field& pin) { return pin.offset < start; });
  for (auto& [offset, leaf] : frame.header) {
    if (leaf.number.written == digits::binary || leaf.size.bytes % 2 != 0) return std::nullopt;
    offset = (offset - start) / 2;
    leaf.size.bytes /= 2;
    leaf.number.written = leaf.number.written == digits::hex ? digits::binary : digits::bcd;
  }
  frame.end_mark.clear();
  if (text.checksum) frame.checksum.reset();
  if (!frame.checksum) return frame;
  auto& [position, order, rule] = *frame.checksum;
  const auto mark = position.in_trailer ? end : start;
  if (rule.written != checksum_relation::encoding::hex_message || rule.from < start ||
      (rule.skip_at_end < end && !rule.ends_at_field) ||
      position.distance < mark + (position.in_trailer ? position.width : 0))
    return std::nullopt;
  position.distance = (position.distance - mark) / 2;
  position.width /= 2;
  position.written = rule.written = checksum_relation::encoding::binary;
  rule.from = (rule.from - start) / 2;
  if (!rule.ends_at_field) rule.skip_at_end = (rule.skip_at_end - end) / 2;
  return frame;
}

std::vector<pinned_field> pins_of_header(const stored_frame& frame, std::span<const scope> messages,
                                         const sample_list& samples) {
  std::vector<pinned_field> pins;
  for (const auto& pin : frame.header)
    if (pin.description.size.bytes > 0 &&
        std::uint64_t{pin.offset} + pin.description.size.bytes <= min_size(messages))
      pins.push_back({pin.offset, describe_again(pin, messages, samples)});
  return pins;
}

std::optional<text_records> fitting_records(const stored_frame& frame,
                                            std::span<const scope> messages) {
  const auto fits = [&](const scope& line) {
    return line.size() > frame.records->trailer_size() &&
           as_text(line.bytes).ends_with(frame.records->ending);
  };
  return frame.records && std::ranges::all_of(messages, fits) ? frame.records : std::nullopt;
}

}  // namespace troupe::grammar
