#include "actors/apps/discovery/pipeline/validator/value_rules.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/validator/end_rules.hpp"

namespace troupe::validator {

namespace {

bool has_range(field_kind kind) noexcept {
  return kind == field_kind::number || kind == field_kind::length || kind == field_kind::count;
}

/// Accepts the range of the values seen, extended by its own width on both sides. Most ranges have
/// many values that did not occur yet, so a value near the range is not suspicious.
std::string range_rejection_reason(const field& field, std::uint64_t value) {
  const auto low = *field.minimum;
  const auto high = std::max(*field.maximum, low);
  const auto slack = high - low + 1;
  const auto below = value < low && low - value > slack;
  const auto above = value > high && value - high > slack;
  if (!below && !above) return {};
  return "holds " + std::to_string(value) + "; seen were " + std::to_string(low) + " to " +
         std::to_string(high);
}

}  // namespace

double chance_of_new(std::span<const std::uint64_t> seen) noexcept {
  std::uint64_t total = 0;
  std::uint64_t seen_once = 0;
  for (const auto count : seen) {
    total += count;
    if (count == 1) ++seen_once;
  }
  if (total < value_rules::min_seen) return 1;
  return static_cast<double>(seen_once) / static_cast<double>(total);
}

value_rules::value_rules(const format& format) {
  for (const auto& type : format.types) {
    learn(type.elements, tags_.emplace_back());
    learn_ranges(type);
  }
}

void value_rules::learn_ranges(const message_type& type) {
  if (!end_rules::is_certain(0, type.seen)) return;
  for (const auto& element : type.elements)
    if (const auto* f = std::get_if<field>(&element.node);
        f != nullptr && f->minimum && f->maximum && !f->measures && has_range(f->kind))
      ranged_.insert(f);
}

void value_rules::learn(const body& elements, known_tags& tags) {
  for (const auto& element : elements) {
    if (const auto* f = std::get_if<field>(&element.node)) learn(*f);
    if (const auto* l = std::get_if<list>(&element.node)) learn(l->item, tags);
    if (const auto* c = std::get_if<choice>(&element.node)) {
      for (const auto& [key, picked] : c->cases) learn(picked, tags);
      learn(c->otherwise, tags);
    }
    if (const auto* b = std::get_if<ber_tree>(&element.node)) learn(*b, tags);
  }
}

void value_rules::learn(const ber_tree& tree, known_tags& tags) {
  tags.closed = tags.closed && tree.unlisted.value_or(1) < unlisted_threshold;
  for (const auto& tag : tree.tags) tags.tags += tag.bytes;
}

void value_rules::learn(const field& field) {
  if (field.kind != field_kind::constant && field.kind != field_kind::enumeration) return;
  std::vector<std::uint64_t> seen;
  std::vector<std::string_view> values;
  for (const auto& value : field.values) {
    seen.push_back(value.seen);
    values.emplace_back(value.bytes);
  }
  if (field.unlisted ? *field.unlisted >= unlisted_threshold
                     : chance_of_new(seen) >= closed_threshold)
    return;
  std::sort(values.begin(), values.end());
  closed_.emplace(&field, std::move(values));
}

std::string value_rules::tag_rejection_reason(std::uint32_t type, std::uint8_t tag) const {
  const auto& known = tags_[type];
  const auto value = static_cast<char>(tag);
  if (!known.closed || known.tags.empty() || known.tags.find(value) != std::string::npos) return {};
  return "the tag " + parser::shown_bytes({&value, 1}) + " is none of the known ones";
}

std::string value_rules::rejection_reason(const field& field,
                                          std::span<const std::uint8_t> bytes) const {
  if (bytes.empty()) return {};
  if (const auto known = closed_.find(&field); known != closed_.end()) {
    const auto& values = known->second;
    if (std::binary_search(values.begin(), values.end(), as_text(bytes))) return {};
    const std::string expected = values.size() == 1
                                     ? parser::shown_bytes(values.front())
                                     : "one of " + std::to_string(values.size()) + " known values";
    return "holds " + parser::shown_bytes(as_text(bytes)) + " instead of " + expected;
  }
  if (bytes.size() > 8 || !ranged_.contains(&field)) return {};
  return range_rejection_reason(field, parser::read_number(bytes, field.order));
}

}  // namespace troupe::validator
