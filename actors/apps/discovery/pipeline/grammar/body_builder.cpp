#include "actors/apps/discovery/pipeline/grammar/body_builder.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/choices.hpp"
#include "actors/apps/discovery/pipeline/grammar/embedded_content.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/name_chains.hpp"
#include "actors/apps/discovery/pipeline/grammar/opaque_tail.hpp"

namespace troupe::grammar {

namespace {

// The limits and confidences in this file are chosen by hand; no measurement is recorded, except
// where a comment names one.
constexpr std::uint32_t max_depth = 10;
constexpr std::uint32_t max_parts = 32;  // of one body; each takes a search of all detectors
constexpr std::uint32_t max_optional_levels = 8;  // optional parts inside each other

void advance(scope_list& scopes, std::uint32_t size) {
  for (auto& scope : scopes) scope = drop_front(scope, size);
}

}  // namespace

void body_builder::learn_common(const scope_list& scopes) {
  if (const auto found = find_item_list(scopes)) known_lists_.push_back(*found);
  prefix_ = learn_text_prefix(scopes);
}

body body_builder::build_message(scope_list scopes, std::vector<pinned_field> pins) {
  pins_ = std::move(pins);
  body_draft draft{.elements = {}, .remaining = std::move(scopes)};
  std::uint32_t pinned_end = 0;
  for (const auto& pin : pins_)
    pinned_end = std::max(pinned_end, pin.offset + pin.description.size.bytes);
  // A type keeps the shared header even if the budget is spent.
  if (cut_columns_ > context_.max_columns && !stopped())
    pinned_end =
        std::max(pinned_end, std::min(context_.cutter.header_size(), min_size(draft.remaining)));
  // No part of varying size may begin before a pinned field.
  std::ranges::stable_sort(pins_, {}, &pinned_field::offset);
  auto end = std::min(pinned_end, context_.max_run_columns());
  for (const auto& pin : pins_)
    if (pin.offset < end && end < pin.offset + pin.description.size.bytes) end = pin.offset;
  add_columns(draft, end);
  for (const auto& [offset, description] : pins_) {
    if (offset < end) continue;
    if (offset > end) {
      field gap;
      gap.size.bytes = offset - end;
      draft.elements.push_back({std::move(gap)});
    }
    draft.elements.push_back({description});
    advance(draft.remaining, offset + description.size.bytes - end);
    end = offset + description.size.bytes;
  }
  while (!draft.finished) add_next_part(draft);
  return std::move(draft.elements);
}

body body_builder::build(scope_list scopes, std::uint32_t depth, part_role role) {
  body_draft draft{.elements = {}, .remaining = std::move(scopes), .depth = depth, .role = role};
  while (!draft.finished) add_next_part(draft);
  return std::move(draft.elements);
}

void body_builder::add_next_part(body_draft& draft) {
  const auto ended = std::count_if(draft.remaining.begin(), draft.remaining.end(),
                                   [](const scope& scope) { return scope.size() == 0; });
  if (static_cast<std::size_t>(ended) == draft.remaining.size()) {
    draft.finished = true;
    return;
  }
  if (stopped() || cut_columns_ > context_.max_columns || draft.depth >= max_depth ||
      ++draft.parts > max_parts)
    return add_rest(draft);
  if (ended > 0) {
    add_optional_part(draft);
    return;
  }
  if (try_text_part(draft) || try_content_part(draft) || try_sized_part(draft)) return;
  if ((!context_.quick && try_tagged_part(draft)) || try_record_part(draft) ||
      try_selected_part(draft) || try_opaque_part(draft))
    return;
  add_column_part(draft);
}

/// Tries the parts whose sizes stand in their own bytes.
bool body_builder::try_sized_part(body_draft& draft) {
  if (!context_.can_read_sizes) return false;
  return try_ber_part(draft) || try_list_part(draft) || try_chain_part(draft) ||
         try_prefixed_part(draft) || try_terminated_part(draft);
}

bool body_builder::try_content_part(body_draft& draft) {
  if (context_.quick || draft.depth > 0) return false;
  auto found = find_embedded_content(draft.remaining);
  if (!found || found->begin > min_size(draft.remaining)) return false;
  add_columns(draft, found->begin);
  add_rest(draft);
  auto& content = std::get<field>(draft.elements.back().node);
  content.meaning = std::move(found->meaning);
  content.confidence = 0.9;
  content.evidence = {"examples of it decode without an error"};
  return true;
}

bool body_builder::add_optional_part(body_draft& draft) {
  std::erase_if(draft.remaining, [](const scope& scope) { return scope.size() == 0; });
  list rest;
  rest.size.kind = size_rule::method::rest;
  rest.item = build(std::move(draft.remaining), draft.depth + 1, draft.role);
  rest.confidence = 0.3;
  rest.evidence.emplace_back("only some messages go on here");
  draft.elements.push_back({std::move(rest)});
  draft.finished = true;
  return true;
}

bool body_builder::try_ber_part(body_draft& draft) {
  const auto found = find_ber_tree(draft.remaining);
  if (!found) return false;
  auto tree = describe_ber_tree(draft.remaining, context_.samples, found->begin);
  tree.confidence = found->coverage;
  add_columns(draft, found->begin);
  draft.elements.push_back({std::move(tree)});
  draft.finished = true;
  return true;
}

bool body_builder::try_chain_part(body_draft& draft) {
  constexpr std::uint32_t last_offset = 64;
  const auto found = find_chain(draft.remaining, last_offset);
  if (!found) return false;
  add_columns(draft, *found);
  std::erase_if(draft.remaining,
                [](const scope& scope) { return read_chain(scope.bytes).size == 0; });
  for (auto& scope : draft.remaining) scope = drop_front(scope, read_chain(scope.bytes).size);
  name_chain chain;
  chain.confidence = 0.9;
  chain.evidence.emplace_back("labels with their lengths, ended by zero or a pointer");
  draft.elements.push_back({std::move(chain)});
  return true;
}

/// Takes a whole body as text if all its bytes are printable. This is only tried inside a message,
/// for example for the value of an item.
bool body_builder::try_text_part(body_draft& draft) {
  // In all scopes together. 98 of 256 byte values count as text, so 16 random bytes pass with a
  // chance of 0.38^16.
  constexpr std::size_t min_bytes = 16;
  if (draft.depth == 0 || !draft.elements.empty()) return false;
  std::size_t bytes = 0;
  for (const auto& scope : draft.remaining) {
    bytes += scope.size();
    if (!std::ranges::all_of(scope.bytes, is_text_byte)) return false;
  }
  if (bytes < min_bytes || bytes < 4 * draft.remaining.size()) return false;
  auto text = describe_rest(draft.remaining);
  text.kind = field_kind::text;
  text.confidence = 0.8;
  text.evidence = {"every byte is printable"};
  draft.elements.push_back({std::move(text)});
  draft.finished = true;
  return true;
}

field body_builder::length_of_next(const body_draft& draft, std::uint32_t width,
                                   byte_order order) const {
  auto length = describe_field(draft.remaining, context_.samples, 0, width, order);
  set_measuring(length, field_kind::length);
  length.order = order;
  const auto next_element = static_cast<std::uint32_t>(draft.elements.size()) + 1;
  length.measures = {
      .covered = length_relation::covers::element, .target = next_element, .unit = 1, .bias = 0};
  return length;
}

/// Adds a string with its length before it, and moves the scopes behind the string.
bool body_builder::try_prefixed_part(body_draft& draft) {
  constexpr std::uint32_t last_offset = 128;
  if (!prefix_) return false;
  const auto found = find_prefixed_text(draft.remaining, *prefix_, last_offset);
  if (!found) return false;
  add_columns(draft, *found);
  const auto length_index = static_cast<std::uint32_t>(draft.elements.size());
  auto length = length_of_next(draft, prefix_->width, prefix_->order);
  length.confidence = 0.9;
  length.evidence = {"gives the length of the text that follows"};
  field text;
  text.kind = field_kind::text;
  text.size.kind = size_rule::method::counted;
  text.size.length_field = length_index;
  text.confidence = 0.9;
  text.evidence = {"so many printable bytes as its length says"};
  draft.elements.push_back({std::move(length)});
  draft.elements.push_back({std::move(text)});
  std::erase_if(draft.remaining,
                [&](const scope& scope) { return !prefixed_text_size(scope, *prefix_, 0); });
  for (auto& scope : draft.remaining)
    scope = drop_front(scope, prefix_->width + *prefixed_text_size(scope, *prefix_, 0));
  return true;
}

/// Adds a string of varying size that ends with a zero, and moves the scopes behind it.
bool body_builder::try_terminated_part(body_draft& draft) {
  const auto found = find_terminated_text(draft.remaining);
  if (!found) return false;
  add_columns(draft, *found);
  field text;
  text.kind = field_kind::text;
  text.size = {.kind = size_rule::method::until, .delimiter = {'\0'}};
  text.confidence = 0.8;
  text.evidence = {"printable bytes of a varying number, and then a zero"};
  draft.elements.push_back({std::move(text)});
  for (auto& scope : draft.remaining)
    scope = drop_front(scope, static_cast<std::uint32_t>(as_text(scope.bytes).find('\0') + 1));
  return true;
}

bool body_builder::try_opaque_part(body_draft& draft) {
  // Ids, counters and hashes before a payload look as random as it does. So the network says where
  // exactly it begins.
  constexpr std::uint32_t doubtful_bytes = 32;
  const auto found = find_opaque_tail(draft.remaining);
  if (!found) return false;
  const auto scopes_before = draft.remaining;
  const auto size = std::min(*found + doubtful_bytes, min_size(scopes_before));
  add_columns(draft, size, true);
  if (draft.finished || max_size(draft.remaining) == 0) return true;
  // The columns end anywhere in the payload, which is no reason for a boundary.
  const auto& last = std::get<field>(draft.elements.back().node);
  if (const auto begin = size - last.size.bytes;
      last.kind == field_kind::opaque && last.name.empty() && begin >= *found) {
    draft.elements.pop_back();
    advance(draft.remaining = scopes_before, begin);
  }
  add_rest(draft);
  return true;
}

/// Returns how many columns one run may have. Rare layouts get less of what is left of the budget, so
/// that their long tails do not take the first fields from those that come later. The numbers were
/// chosen as docs/design/format-inference.md says.
std::uint32_t body_builder::granted_columns(std::size_t scope_count) const {
  constexpr double min_columns = 48;
  const auto remaining_columns = context_.max_columns - static_cast<double>(cut_columns_);
  const double budget_fraction =
      std::min(0.5F, std::sqrt(fraction(scope_count, context_.samples.size())));
  return std::min(
      context_.max_run_columns(),
      static_cast<std::uint32_t>(std::max(min_columns, budget_fraction * remaining_columns)));
}

void body_builder::add_column_part(body_draft& draft) {
  const auto max_columns = granted_columns(draft.remaining.size());  // what lies behind is opaque
  const auto size = std::min(min_size(draft.remaining), max_columns);
  const auto scopes_before = draft.remaining;
  const auto first_field = draft.elements.size();
  add_columns(draft, size, true);
  if (draft.finished || max_size(draft.remaining) == 0) return;
  if (size < max_columns && try_choice_part(draft, scopes_before, first_field)) return;
  if (size == max_columns || distinct_sizes(draft.remaining) > max_optional_levels) add_rest(draft);
}

bool body_builder::try_choice_part(body_draft& draft, const scope_list& scopes_before,
                                   std::size_t first_field) {
  std::vector<placed_field> fields;
  std::uint32_t offset = 0;
  for (auto i = first_field; i < draft.elements.size(); ++i) {
    const auto width = std::get<field>(draft.elements[i].node).size.bytes;
    fields.push_back({static_cast<std::uint32_t>(i), offset, width});
    offset += width;
  }
  const auto found = find_choice(scopes_before, fields);
  if (!found) return false;
  add_choice(draft, scopes_before, *found);
  return true;
}

/// Where scopes of many sizes have different layouts, adds the field that selects the layout.
bool body_builder::try_selected_part(body_draft& draft) {
  if (context_.quick || draft.depth > 1 || distinct_sizes(draft.remaining) < 3) return false;
  const auto offset = find_selecting_byte(draft.remaining);
  if (!offset) return false;
  // The columns behind the byte show where its field ends.
  const auto scopes_before = draft.remaining;
  const auto header_bytes =
      draft.depth == 0 && draft.elements.empty() ? context_.cutter.header_size() : 0;
  const auto size = std::min(min_size(scopes_before), std::max(*offset, header_bytes) + 16);
  cut_columns_ += size;
  placed_field key;
  std::uint32_t end = 0;
  for (auto& described : context_.cutter.cut(
           {.scopes = scopes_before, .size = size, .role = draft.role, .pins = pins_})) {
    if (end > *offset && end >= header_bytes) break;
    if (end <= *offset)
      key = {static_cast<std::uint32_t>(draft.elements.size()), end, described.size.bytes};
    end += described.size.bytes;
    draft.elements.push_back({std::move(described)});
  }
  advance(draft.remaining, end);
  auto keys = scopes_before;
  for (auto& scope : keys) scope = subscope(scope, key.offset, key.width);
  constexpr std::uint32_t max_keys = 64;
  if (distinct_contents(keys, max_keys) < std::min<std::size_t>(max_keys, keys.size() / 2))
    add_choice(draft, scopes_before, key);
  return true;
}

/// Adds a body for each value of `key`, whose offset counts from the begin of `scopes_before`.
void body_builder::add_choice(body_draft& draft, const scope_list& scopes_before,
                              const placed_field& key) {
  std::map<std::string, scope_list> groups;
  for (std::size_t i = 0; i < scopes_before.size(); ++i)
    groups[std::string(as_text(scopes_before[i].bytes.subspan(key.offset, key.width)))].push_back(
        draft.remaining[i]);
  choice rest;
  rest.on = key.element;
  for (auto& [value, group] : groups)
    rest.cases[value] = build(std::move(group), draft.depth + 1, draft.role);
  rest.otherwise.push_back({describe_rest(draft.remaining)});
  draft.elements.push_back({std::move(rest)});
  draft.finished = true;
}

void body_builder::add_columns(body_draft& draft, std::uint32_t size, bool is_open_ended) {
  if (size == 0) return;
  // A detector may have seen only some of the scopes.
  std::erase_if(draft.remaining, [&](const scope& scope) { return scope.size() < size; });
  cut_columns_ += size;
  std::uint32_t cut_bytes = 0;
  for (auto& described : context_.cutter.cut({.scopes = draft.remaining,
                         .size = size,
                         .role = draft.role,
                         .pins = pins_,
                         .is_open_ended = is_open_ended})) {
    cut_bytes += described.size.bytes;
    draft.elements.push_back({std::move(described)});
  }
  advance(draft.remaining, cut_bytes);
  if (cut_bytes < size) add_rest(draft);
}

void body_builder::add_rest(body_draft& draft) {
  auto rest = describe_rest(draft.remaining);
  rest.meaning = describe_noise(draft.remaining);
  draft.elements.push_back({std::move(rest)});
  draft.finished = true;
}

}  // namespace troupe::grammar
