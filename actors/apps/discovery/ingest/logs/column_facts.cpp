#include "actors/apps/discovery/ingest/logs/column_facts.hpp"

#include <troupe/support/text.hpp>

#include <set>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

// A word in brackets, or in a field of its own, is no label.
std::string label_in(std::string_view gap) {
  static const RE2 last_word(R"(([A-Za-z_][\w-]*)(?:["']?[:=]\W*|[^\w\]),;|\t]*)$)", RE2::Latin1);
  static const RE2 neutral(
      R"([rt]xd?|[a-z]|dt|fd|std|ext|in|out|sent|recv|received|v?can\w*|frame|msg|info|debug|trace)",
      RE2::Latin1);
  std::string word;
  RE2::PartialMatch(re2_text(gap), last_word, &word);
  word = tables::lower_case(word);
  // "t=12" has a label, "T 12" a direction.
  const bool is_key = word.size() == 1 && gap.ends_with('=');
  return !is_key && RE2::FullMatch(word, neutral) ? "" : word;
}

}  // namespace

column_facts::column_facts(std::vector<line_cell> cells, std::string_view heading)
    : cells_(std::move(cells)),
      label_(heading.empty() ? label_in(cells_.front().gap) : tables::lower_case(heading)) {
  std::set<std::string_view> texts;
  std::vector<double> values;
  for (const line_cell& cell : cells_) {
    texts.insert(cell.text);
    if (const auto value = cell.decimal()) values.push_back(*value);
  }
  distinct_ = texts.size();
  for (std::size_t i = 1; i < values.size() && values.size() == cells_.size(); ++i)
    steps_.push_back(values[i] - values[i - 1]);
}

bool column_facts::is_counter() const {
  return steps_.size() >= 2 && std::ranges::count(steps_, 1.0) * 10 >= std::ssize(steps_) * 7;
}

bool column_facts::rises() const {
  const auto falls = std::ranges::count_if(steps_, [](double step) { return step < 0; });
  const bool is_telling = distinct_ >= 5 || (distinct_ >= 2 && cells_.back().text.size() >= 5);
  return !steps_.empty() && is_telling && falls * 25 <= std::ssize(steps_);
}

bool column_facts::looks_decimal() const {
  byte_string bytes;
  for (const line_cell& cell : cells_) {
    if (!cell.is_plain()) return false;
    if (cell.text.size() == 2)
      bytes.push_back(static_cast<std::uint8_t>(cell.whole_number(16).value_or(0)));
  }
  return are_decimal_digits(bytes, std::clamp<std::size_t>(cells_.size() / 2, 6, 10));
}

bool are_decimal_digits(const byte_string& bytes, std::size_t min_distinct) {
  const std::set<std::uint8_t> distinct(bytes.begin(), bytes.end());
  const auto is_decimal = [](std::uint8_t byte) {
    return byte >= 0x10 && byte < 0xa0 && byte % 16 < 10;
  };
  std::set<int> last_digits;
  for (const std::uint8_t byte : distinct) last_digits.insert(byte % 16);
  // The digits of ASCII are all in one decade, and codes such as 10, 20, 40 have few last digits.
  return distinct.size() >= min_distinct && last_digits.size() >= 4 &&
         std::ranges::all_of(distinct, is_decimal) &&
         *distinct.begin() / 16 != *distinct.rbegin() / 16;
}

std::optional<id_notation> find_id_notation(cell_span cells, std::string_view label) {
  // An identifier has 11 or 29 bits. Some programs print Linux's flag for the longer one with it.
  const auto fits = [&](int base) {
    return std::ranges::all_of(cells, [&](const line_cell& cell) {
      const auto value = cell.whole_number(base);
      const bool is_short = base == 16 && cell.digits().size() <= 4;
      return value && (*value & 0x7fff'ffffU) <= (is_short ? 0x7ffU : 0x1fff'ffffU);
    });
  };
  const bool may_be_hex = label.find("dec") == label.npos && fits(16);
  const bool may_be_decimal = label.find("hex") == label.npos &&
                              std::ranges::all_of(cells, &line_cell::is_plain) && fits(10);
  if (!may_be_hex && !may_be_decimal) return std::nullopt;
  return id_notation{.base = may_be_hex ? 16 : 10, .is_certain = may_be_hex != may_be_decimal};
}

}  // namespace troupe::logs
