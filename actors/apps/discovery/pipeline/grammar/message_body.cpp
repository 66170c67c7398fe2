#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"

namespace troupe::grammar {

namespace {

void reserve_at_end(element& part, std::uint32_t bytes) {
  if (std::holds_alternative<ber_tree>(part.node)) {
    list wrapper;
    wrapper.confidence = std::get<ber_tree>(part.node).confidence;
    wrapper.item = {part};
    part.node = std::move(wrapper);
  }
  // A list with an end mark is followed by its padding, which takes the rest.
  if (const auto* items = std::get_if<list>(&part.node); items != nullptr && items->end_mark)
    return;
  std::visit(
      [&](auto& node) {
        if constexpr (requires { node.size; }) {
          if (node.size.kind == size_rule::method::inlined)
            node.size.kind = size_rule::method::rest;
          if (node.size.kind == size_rule::method::rest) node.size.bytes += bytes;
        }
      },
      part.node);
}

void apply_hint(field& out, const field_hint& hint) {
  out.name = hint.name;
  out.evidence.emplace_back(hint_evidence);
  // Parsing and verifying depend on how these are read.
  if (out.sums || out.measures) return;
  if (hint.keeps_notation) {
    if (hint.number == number_format{}) return;
    out.number.factor = hint.number.factor;
    out.number.bias = hint.number.bias;
    if (out.kind != field_kind::real) out.kind = field_kind::number;
  } else {
    out.kind = hint.kind;
    out.order = hint.order;
    out.number = hint.number;
  }
  out.values.clear();
  out.minimum = out.maximum = std::nullopt;
  out.meaning.clear();
  out.confidence = 1;
  out.evidence = {std::string(hint_evidence)};
}

std::string_view stem_of(const element& element) {
  constexpr std::array<std::string_view, 6> stems{"", "items", "variant", "tree", "lines", "name"};
  const auto* leaf = std::get_if<field>(&element.node);
  return leaf != nullptr ? to_string(leaf->kind) : stems.at(element.node.index());
}

/// Appends the element's index to its name until no earlier element has that name.
void disambiguate(std::string& name, std::size_t index, std::set<std::string>& taken) {
  while (!taken.insert(name).second) name += concat({"_", std::to_string(index)});
}

void name_body(body& elements, std::string_view suffix, std::span<const field_hint> hints);

void name_inner_bodies(element& outer, std::string_view suffix, std::span<const field_hint> hints) {
  if (auto* items = std::get_if<list>(&outer.node))
    name_body(items->item, suffix.empty() ? "_of_item" : suffix, hints);
  if (auto* picked = std::get_if<choice>(&outer.node)) {
    for (auto& [key, inner] : picked->cases) name_body(inner, concat({"_if_", to_hex(key)}), hints);
    name_body(picked->otherwise, picked->cases.empty() ? suffix : "_else", hints);
  }
}

void name_body(body& elements, std::string_view suffix, std::span<const field_hint> hints) {
  std::set<std::string> inferred_names;
  std::set<std::string> names_after_hints;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    auto& node = elements[i].node;
    auto& name = *std::visit([](auto& named) { return &named.name; }, node);
    if (name.empty()) name = concat({stem_of(elements[i]), "_", std::to_string(i), suffix});
    disambiguate(name, i, inferred_names);
    const auto hint = std::ranges::find(hints, name, &field_hint::inferred_name);
    if (auto* leaf = std::get_if<field>(&node); leaf != nullptr && hint != hints.end())
      apply_hint(*leaf, *hint);
    if (!hints.empty()) disambiguate(name, i, names_after_hints);
    name_inner_bodies(elements[i], suffix, hints);
  }
}

/// Describes the last bytes of messages: an end mark, or data that their checksum does not cover.
field describe_last_bytes(scope_list messages, const sample_list& samples, std::uint32_t size) {
  for (auto& message : messages) message = drop_front(message, message.size() - size);
  auto described = messages.size() == 1
                       ? constant_field("", std::string(as_text(messages.front().bytes)), 1)
                       : describe_field(messages, samples, 0, size, byte_order::big);
  described.name = described.values.empty() ? "trailer" : "end_mark";
  return described;
}

}  // namespace

field constant_field(std::string name, std::string bytes, std::uint64_t seen) {
  field out;
  out.name = std::move(name);
  out.kind = field_kind::constant;
  out.size.bytes = static_cast<std::uint32_t>(bytes.size());
  out.values = {{std::move(bytes), seen}};
  out.confidence = 0.9;
  out.evidence = {"the same in all messages"};
  return out;
}

void append_trailer(body& elements, std::vector<field> trailer) {
  for (auto& added : trailer) {
    for (auto& element : elements) reserve_at_end(element, added.size.bytes);
    elements.push_back({std::move(added)});
  }
}

std::vector<pinned_field> pins_of_hints(std::span<const field_hint> hints,
                                        const std::string& type_name,
                                        std::span<const scope> messages,
                                        const sample_list& samples) {
  std::vector<pinned_field> pins;
  for (const auto& hint : hints) {
    const bool is_for_type = hint.type.empty() || hint.type == type_name;
    if (!is_for_type || !hint.inferred_name.empty() ||
        std::uint64_t{hint.offset} + hint.width > min_size(messages))
      continue;
    auto described = describe_field(messages, samples, hint.offset, hint.width, hint.order);
    apply_hint(described, hint);
    scope_list values;
    for (const auto& message : messages)
      values.push_back(subscope(message, hint.offset, hint.width));
    if (hint.kind == field_kind::number || hint.kind == field_kind::real)
      described.meaning = quantity_range(described, values);
    pins.push_back({hint.offset, std::move(described)});
  }
  return pins;
}

body build_framed(body_builder& builder, const message_frame& frame,
                  const std::optional<found_checksum>& checksum, const sample_list& samples,
                  scope_list messages, std::vector<pinned_field> pins) {
  std::vector<field> trailer;
  auto bytes_behind = frame.end_mark_bytes;
  auto trailer_bytes = bytes_behind;
  if (checksum) {
    // A message that was cut off must not take the checksum from the others.
    std::erase_if(messages, [&](const scope& message) {
      return !checksum->position.offset_in(message.size());
    });
    auto described = describe_checksum(*checksum);
    if (checksum->position.in_trailer) {
      trailer_bytes = checksum->position.distance;
      bytes_behind = trailer_bytes - checksum->position.width;
      trailer.push_back(std::move(described));
    } else {
      pins.insert(pins.begin(), {checksum->position.distance, std::move(described)});
    }
  }
  if (trailer_bytes >= min_size(messages))
    return builder.build_message(std::move(messages), std::move(pins));
  if (bytes_behind > 0) trailer.push_back(describe_last_bytes(messages, samples, bytes_behind));
  for (auto& message : messages) message = subscope(message, 0, message.size() - trailer_bytes);
  std::erase_if(pins, [&](const pinned_field& pin) {
    return pin.offset + pin.description.size.bytes > min_size(messages);
  });
  auto elements = builder.build_message(std::move(messages), std::move(pins));
  append_trailer(elements, std::move(trailer));
  return elements;
}

void name_elements(message_type& type, std::span<const field_hint> hints) {
  std::vector<field_hint> own;
  std::ranges::copy_if(hints, std::back_inserter(own), [&](const auto& hint) {
    return hint.type.empty() || hint.type == type.name;
  });
  name_body(type.elements, "", own);
}

}  // namespace troupe::grammar
