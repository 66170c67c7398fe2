#include "actors/apps/discovery/pipeline/grammar/text_records.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <map>

#include "actors/apps/discovery/pipeline/grammar/clocks.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_body.hpp"
#include "actors/apps/discovery/pipeline/grammar/type_checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

scope_list without_trailers(const text_records& records, std::span<const scope> messages) {
  scope_list lines;
  for (const auto& message : messages)
    lines.push_back(subscope(message, 0, message.size() - records.trailer_size()));
  return lines;
}

/// Returns the next value of each line, and moves the lines to the separator behind it.
scope_list take_values(scope_list& lines, char separator) {
  scope_list values;
  for (auto& line : lines) {
    const auto size = static_cast<std::uint32_t>(
        std::min(as_text(line.bytes).find(separator), line.bytes.size()));
    values.push_back(subscope(line, 0, size));
    line = drop_front(line, size);
  }
  return values;
}

/// Twelve decimal digits are the same as six bytes of BCD.
bool is_date_text(const scope& value) {
  return value.size() == 12 &&
         begins_with_date(as_bytes(parser::decode_hex(value.bytes).value_or("")));
}

field describe_value(scope_list values, char separator) {
  field out;
  out.size = {
      .kind = size_rule::method::until, .delimiter = {separator}, .excludes_delimiter = true};
  out.kind = field_kind::text;
  out.confidence = 0.8;
  out.evidence = {"stands between separators"};
  std::erase_if(values, [](const scope& value) { return value.size() == 0; });
  auto number = out;
  number.kind = field_kind::number;
  number.number.written = number_format::digits::decimal;
  number.meaning = quantity_range(number, values);
  if (number.meaning.empty()) return out;
  if (std::ranges::all_of(values, is_date_text)) number.kind = field_kind::timestamp;
  return number;
}

}  // namespace

std::uint32_t text_records::trailer_size() const {
  return static_cast<std::uint32_t>(checksum ? checksum->position.distance + checksum_mark.size()
                                             : ending.size());
}

std::optional<text_records> find_text_records(std::span<const scope> messages,
                                              const work_context& work) {
  if (messages.size() < 4) return std::nullopt;
  const auto first = as_text(messages.front().bytes);
  text_records out{.ending = std::string(first.substr(first.find_last_not_of("\r\n") + 1))};
  std::array<std::size_t, 256> counts{};
  for (const auto& message : messages) {
    const auto line = as_text(message.bytes);
    if (!line.ends_with(out.ending) || line.find_first_of("\n{") < line.size() - out.ending.size())
      return std::nullopt;
    for (const auto byte : message.bytes) ++counts[byte];
  }
  const auto count_of = [&](char character) {
    return counts[static_cast<std::uint8_t>(character)];
  };
  out.separator = std::ranges::max(std::string_view(",;|"), {}, count_of);
  const bool has_separators =
      count_of(out.separator) >= std::max(messages.size(), 2 * count_of(' '));
  const auto checksum = find_checksum(messages, work, checksum_extent::trailer);
  if (!checksum || checksum->position.distance >= min_size(messages))
    return has_separators ? std::optional(out) : std::nullopt;
  if (!has_separators) out.separator = ' ';
  out.checksum = checksum;
  const auto intact = std::ranges::find_if(
      messages, [&](const scope& line) { return checksum->holds_in(line.bytes); });
  const auto trailer = as_text(intact->bytes.last(checksum->position.distance + 1));
  out.ending = trailer.substr(1 + checksum->position.width);
  if (std::ispunct(static_cast<unsigned char>(trailer.front())) != 0)
    out.checksum_mark = {trailer.front()};
  return out;
}

keyword_choice choose_first_value(const text_records& records, std::span<const scope> messages) {
  auto lines = without_trailers(records, messages);
  const auto words = without_duplicates(take_values(lines, records.separator));
  const auto has_letter = [](const scope& word) {
    return std::ranges::any_of(word.bytes, [](auto byte) { return std::isalpha(byte) != 0; });
  };
  if (words.size() < 2 || words.size() > 4 + messages.size() / 3 ||
      !std::ranges::all_of(words, has_letter))
    return {};
  // One byte more than the shortest word has would already belong to the next value.
  return {{{keyword::source::bytes, 0, std::min(max_size(words), min_size(words) + 1)}},
          {"the first value of a line is one of a few words"}};
}

body describe_records(text_records records, std::span<const scope> messages) {
  if (records.checksum) records.checksum = adapt_checksum(*records.checksum, messages);
  if (!records.checksum) records.checksum_mark.clear();
  constexpr std::size_t max_elements = 256;
  const auto separator = constant_field("separator", {records.separator}, messages.size());
  auto lines = without_trailers(records, messages);
  const auto has_ended = [](const scope& line) { return line.size() == 0; };
  body elements;
  for (auto values = take_values(lines, records.separator);;
       values = take_values(lines, records.separator)) {
    auto value = describe_value(std::move(values), records.separator);
    if (std::ranges::all_of(lines, has_ended)) {
      value.size = {.kind = size_rule::method::rest, .delimiter = {}};
      elements.push_back({std::move(value)});
      break;
    }
    if (std::ranges::any_of(lines, has_ended) || elements.size() > max_elements) {
      // The number of values varies. In a scope of their own, the last one cannot run into the trailer.
      list further;
      further.item = {{separator}, {describe_value({}, records.separator)}};
      further.confidence = 0.8;
      auto remaining = further;
      remaining.item = {{std::move(value)}, {std::move(further)}};
      elements.push_back({std::move(remaining)});
      break;
    }
    elements.insert(elements.end(), {{std::move(value)}, {separator}});
    for (auto& line : lines) line = drop_front(line, 1);
  }
  std::vector<field> trailer;
  if (!records.checksum_mark.empty())
    trailer.push_back(constant_field("checksum_mark", records.checksum_mark, messages.size()));
  if (records.checksum) trailer.push_back(describe_checksum(*records.checksum));
  if (!records.ending.empty())
    trailer.push_back(constant_field("line_end", records.ending, messages.size()));
  append_trailer(elements, std::move(trailer));
  return elements;
}

}  // namespace troupe::grammar
