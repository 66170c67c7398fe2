#include "actors/apps/discovery/pipeline/questions/hint_text.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <sstream>

#include <troupe/support/unicode.hpp>
#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::questions {

namespace {

constexpr auto kind_words =
    std::to_array<std::pair<std::string_view, field_kind>>({{"float", field_kind::real},
                                                            {"text", field_kind::text},
                                                            {"flags", field_kind::flags},
                                                            {"id", field_kind::id},
                                                            {"sequence", field_kind::sequence},
                                                            {"timestamp", field_kind::timestamp},
                                                            {"bytes", field_kind::opaque}});
constexpr auto digit_words = std::to_array<std::pair<std::string_view, number_format::digits>>(
    {{"bcd", number_format::digits::bcd},
     {"hex", number_format::digits::hex},
     {"decimal", number_format::digits::decimal}});
constexpr auto order_words = std::to_array<std::pair<std::string_view, byte_order>>(
    {{"le", byte_order::little}, {"be", byte_order::big}});
constexpr auto sign_words = std::to_array<std::pair<std::string_view, bool>>({{"signed", true}});

std::vector<std::string> words_of(std::string_view text) {
  std::istringstream stream{tables::with_ascii_forms(text)};
  return {std::istream_iterator<std::string>(stream), {}};
}

bool apply_word(std::string_view word, field_hint& hint) {
  const auto look_up = [&](const auto& table, auto& target) {
    const auto found =
        std::ranges::find(table, word, [](const auto& entry) { return entry.first; });
    if (found != table.end()) target = found->second;
    return found != table.end();
  };
  if (look_up(kind_words, hint.kind) || look_up(digit_words, hint.number.written) ||
      look_up(order_words, hint.order) || look_up(sign_words, hint.number.is_signed))
    return true;
  const auto operand = parse_number<double>(word.substr(1));
  if (!operand) return false;
  auto& number = hint.number;
  // The operations apply from left to right.
  const auto multiply = [&](double factor) { number.factor *= factor, number.bias *= factor; };
  switch (word.front()) {
    case '*': multiply(*operand); break;
    case '/': multiply(*operand != 0 ? 1 / *operand : 0); break;
    case '+': number.bias += *operand; break;
    case '-': number.bias -= *operand; break;
    default: return false;
  }
  return std::isnormal(number.factor) && std::isfinite(number.bias);
}

}  // namespace

result<field_hint> parse_hint(std::string_view text) {
  const auto reject = [&](std::string_view reason) {
    return error{errc::bad_input, concat({"\"", text, "\": ", reason,
                                          "; a hint looks like \"3:2 = temperature le /10\""})};
  };
  const auto equals = text.find('=');
  if (equals == std::string_view::npos) return reject("there is no =");
  const auto position = words_of(text.substr(0, equals));
  const auto meaning = words_of(text.substr(equals + 1));
  if (position.empty() || position.size() > 2)
    return reject("expected [TYPE] OFFSET:WIDTH before the =");
  if (meaning.empty() || parser::unique_names().take(meaning.front()) != meaning.front())
    return reject("expected a name of a-z, 0-9 and _ behind the =");
  field_hint hint{.name = meaning.front(), .type = position.size() == 2 ? position.front() : ""};
  for (const auto& word : std::span(meaning).subspan(1))
    if (!apply_word(tables::lower_case(word), hint))
      return reject(concat({word, " is neither a known word nor a scale"}));
  const std::string_view bytes = position.back();
  if (bytes.front() >= 'a' && bytes.find(':') == std::string_view::npos) {
    hint.inferred_name = bytes;
    hint.keeps_notation = std::ranges::none_of(
        std::span(meaning).subspan(1), [](const auto& word) { return word.front() >= 'A'; });
    return hint;
  }
  const auto colon = bytes.find(':');
  const auto offset = parse_number<std::uint16_t>(bytes.substr(0, colon));
  hint.width = colon == std::string_view::npos
                   ? 1
                   : parse_number<std::uint16_t>(bytes.substr(colon + 1)).value_or(0);
  if (!offset || hint.width == 0)
    return reject("offset and width are numbers of bytes, the width at least 1");
  hint.offset = *offset;
  if (hint.kind == field_kind::real && hint.width != 4 && hint.width != 8)
    return reject("a float has 4 or 8 bytes");
  if (hint.kind == field_kind::number && hint.width > 8 &&
      hint.number.written == number_format::digits::binary)
    return reject("a number has at most 8 bytes; add the word text or bytes");
  return hint;
}

std::string hint_text(const field_hint& hint) {
  std::vector<std::string> words{
      hint.type,
      hint.inferred_name.empty()
          ? concat({std::to_string(hint.offset), ":", std::to_string(hint.width)})
          : hint.inferred_name,
      "=", hint.name};
  const auto add = [&](const auto& table, auto value) {
    for (const auto& entry : table)
      if (entry.second == value) words.emplace_back(entry.first);
  };
  add(kind_words, hint.kind);
  add(digit_words, hint.number.written);
  add(sign_words, hint.number.is_signed);
  const bool needs_word =
      !hint.inferred_name.empty() && !hint.keeps_notation && words.back() == hint.name;
  if (hint.order == byte_order::little || needs_word) add(order_words, hint.order);
  words.push_back(parser::scale_text(hint.number));
  return std::string(trimmed(join(words, " ")));
}

bool is_signal_hint(std::string_view text) {
  return text.substr(0, text.find('=')).find('|') != std::string_view::npos;
}

error add_signal_hint(std::string_view text, signals::stated_signals& stated) {
  const auto reject = [&](std::string_view reason) {
    return error{errc::bad_input,
                 concat({"\"", text, "\": ", reason,
                         "; a hint for bits looks like \"CAN/0x2c4 3|10@0+ = voltage /2\""})};
  };
  const auto equals = text.find('=');
  if (equals == std::string_view::npos) return reject("there is no =");
  const auto position = words_of(text.substr(0, equals));
  const auto meaning = words_of(text.substr(equals + 1));
  const auto bits = std::ranges::find_if(position, is_signal_hint);
  auto source = bits == position.end() ? std::nullopt
                                       : signals::parse_position(
                                             *bits, join(std::span(bits + 1, position.end()), " "));
  if (!source) return reject("expected the position of 1 to 64 bits within 64 bytes before the =");
  if (meaning.empty() || parser::unique_names().take(meaning.front()) != meaning.front())
    return reject("expected a name of a-z, 0-9 and _ behind the =");
  field_hint scale;
  for (const auto& word : std::span(meaning).subspan(1))
    if (word.front() >= 'A' || !apply_word(word, scale))
      return reject(concat({word, " is no scale"}));
  source->name = meaning.front();
  source->factor = scale.number.factor;
  source->bias = scale.number.bias;
  const std::string group =
      tables::lower_case(composed(join(std::span(position.begin(), bits), " ")));
  // A file of hints grows at its end, so a later hint replaces one of the same name.
  std::erase_if(stated[group].signals,
                [&](const auto& known) { return known.name == source->name; });
  const error conflict = stated[group].add(*std::move(source));
  return conflict ? error{conflict.code, concat({"\"", text, "\": ", conflict.text})} : error{};
}

std::string signal_hint_text(std::string_view group, const signals::bit_signal& source) {
  const std::string position =
      concat({group, " ", signals::bits_text(source), " ", signals::page_text(source)});
  const std::string scale = parser::scale_text({.factor = source.factor, .bias = source.bias});
  return concat({trimmed(position), " = ", source.name, scale.empty() ? "" : " ", scale});
}

}  // namespace troupe::questions
