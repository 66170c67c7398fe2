// The functions of `body_builder` that turn a list of items into elements.

#include <troupe/support/text.hpp>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/body_builder.hpp"
#include "actors/apps/discovery/pipeline/grammar/choices.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/record_lists.hpp"
#include "actors/apps/discovery/pipeline/grammar/tagged_values.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

// The limits in this file are chosen by hand; no measurement is recorded, except where a comment
// names one.
constexpr std::size_t max_items = 4096;
constexpr std::size_t max_cases = 64;
constexpr std::size_t min_case_size = 2;

collected_items collect_items(const item_list& shape, std::span<const scope> scopes) {
  collected_items out;
  for (const auto& scope : scopes) {
    const auto items = read_items(shape, scope.bytes);
    if (!items || out.headers.size() > max_items) continue;
    for (const auto& item : *items) {
      out.headers.push_back(subscope(scope, item.begin, shape.header_size()));
      out.values.push_back(subscope(scope, item.value_begin, item.value_end - item.value_begin));
    }
  }
  return out;
}

size_rule counted_by(std::uint32_t element, const item_list& shape) {
  size_rule out;
  out.kind = size_rule::method::counted;
  out.length_field = element;
  out.bias = shape.length_includes_header ? -static_cast<std::int64_t>(shape.header_size()) : 0;
  return out;
}

field length_of(const collected_items& items, const sample_list& samples, const item_list& shape,
                std::uint32_t value_element) {
  auto out =
      describe_field(items.headers, samples, shape.type_width, shape.length_width, shape.order);
  set_measuring(out, field_kind::length);
  out.order = shape.order;
  out.measures = {.covered = length_relation::covers::element,
                  .target = value_element,
                  .unit = 1,
                  .bias = counted_by(0, shape).bias};
  out.confidence = shape.coverage;
  out.evidence = {"gives the length of the value that follows, item by item to the end"};
  return out;
}

/// Position of the field before a list that holds the number of its items.
struct count_position {
  std::uint32_t offset = 0;
  std::uint32_t width = 0;
};

/// Finds the number among the last bytes before the list that equals its item count in every scope.
std::optional<count_position> find_count(std::span<const scope> scopes, const item_list& shape) {
  constexpr std::size_t min_distinct_counts = 3;  // with fewer different counts it may be chance
  constexpr std::uint32_t max_distance = 8;
  std::vector<std::size_t> counts;
  for (const auto& scope : scopes) {
    const auto items = read_items(shape, scope.bytes);
    if (!items) return std::nullopt;
    counts.push_back(items->size());
  }
  if (std::set(counts.begin(), counts.end()).size() < min_distinct_counts) return std::nullopt;
  for (const auto width : {2U, 1U, 4U}) {
    for (auto offset = shape.begin; offset >= width && shape.begin - offset <= max_distance;
         --offset) {
      std::size_t matching = 0;
      while (matching < scopes.size() &&
             parser::read_number(scopes[matching].bytes.subspan(offset - width, width),
                                 shape.order) == counts[matching]) {
        ++matching;
      }
      if (matching == scopes.size()) return count_position{offset - width, width};
    }
  }
  return std::nullopt;
}

/// Returns the field of the items' type that selects the body of their values: the most varied one.
std::optional<placed_field> key_of(const collected_items& items, const body& type_fields) {
  std::optional<placed_field> out;
  std::size_t max_distinct_values = type_fields.size() == 1 ? 0 : 1;  // a constant selects nothing
  std::uint32_t offset = 0;
  for (std::uint32_t i = 0; i < type_fields.size(); ++i) {
    const auto width = std::get<field>(type_fields[i].node).size.bytes;
    std::set<std::string_view> values;
    for (const auto& header : items.headers)
      values.insert(as_text(header.bytes.subspan(offset, width)));
    if (values.size() > max_distinct_values) {
      max_distinct_values = values.size();
      out = placed_field{i, offset, width};
    }
    offset += width;
  }
  return out;
}

field count_of(std::span<const scope> scopes, const sample_list& samples,
               const count_position& position, const item_list& shape, std::uint32_t target) {
  auto out = describe_field(scopes, samples, position.offset, position.width, shape.order);
  set_measuring(out, field_kind::count);
  out.measures = {
      .covered = length_relation::covers::items, .target = target, .unit = 1, .bias = 0};
  out.confidence = 0.9;
  out.evidence = {std::to_string(scopes.size()).append(" messages have so many items")};
  return out;
}

/// Makes a field before the records their count if it has this value in every scope. The records will
/// be the next element.
void mark_record_count(body& elements, std::size_t first_field, std::span<const scope> scopes,
                       const record_list& records) {
  std::uint32_t offset = 0;
  for (auto& element : std::span(elements).subspan(first_field)) {
    auto& candidate = std::get<field>(element.node);
    const auto counts = [&](const scope& scope) {
      return parser::read_number(scope.bytes.subspan(offset, candidate.size.bytes),
                                 candidate.order) ==
             (scope.size() - records.begin) / records.record_size;
    };
    if (candidate.size.bytes <= 4 && std::ranges::all_of(scopes, counts)) {
      set_measuring(candidate, field_kind::count);
      candidate.measures = {.covered = length_relation::covers::items,
                            .target = static_cast<std::uint32_t>(elements.size())};
    }
    offset += candidate.size.bytes;
  }
}

}  // namespace

/// Adds a list of values, each behind a tag that implies its size.
bool body_builder::try_tagged_part(body_draft& draft) {
  const auto found = find_tagged_values(draft.remaining);
  if (!found) return false;
  add_columns(draft, found->begin);
  scope_list tags;
  std::map<std::string, scope_list> values;
  for (const auto& scope : draft.remaining) {
    for (std::uint32_t offset = 0; offset < scope.size();) {
      const auto width = found->widths[scope.bytes[offset]];
      const auto tag = as_text(tags.emplace_back(subscope(scope, offset, 1)).bytes);
      values[std::string(tag)].push_back(subscope(scope, offset + 1, width));
      offset += 1U + width;
    }
  }
  choice value;
  for (auto& [tag, group] : values)
    value.cases[tag] = build(std::move(group), draft.depth + 2, part_role::item_value);
  value.otherwise.push_back({describe_rest({})});
  list items;
  items.size.kind = size_rule::method::rest;
  items.item = {{describe_field(tags, context_.samples, 0, 1, byte_order::big)},
                {std::move(value)}};
  items.confidence = 0.8;
  items.evidence.emplace_back(
      "a few tags, each with a value of its own size, fill all messages to the end");
  draft.elements.push_back({std::move(items)});
  draft.finished = true;
  return true;
}

/// Adds a list of records of one size that fill the scopes to their end.
bool body_builder::try_record_part(body_draft& draft) {
  constexpr std::size_t max_records = 2048;
  const auto found = find_records(draft.remaining);
  if (!found) return false;
  const auto scopes_before = draft.remaining;
  const auto first_field = draft.elements.size();
  add_columns(draft, found->begin);
  mark_record_count(draft.elements, first_field, scopes_before, *found);
  scope_list records;
  for (const auto& scope : draft.remaining) {
    for (std::uint32_t skip = 0; skip + found->record_size <= scope.size();
         skip += found->record_size) {
      if (records.size() < max_records)
        records.push_back(subscope(scope, skip, found->record_size));
    }
  }
  list items;
  items.size.kind = size_rule::method::rest;
  body_draft item{.elements = {},
                  .remaining = std::move(records),
                  .depth = draft.depth + 1,
                  .role = part_role::record};
  add_columns(item, found->record_size);
  items.item = std::move(item.elements);
  items.confidence = 0.8;
  items.evidence.push_back(std::to_string(found->sizes)
                               .append(" sizes of the messages are multiples of ")
                               .append(std::to_string(found->record_size))
                               .append(" bytes apart"));
  draft.elements.push_back({std::move(items)});
  draft.finished = true;
  return true;
}

std::optional<item_list> body_builder::known_list(const body_draft& draft) const {
  for (const auto& known : known_lists_) {
    if (fits_known_list(known, draft.remaining)) return known;
  }
  return std::nullopt;
}

/// Finds a list whose shape the protocol has elsewhere. A known shape shows even in a few similar
/// scopes.
std::optional<item_list> body_builder::inner_list(const body_draft& draft) const {
  constexpr std::uint32_t last_begin = 16;
  for (auto shape : known_shapes_) {
    // With lengths of one byte the F1 of ospf fell by 0.011.
    if (shape.length_width == 1) continue;
    const auto size = min_size(draft.remaining);
    for (shape.begin = 0; shape.begin <= last_begin && shape.begin < size; ++shape.begin) {
      if (fits_known_shape(shape, draft.remaining)) return shape;
    }
  }
  return std::nullopt;
}

void body_builder::remember_shape(const item_list& shape) {
  constexpr std::size_t max_shapes = 4;
  const auto known = std::ranges::any_of(
      known_shapes_, [&](const item_list& known_shape) { return same_shape(known_shape, shape); });
  if (!known && known_shapes_.size() < max_shapes) known_shapes_.push_back(shape);
}

/// Adds the columns before a list. If one of them holds the number of its items, it becomes a
/// count.
void body_builder::add_columns_before(body_draft& draft, const item_list& shape) {
  const auto count = shape.has_marks ? std::nullopt : find_count(draft.remaining, shape);
  if (!count) return add_columns(draft, shape.begin);
  const auto scopes_before = draft.remaining;
  add_columns(draft, count->offset);
  const auto count_index = draft.elements.size();
  draft.elements.push_back({field{}});
  for (auto& scope : draft.remaining) scope = drop_front(scope, count->width);
  add_columns(draft, shape.begin - count->offset - count->width);
  const auto target = static_cast<std::uint32_t>(draft.elements.size());
  draft.elements[count_index].node =
      count_of(scopes_before, context_.samples, *count, shape, target);
}

bool body_builder::try_list_part(body_draft& draft) {
  auto found = draft.depth == 0 ? known_list(draft) : std::nullopt;
  if (!found) found = find_item_list(draft.remaining, context_.quick);
  if (!found && draft.depth > 0) found = inner_list(draft);
  if (!found) return false;
  remember_shape(*found);
  add_columns_before(draft, *found);
  auto shape = *found;
  shape.begin = 0;
  list items;
  items.item = shape.has_marks ? marked_item(shape, draft) : plain_item(shape, draft);
  items.confidence = found->coverage;
  items.evidence.push_back("items with a length each fill " +
                           std::to_string(static_cast<int>(found->coverage * 100)) +
                           " % of the messages to the end");
  if (shape.has_marks) {
    items.end_mark = std::uint8_t{255};
    items.size.kind = size_rule::method::inlined;
  } else {
    items.size.kind = size_rule::method::rest;
  }
  draft.elements.push_back({std::move(items)});
  if (shape.has_marks) {
    field padding;
    padding.kind = field_kind::padding;
    padding.size.kind = size_rule::method::rest;
    padding.confidence = 0.5;
    padding.evidence.push_back("follows the end of the list");
    draft.elements.push_back({std::move(padding)});
  }
  draft.finished = true;
  return true;
}

/// Builds an item `type | length | value`, in which the type selects the body of the value.
body body_builder::plain_item(const item_list& shape, const body_draft& draft) {
  const auto items = collect_items(shape, draft.remaining);
  body_draft item{
      .elements = {}, .remaining = {}, .depth = draft.depth + 1, .role = part_role::item_type};
  for (const auto& header : items.headers)
    item.remaining.push_back(subscope(header, 0, shape.type_width));
  add_columns(item, shape.type_width);
  const auto key = key_of(items, item.elements);
  const auto length_index = static_cast<std::uint32_t>(item.elements.size());
  item.elements.push_back({length_of(items, context_.samples, shape, length_index + 1)});
  choice value;
  value.size = counted_by(length_index, shape);
  value.on = length_index;
  if (key) value.on = key->element;
  value.cases = key ? value_cases(items, key->offset, key->width, draft.depth)
                    : value_cases(items, shape.type_width, shape.length_width, draft.depth);
  value.otherwise = key ? body{{describe_rest(items.values)}}
                        : build(items.values, draft.depth + 2, part_role::item_value);
  item.elements.push_back({std::move(value)});
  if (shape.align > 1) {
    field padding;
    padding.kind = field_kind::padding;
    padding.size.kind = size_rule::method::align;
    padding.size.bytes = shape.align;
    padding.confidence = shape.coverage;
    padding.evidence.push_back("fills up to a multiple of " + std::to_string(shape.align) +
                               " bytes");
    item.elements.push_back({std::move(padding)});
  }
  return std::move(item.elements);
}

/// Like `plain_item`, but an item of type 0 has neither length nor value.
body body_builder::marked_item(const item_list& shape, const body_draft& draft) {
  const auto items = collect_items(shape, draft.remaining);
  auto type = describe_field(items.headers, context_.samples, 0, shape.type_width, shape.order);
  choice rest;
  rest.on = 0;
  auto wrap = [&](body value_body) {
    choice value;
    value.size = counted_by(0, shape);
    value.otherwise = std::move(value_body);
    return body{{length_of(items, context_.samples, shape, 1)}, {std::move(value)}};
  };
  for (auto& [key, value_body] : value_cases(items, 0, shape.type_width, draft.depth)) {
    rest.cases[key] = wrap(std::move(value_body));
  }
  rest.cases[std::string(1, '\0')] = {};
  rest.otherwise = wrap({{describe_rest(items.values)}});
  return {{std::move(type)}, {std::move(rest)}};
}

/// Builds a body for the values of each key that occurs often enough. The key is the type of an
/// item or, if items have no varying type, their length.
std::map<std::string, body> body_builder::value_cases(const collected_items& items,
                                                      std::uint32_t key_offset,
                                                      std::uint32_t key_width,
                                                      std::uint32_t depth) {
  std::map<std::string, scope_list> groups;
  for (std::size_t i = 0; i < items.headers.size(); ++i) {
    const auto key = items.headers[i].bytes.subspan(key_offset, key_width);
    groups[std::string(key.begin(), key.end())].push_back(items.values[i]);
  }
  std::map<std::string, body> out;
  for (auto& [key, group] : groups) {
    if (group.size() < min_case_size || out.size() == max_cases) continue;
    out[key] = build(std::move(group), depth + 2, part_role::item_value);
  }
  return out;
}

}  // namespace troupe::grammar
