#include "actors/apps/discovery/pipeline/validator/common_rules.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/selection.hpp"
#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"
#include "actors/apps/discovery/pipeline/validator/end_rules.hpp"

namespace troupe::validator {

namespace {

constexpr std::uint32_t head_bytes = 64;

/// Calls `visit(field, offset)` for the fields of fixed size at the beginning of a body.
template <class Each>
void for_each_leading_field(const body& elements, Each visit) {
  std::uint32_t offset = 0;
  for (const auto& element : elements) {
    const auto* f = std::get_if<field>(&element.node);
    if (f == nullptr || f->size.kind != size_rule::method::fixed || offset >= head_bytes) return;
    visit(*f, offset);
    offset += f->size.bytes;
  }
}

std::uint64_t message_count(const format& format) {
  std::uint64_t total = 0;
  for (const auto& type : format.types) total += type.seen;
  return total;
}

/// Returns 'A' for a capital, 'a' for a small letter, '9' for a digit, and 0 for all bytes that are
/// not ASCII text. Other characters are their own class.
char character_class(char character) noexcept {
  if (character >= 'A' && character <= 'Z') return 'A';
  if (character >= 'a' && character <= 'z') return 'a';
  if (character >= '0' && character <= '9') return '9';
  return is_printable(character) ? character : '\0';
}

/// Returns the classes of the characters of a word. A run of capitals, small letters or digits
/// counts once.
std::string shape_of(std::string_view word) {
  std::string out;
  for (const char character : word) {
    const char kind = character_class(character);
    const bool runs = kind == 'A' || kind == 'a' || kind == '9';
    if (!runs || !out.ends_with(kind)) out += kind;
  }
  return out;
}

using counts = std::map<std::string, std::uint64_t>;  // messages

counts shapes_of(const counts& words) {
  counts out;
  for (const auto& [word, seen] : words) out[shape_of(word)] += seen;
  return out;
}

/// Returns whether another value is so improbable that none is expected.
bool is_closed(const counts& seen, std::uint64_t total) {
  const auto seen_once =
      std::ranges::count(seen, std::uint64_t{1}, [](const auto& one) { return one.second; });
  return statistics::chance_of_unseen(static_cast<std::uint64_t>(seen_once), total) <
         common_rules::closed_keyword_threshold;
}

/// Returns whether one type has several values of this keyword. Then the keyword is a length, and
/// other values may follow.
bool is_merged(const selector& pick, std::size_t keyword) {
  std::map<std::uint32_t, std::set<std::string>> values;
  for (const auto& [tuple, type] : pick.types) values[type].insert(tuple[keyword]);
  return std::ranges::any_of(values, [](const auto& one) { return one.second.size() > 1; });
}

}  // namespace

common_rules::common_rules(const format& format) {
  if (!end_rules::is_certain(0, message_count(format))) return;
  learn_keywords(format);
  learn_constants(format);
  learn_size(format);
}

std::map<std::uint32_t, char> common_rules::constants_of(const message_type& type) {
  std::map<std::uint32_t, char> out;
  for_each_leading_field(type.elements, [&](const field& f, std::uint32_t offset) {
    if (f.values.size() != 1) return;
    for (std::uint32_t i = 0; i < f.values[0].bytes.size(); ++i)
      out[offset + i] = f.values[0].bytes[i];
  });
  return out;
}

void common_rules::learn_constants(const format& format) {
  constants_ = constants_of(format.types.front());
  for (const auto& type : format.types) {
    const auto known = constants_of(type);
    std::erase_if(constants_, [&](const auto& constant) {
      const auto found = known.find(constant.first);
      return found == known.end() || found->second != constant.second;
    });
  }
}

void common_rules::learn_keywords(const format& format) {
  const auto total = message_count(format);
  for (std::size_t i = 0; i < format.type_selector.keywords.size(); ++i) {
    counts seen;
    const bool in_all_types = std::ranges::all_of(
        format.type_selector.types, [&](const auto& one) { return one.first.size() > i; });
    if (!in_all_types || is_merged(format.type_selector, i)) continue;
    for (const auto& [values, type] : format.type_selector.types)
      seen[values[i]] += format.types[type].seen;
    const bool by_shape =
        format.type_selector.keywords[i].from == keyword::source::word && !is_closed(seen, total);
    if (by_shape) seen = shapes_of(seen);
    if (!is_closed(seen, total)) continue;
    auto& closed =
        keywords_.emplace_back(closed_keyword{format.type_selector.keywords[i], by_shape, {}});
    for (const auto& [value, count] : seen) closed.values.insert(value);
  }
}

void common_rules::learn_size(const format& format) {
  std::map<size_field, std::uint64_t> seen;
  for (const auto& type : format.types) {
    for_each_leading_field(type.elements, [&](const field& f, std::uint32_t offset) {
      using covers = length_relation::covers;
      if (!f.measures || f.size.bytes == 0 || f.size.bytes > 8) return;
      if (f.measures->covered != covers::rest && f.measures->covered != covers::message) return;
      const auto before = f.measures->covered == covers::rest ? offset + f.size.bytes : 0U;
      seen[{.offset = offset,
            .width = f.size.bytes,
            .order = f.order,
            .unit = f.measures->unit,
            .bias = f.measures->bias + before}] += type.seen;
    });
  }
  const auto best = std::ranges::max_element(seen, {}, [](const auto& one) { return one.second; });
  if (best == seen.end()) return;
  const auto ratio = static_cast<double>(best->second) / static_cast<double>(message_count(format));
  if (ratio >= min_size_field_ratio) size_ = best->first;
}

std::string common_rules::wrong_constant(std::span<const std::uint8_t> message) const {
  for (const auto& [offset, value] : constants_) {
    if (offset >= message.size() || static_cast<char>(message[offset]) == value) continue;
    std::string reason = "byte ";
    reason.append(std::to_string(offset))
        .append(" is not ")
        .append(parser::shown_bytes({&value, 1}));
    return reason.append(", which all messages have there");
  }
  return {};
}

std::string common_rules::wrong_keyword(std::span<const std::uint8_t> message,
                                        direction dir) const {
  return rejection_reason(message, dir, false);
}

std::string common_rules::wrong_shape(std::span<const std::uint8_t> message, direction dir) const {
  return rejection_reason(message, dir, true);
}

std::string common_rules::rejection_reason(std::span<const std::uint8_t> message, direction dir,
                                           bool by_shape) const {
  std::string value;
  for (const auto& keyword : keywords_) {
    if (keyword.by_shape != by_shape) continue;
    parser::keyword_value(keyword.definition, message, dir, value);
    if (keyword.values.contains(keyword.by_shape ? shape_of(value) : value)) continue;
    std::string reason = "a keyword of the message type is ";
    reason.append(value.empty() ? "missing" : parser::shown_bytes(value))
        .append(" instead of one of ");
    return reason.append(std::to_string(keyword.values.size()))
        .append(keyword.by_shape ? " known shapes" : " known values");
  }
  return {};
}

std::string common_rules::wrong_size(std::span<const std::uint8_t> message) const {
  if (!size_) return {};
  const auto end = size_->offset + size_->width;
  std::string reason = std::to_string(message.size()).append(" bytes");
  if (end > message.size()) return reason.append(", too short for the length of the message");
  const auto value =
      parser::read_number(message.subspan(size_->offset, size_->width), size_->order);
  const auto size = static_cast<std::int64_t>(message.size()) - size_->bias;
  if (size >= 0 && size % size_->unit == 0 &&
      static_cast<std::uint64_t>(size) / size_->unit == value)
    return {};
  return reason.append(", but its length field says ").append(std::to_string(value));
}

}  // namespace troupe::validator
