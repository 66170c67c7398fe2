// Messages that are written as bits, or as rtl_433 writes them: {number of bits} and hex digits.
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/marked_parser.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t min_line_bits = 8;

struct counted_row {
  std::string_view text;
  std::string bits;
};

// Removes the text up to the end of the next row such as "{25}a1c5e38" or "{12} 08 00".
std::optional<counted_row> take_counted_row(re2::StringPiece& rest) {
  static const RE2 pattern(R"((\{ ?(\d{1,5})\} ?(?:0x)?([[:xdigit:]]+(?: [[:xdigit:]]{2}\b)*)))",
                           RE2::Latin1);
  re2::StringPiece text;
  std::size_t count = 0;
  std::string digits;
  if (!RE2::FindAndConsume(&rest, pattern, &text, &count, &digits)) return std::nullopt;
  std::erase(digits, ' ');
  if (count == 0 || digits.size() * 4 < count || digits.size() > (count + 7) / 8 * 2)
    return std::nullopt;
  counted_row row{{text.data(), text.size()}, {}};
  for (std::size_t bit = 0; bit < count; ++bit)
    row.bits += (hex_digit_value(digits[bit / 4]) >> (3 - bit % 4) & 1) != 0 ? '1' : '0';
  return row;
}

// The bits of a line, and whether a number stands right before or behind them.
struct bit_line {
  explicit bit_line(std::string_view line) {
    static const RE2 number_before(R"((?:^|[\s|])\d+[\s|]+$)", RE2::Latin1);
    static const RE2 number_after(R"(^[\s|]+\d+(?:$|\s))", RE2::Latin1);
    std::string plain(line);
    time_reader().take(plain);
    const std::string_view found = find_bits(plain);
    if (found.empty()) return;
    const std::string_view before = text_before(plain, found);
    const std::string_view after = std::string_view(plain).substr(before.size() + found.size());
    bits = line.substr(before.size(), found.size());
    has_number = {RE2::PartialMatch(re2_text(before), number_before),
                  RE2::PartialMatch(re2_text(after), number_after)};
    if (begins_with_unit(after)) drop_group(1);
    // The 10 before ten bytes is their length.
    const bool has_length = (bits.starts_with("10 ") && count_bits(bits) == 2 + 80) ||
                            (bits.starts_with("11 ") && count_bits(bits) == 2 + 88);
    if (has_length) has_number[0] = drop_group(0);
  }

  // A counter or a reading beside the bits is 0, 1, 10 or 11 now and then. Side 0 is the left one.
  bool drop_group(std::size_t side) {
    constexpr std::size_t max_digits = 4;
    const std::size_t gap = side == 0 ? bits.find_first_of(" |") : bits.find_last_of(" |");
    if (gap == bits.npos || (side == 0 ? gap : bits.size() - gap - 1) > max_digits) return false;
    bits = side == 0 ? bits.substr(bits.find_first_not_of(" |", gap))
                     : bits.substr(0, bits.find_last_not_of(" |", gap) + 1);
    return true;
  }

  std::string_view bits;
  std::array<bool, 2> has_number{};
};

class bit_parser final : public marked_parser {
 public:
  bit_parser(sample_lines marks, bool has_counted_rows, std::array<bool, 2> has_number_column)
      : marked_parser("log of bits", marks),
        has_counted_rows_(has_counted_rows),
        has_number_column_(has_number_column) {}

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) return;
    if (has_counted_rows_) return add_counted_rows(line, number);
    bit_line found(line);
    for (const std::size_t side : {0U, 1U})
      if (has_number_column_[side] && !found.has_number[side]) found.drop_group(side);
    if (count_bits(found.bits) < min_line_bits) return add_other(line, number);
    static const RE2 damage(R"([01]{4}[^\s01]{1,2}[01]{4}|[01]{7})", RE2::Latin1);
    const std::string_view before = text_before(line, found.bits);
    if (RE2::PartialMatch(re2_text(line.substr(before.size() + found.bits.size())), damage))
      output_.warn(number, "more bits follow those that were read; name the data with --columns");
    deliver(line, found.bits, record_for(line, found.bits, number));
  }

 private:
  void add_counted_rows(std::string_view line, std::uint64_t number) {
    re2::StringPiece rest = re2_text(line);
    std::optional<counted_row> row = take_counted_row(rest);
    if (!row) return add_other(line, number);
    const log_record marks = record_for(line, row->text, number);
    for (; row; row = take_counted_row(rest)) deliver(line, row->bits, marks);
  }

  void add_other(std::string_view line, std::uint64_t number) {
    static const RE2 like_bits(R"([01]{8}|\{ ?\d+\} ?[[:xdigit:]])", RE2::Latin1);
    if (RE2::PartialMatch(re2_text(line), like_bits))
      return output_.bad_lines.push_back({number, "its bits are not written like the others"});
    output_.skip(line, number);
  }

  void deliver(std::string_view line, std::string_view bits, log_record record) {
    record.bytes = pack_bits(bits);
    output_.count_bits(count_bits(bits));
    explain(line, "bits", record);
    output_.records.push_back(std::move(record));
  }

  bool has_counted_rows_;
  std::array<bool, 2> has_number_column_;
};

struct bit_survey {
  std::vector<std::string> runs;
  std::vector<std::string> marks;
  std::size_t counted_rows = 0;
  std::size_t hex_lines = 0;
  std::array<std::size_t, 2> numbers{};       // lines with a number beside the bits
  std::array<std::size_t, 2> short_groups{};  // other lines, whose outer group may be one

  void add(std::string_view line) {
    re2::StringPiece rest = re2_text(line);
    if (const auto row = take_counted_row(rest)) {
      ++counted_rows;
      return marks.push_back(marks_beside(line, row->text));
    }
    const bit_line found(line);
    const std::size_t count = count_bits(found.bits);
    const bool is_hex = evident_hex_bytes(line) > (count + 7) / 8;
    if (is_hex) ++hex_lines;
    if (is_hex || count < min_line_bits) return;
    runs.emplace_back(found.bits);
    marks.push_back(marks_beside(line, found.bits));
    for (const std::size_t side : {0U, 1U}) {
      if (found.has_number[side]) {
        ++numbers[side];
      } else if (bit_line(found).drop_group(side)) {
        ++short_groups[side];
      }
    }
  }

  // The numbers that consist of 0 and 1 are a small part of a column.
  [[nodiscard]] bool has_number_column(std::size_t side) const {
    return numbers[side] > short_groups[side] && numbers[side] + short_groups[side] == runs.size();
  }
};

}  // namespace

parser_ptr make_bit_log(sample_lines sample, const parser_options& options) {
  if (!options.allows(encoding::bits)) return nullptr;
  const auto may_have_bits = [](const std::string& line) {
    static const RE2 pattern(R"([01]{4}|(?:[01],? ?){8}|\{ ?\d+\})", RE2::Latin1);
    return RE2::PartialMatch(line, pattern);
  };
  if (std::ranges::none_of(sample, may_have_bits)) return nullptr;
  bit_survey survey;
  for (const std::string& line : first_lines(sample)) survey.add(line);
  const bool has_counted_rows = survey.counted_rows * 2 > survey.runs.size();
  const std::size_t lines = has_counted_rows ? survey.counted_rows : survey.runs.size();
  const bool is_evident =
      lines > 2 * survey.hex_lines && (has_counted_rows || look_like_bits(survey.runs));
  if (lines == 0 || (!options.encoding && !is_evident)) return nullptr;
  auto parser = std::make_unique<bit_parser>(
      survey.marks, has_counted_rows,
      std::array{survey.has_number_column(0), survey.has_number_column(1)});
  for (const std::size_t side : {0U, 1U})
    if (survey.numbers[side] > 0 && survey.short_groups[side] > 0 &&
        !survey.has_number_column(side))
      parser->output().warn(0,
                            "a number stands beside the bits in some lines, and may be among them "
                            "in others; name the columns with --columns");
  return parser;
}

}  // namespace troupe::logs
