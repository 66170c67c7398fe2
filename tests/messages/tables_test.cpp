#include <gtest/gtest.h>

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <random>

#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/series.hpp>
#include <troupe/tables/table.hpp>
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::tables {
namespace {

using namespace std::string_literals;
using cells = std::vector<std::string>;

constexpr double noon = 1'709'640'000;  // 2024-03-05 12:00 UTC
const time_context at_noon{.expected = period{noon, noon + 600}};

template <class Value>
std::string error_of(const result<Value>& read) {
  return read ? "no error" : read.error().text;
}

std::string utf16(std::u16string_view text, bool is_little_endian) {
  std::string bytes;
  for (const char16_t unit : text)
    for (const int shift : {0, 8})
      bytes += static_cast<char>(unit >> (is_little_endian ? shift : 8 - shift));
  return bytes;
}

std::optional<double> time_of(const std::string& cell, const time_context& context = at_noon) {
  return time_reader({&cell, 1}, "", context).read(cell);
}

/// Returns the text, followed by the error.
std::string decoded_in_pieces(std::string_view file, std::size_t piece_bytes) {
  text_decoder decoder;
  std::string text;
  std::string_view piece = file.substr(0, 0);
  for (std::size_t end = 0; end < file.size();) {
    end = std::min(end + piece_bytes, file.size());
    piece = {piece.data(), file.data() + end};
    if (const error problem = decoder.take(piece, end == file.size(), text))
      return text + problem.text;
  }
  return text;
}

std::string advice_for(std::string_view subject, std::string_view encoding = "ENCODING") {
  return concat(
      {subject, " is not UTF-8; convert the file with `iconv -f ", encoding, " -t UTF-8`"});
}

TEST(saved_text, marks_line_ends_and_padding_leave_the_same_text_in_pieces_of_any_size) {
  const std::string expected = "a °€\nb\x1a\U0001f321\nc\n";
  for (const std::string& bytes :
       {expected, "\ufeffa °€\r\n\ufeffb\x1a\U0001f321\rc\r\n\x1a"s, expected + "\0\0\x1a\0"s}) {
    EXPECT_EQ(*decode_text(bytes), expected);
    for (std::size_t size = 1; size <= bytes.size(); ++size)
      EXPECT_EQ(decoded_in_pieces(bytes, size), expected) << size;
  }
}

TEST(saved_text, other_bytes_are_an_error_with_their_line_and_the_way_to_convert_them) {
  // Windows-1252, Windows-1251, a surrogate, and a form that is too long.
  for (const char* word : {"\xb0", "\xc4\xe0", "\xed\xa0\x80", "\xc0\xaf"})
    for (const char* end : {"\n", "\r\n", "\r"}) {
      const std::string bytes = concat({"ä", end, end, "x", word, end});
      EXPECT_EQ(error_of(decode_text(bytes)), advice_for("line 3"));
      EXPECT_EQ(error_of(utf8_text(bytes, 10)), advice_for("line 12"));
      EXPECT_EQ(error_of(utf8_line(bytes)), advice_for("it"));
      for (std::size_t size = 1; size <= bytes.size(); ++size)
        EXPECT_EQ(decoded_in_pieces(bytes, size), "ä\n\nx" + advice_for("line 3")) << size;
    }
  EXPECT_EQ(*utf8_text("\ufeffä\r\n"), "ä\r\n");
  EXPECT_EQ(*utf8_line("\ufeffä"), "ä");
}

TEST(saved_text, a_file_that_ends_inside_a_character_may_be_cut) {
  const std::string bytes = "a\n\U0001f321";
  for (std::size_t size = 3; size < bytes.size(); ++size)
    EXPECT_EQ(decoded_in_pieces(bytes.substr(0, size), 1),
              "a\n" + advice_for("line 2") + ", unless it ends in the middle");
}

TEST(saved_text, wide_text_is_rejected_and_only_its_mark_names_an_encoding) {
  for (const bool is_little_endian : {true, false}) {
    EXPECT_EQ(error_of(decode_text(utf16(u"\ufeffУровень,time\n1,2\n", is_little_endian))),
              advice_for("line 1", "UTF-16"));
    const std::string unmarked = utf16(u"time,level\n", is_little_endian);
    EXPECT_EQ(error_of(decode_text(unmarked)), advice_for("line 1"));
    EXPECT_EQ(error_of(utf8_line(unmarked)), advice_for("it"));
  }
  EXPECT_EQ(error_of(decode_text("\xff\xfe\0\0x\0\0\0y\0\0\0"s)), advice_for("line 1", "UTF-32"));
  for (const std::string& bytes :
       {"\xff\xfex\0y"s, utf16(u"\ufeff温度", true), utf16(u"xy", false)})
    EXPECT_TRUE(contains(error_of(decode_text(bytes)), "iconv -f ENCODING -t UTF-8"));
}

TEST(saved_text, binary_data_is_no_wide_text_even_behind_such_a_mark) {
  std::string small_numbers;
  for (char number = 1; number < 100; ++number) small_numbers += {number, '\0'};
  for (const std::string& bytes : {small_numbers, "\x55\xaa\0x\x10\x55\xaa\0y\x11"s, ""s}) {
    EXPECT_FALSE(check_not_wide(bytes));
    EXPECT_FALSE(check_not_wide("\xff\xfe" + bytes));
  }
}

TEST(saved_text, a_file_that_is_no_text_is_named) {
  EXPECT_TRUE(contains(error_of(decode_text("PK\3\4....")), "workbook"));
  EXPECT_TRUE(contains(error_of(decode_text("{\\rtf1\\ansi")), "rich text"));
  EXPECT_TRUE(contains(error_of(decode_text("first\nsecond\0line"s)), "line 2 has a zero byte"));
  EXPECT_TRUE(contains(decoded_in_pieces("first\nsecond\0\0line"s, 1), "line 2 has a zero byte"));
}

TEST(saved_text, a_file_is_read_up_to_its_limit_and_no_further) {
  const std::string path = source_path("LICENSE");
  const std::size_t size = read_file(path, 1U << 20U, "a licence")->size();
  EXPECT_TRUE(read_file(path, size, "a licence"));
  EXPECT_EQ(read_file(path, size - 1, "a licence").error().code, errc::too_large);
  EXPECT_TRUE(contains(error_of(read_file("/dev/zero", 1U << 20U, "a licence")),
                       "more than 1 MiB, the size limit of a licence"));
  EXPECT_TRUE(contains(error_of(read_file(source_path(), 9, "a licence")), "cannot be read"));
}

TEST(numbers, a_cell_with_one_reading_needs_no_decimal_mark) {
  const std::vector<std::pair<std::string, double>> samples{
      {"23,5", 23.5},        {"1,234.5", 1234.5},    {"1.234,5", 1234.5}, {"1\u00a0234,5", 1234.5},
      {"1'234.5", 1234.5},   {"12,34,567", 1234567}, {"0,651", 0.651},    {"1651,250", 1651.25},
      {"1.651E+03", 1651},   {"2,5e-1", 0.25},       {"\u22127", -7},     {"(12)", -12},
      {"12-", -12},          {"+.5", 0.5},           {"２３．５", 23.5},  {"23.5 °C", 23.5},
      {"1.234.567", 1234567}};
  for (const auto& [cell, value] : samples)
    for (const decimal_mark mark : {decimal_mark::point, decimal_mark::comma})
      EXPECT_EQ(read_number(cell, mark).value_or(cell_number{}).value, value) << cell;
  for (const char* cell :
       {"", ".", "inf", "1e400", "12:30", "1,2,3", "12 34", "0x1F", "about 3", "3-4"})
    EXPECT_FALSE(read_number(cell, decimal_mark::point)) << cell;
}

TEST(numbers, the_column_decides_before_the_table_and_a_guess_is_a_doubt) {
  using enum decimal_mark;
  EXPECT_EQ(find_number_notation(cells{"1,651", "2,5"}, point, ',').mark, comma);
  EXPECT_EQ(find_number_notation(cells{"1,651", "998"}, point, ';').mark, point);
  EXPECT_FALSE(find_number_notation(cells{"1.651"}, std::nullopt, ',').doubt);
  EXPECT_TRUE(find_number_notation(cells{"1.651"}, std::nullopt, ';').doubt);
  EXPECT_TRUE(find_number_notation(cells{"1,651", "2,5", "2.5"}, std::nullopt, ';').doubt);
  const number_notation guess = find_number_notation(cells{"998", "1,651"}, std::nullopt, ',');
  ASSERT_TRUE(guess.doubt);
  EXPECT_EQ(guess.doubt->index, 1U);
  EXPECT_TRUE(contains(guess.doubt->text, "1651 with --decimal-mark point, and 1.651 with"));
}

TEST(times, each_spelling_gives_the_same_moment) {
  for (const char* cell : {"2024-03-05 12:01:00",
                           "2024-03-05T13:01:00.000+01:00",
                           "2024/3/5 12:01",
                           "05.03.2024 12:01",
                           "3/5/2024 12:01:00 PM",
                           "5/3/24 12:01",
                           "24-03-05 12:01",
                           "5 Mar 2024 12:01",
                           "12:01",
                           "March 5th, 2024 at 12:01 pm",
                           "Tue Mar  5 12:01:00 UTC 2024",
                           "5. März 2024, 12:01 Uhr",
                           "05-Mar-24 12:01",
                           "Mar 5 12:01:00",
                           "2024年3月5日 12:01",
                           "20240305T120100Z",
                           "20240305120100",
                           "07:01 GMT-5",
                           "12:01 05.03.2024",
                           "45356.5006944444",
                           "45356,500694444",
                           "1709640060",
                           "1709640060000",
                           "1709640060000000000",
                           "60",
                           "1 min"})
    EXPECT_EQ(time_of(cell), 60) << cell;
  for (const char* cell : {"", "noon", "25:00", "12:60", "13:00 pm", "03:10.5", "-1:30", "3 V",
                           "30.02.2024 12:00", "12:00 EST", "2024-13-01"})
    EXPECT_EQ(time_of(cell), std::nullopt) << cell;
}

TEST(times, the_order_of_a_date_is_decided_by_the_column_or_is_a_doubt) {
  const cells ambiguous{"3/5/2024 12:00", "3/6/2024 12:00"};
  const time_reader guessing(ambiguous, "", {});
  ASSERT_TRUE(guessing.doubt());
  EXPECT_TRUE(contains(guessing.doubt()->text, "--date-order mdy"));

  time_reader by_column(cells{"3/5/2024 12:00", "3/13/2024 12:00"}, "", {});
  time_reader by_option(ambiguous, "", {.options = {.order = date_order::month_first}});
  for (time_reader* reader : {&by_column, &by_option}) {
    EXPECT_FALSE(reader->doubt());
    EXPECT_EQ(reader->read(ambiguous[0]), noon);
  }
  EXPECT_FALSE(time_reader(cells{"05.03.2024", "3/3/2024"}, "", {}).doubt());
}

TEST(times, day_numbers_are_told_from_seconds_or_are_a_doubt) {
  const cells days{"45356.5", "45356.5000115741", "45356.5000578704", "45356.5000694444"};
  time_reader reader(days, "time", {});
  EXPECT_FALSE(reader.doubt());
  EXPECT_EQ(reader.read(days[1]), noon + 1);

  time_reader uptime(cells{"45356.182733", "45358.918245", "45361.007112"}, "time", {});
  EXPECT_FALSE(uptime.doubt());
  EXPECT_EQ(uptime.read("45356.25"), 45356.25);

  const cells unclear{"45356", "45357"};
  const time_reader guessing(unclear, "time", {});
  ASSERT_TRUE(guessing.doubt());
  EXPECT_TRUE(contains(guessing.doubt()->text, "--time-unit days"));
  EXPECT_EQ(time_reader(unclear, "time [ms]", {}).read("45500"), 45.5);
  EXPECT_EQ(time_of("45356.5", {.options = {.unit = time_unit::days}}), noon);
}

TEST(times, bare_digits_are_a_date_if_it_is_a_day_of_the_capture) {
  EXPECT_EQ(time_of("202403051201"), 60);
  EXPECT_EQ(time_of("2024030513"), 3600);
  EXPECT_EQ(time_of("20230305"), 20'230'305);
}

TEST(times, without_a_capture_bare_digits_are_dates_if_all_of_their_column_are) {
  const cells dates{"202403051200", "", "2024030513", "20240306"};
  EXPECT_EQ(time_reader(dates, "time", {}).read(dates[0]), noon);
  EXPECT_EQ(time_reader(dates, "hour", {}).read(dates[2]), noon + 3600);
  EXPECT_EQ(time_reader(dates, "time", {}).read("202413051200"), std::nullopt);
  EXPECT_EQ(time_reader(dates, "time [s]", {}).read(dates[3]), 20'240'306);
  EXPECT_EQ(time_of(dates[3], {.options = {.unit = time_unit::seconds}}), 20'240'306);

  time_reader counting(cells{"20240330", "20240331", "20240332"}, "time", {});
  EXPECT_EQ(counting.read("20240330"), 20'240'330);
  ASSERT_TRUE(counting.doubt());
  EXPECT_TRUE(contains(counting.doubt()->text, "20240332"));
}

TEST(times, times_of_day_go_on_after_midnight) {
  time_reader reader({}, "", {});
  EXPECT_EQ(reader.read("23:59:59"), 86'399);
  EXPECT_EQ(reader.read("00:00:01"), 86'401);
  EXPECT_EQ(time_of("11:00"), -3600);
  EXPECT_EQ(time_of("10:59:59"), 86'400 - 3601);
}

TEST(times, a_wrong_value_of_an_option_is_named) {
  EXPECT_EQ(notation_options::parse("comma", "mdy", "days")->unit, time_unit::days);
  EXPECT_TRUE(contains(error_of(notation_options::parse("dot", "", "")), "--decimal-mark"));
  EXPECT_TRUE(contains(error_of(notation_options::parse("", "us", "")), "--date-order"));
  EXPECT_TRUE(contains(error_of(notation_options::parse("", "", "weeks")), "--time-unit"));
}

TEST(table, quotes_protect_separators_quotes_and_line_ends) {
  std::string_view text = " a , \"b,\"\"c\"\"\n\" ,5\" disk,\nnext";
  const table_row row = take_row(text, ',');
  EXPECT_EQ(row.cells, (cells{"a", "b,\"c\"\n", "5\" disk", ""}));
  EXPECT_EQ(row.lines, 2U);
  EXPECT_EQ(text, "next");
  EXPECT_TRUE(contains(error_of(read_table("t,a\n1,2\n2,\"3\n3,4\n")), "line 3: a quote is never"));
}

TEST(table, headings_are_found_among_titles_details_and_units) {
  const std::vector<std::pair<std::string, std::size_t>> tops{
      {"x;level\n", 2},
      {"Tank 1, north\n\nx;level\n", 4},
      {"Device;Tank\nExported;2024-03-05\nRate;60\nx;level\n", 5},
      {"x;level\n[s];[mm]\n", 3},
      {"Group;Values\nx;level\n", 3},
      {"sep=;\n# a \"remark\nx;level\n", 4}};
  for (const auto& [top, first_line] : tops) {
    const table_layout layout = find_layout(top + "1;2,5\n2;3,5\n3;4,5\n4;5,5\n5;6,5\n");
    EXPECT_EQ(layout.separator, ';') << top;
    EXPECT_EQ(layout.headings, (cells{"x", "level"})) << top;
    EXPECT_EQ(layout.first_line, first_line) << top;
  }
}

TEST(table, no_row_of_values_is_taken_for_a_heading_or_for_units) {
  EXPECT_EQ(read_table("1,\n2,5\n3,6\n")->lines, (std::vector<std::size_t>{1, 2, 3}));
  EXPECT_EQ(read_table("dir,data\nTX,ff\nRX,01\nTX,02\n")->lines.size(), 3U);
  EXPECT_EQ(read_table("time,a\n1,about 2\n2,5\n3,6\n")->lines.size(), 3U);
  EXPECT_EQ(find_layout("time,data\n1,aa;bb;cc\n2,01;02;03\n").separator, ',');
  EXPECT_TRUE(
      contains(error_of(read_table("time,a\n1,23,5\n")), "line 2: \"5\" is a cell too many"));
}

TEST(table, a_row_that_begins_with_a_hash_is_data_if_it_has_all_its_cells) {
  const std::vector<std::pair<std::string, std::vector<std::size_t>>> cases{
      {"ticket,a,b\n#7,1,2\n8,3,4\n\"#9\",5,\n", {2, 3, 4}},
      {"#f00;1;2\n#0f0;3;4\n", {1, 2}},
      {"#7,1,2\n8,3,4\n", {1, 2}},
      {"name,a\n# of hosts,1\nload,2\n", {2, 3}},
      {"#rate,60\nname,a\nx,1\n#y,2,3\n#so, then\n# \"a b, 2\nz,3\n", {3, 7}},
      {"a,b\n1,2\n# 3,4\n5,6\n", {2, 4}},
      {"time,b\n1,2\n#3,4\n", {2}},
      {"12:00,2\n#12:01,4\n12:02,5\n", {1, 3}}};
  for (const auto& [text, lines] : cases) EXPECT_EQ(read_table(text)->lines, lines) << text;
}

TEST(table, limits_of_columns_and_cells_are_exact) {
  std::string row = "1";
  for (std::size_t i = 1; i < max_columns; ++i) row += ",1";
  EXPECT_TRUE(read_table(row));
  EXPECT_TRUE(contains(error_of(read_table(row + ",1")), "the limit of columns"));
  // Short rows count as wide as the table.
  std::string text = row + '\n';
  for (std::size_t i = 1; i < max_cells / max_columns; ++i) text += "1,1\n";
  EXPECT_TRUE(read_table(text));
  EXPECT_TRUE(contains(error_of(read_table(text + "1,1\n")), "the limit of cells"));
}

TEST(series, the_times_may_stand_in_any_column_or_in_two) {
  for (const char* text :
       {"level,time\n7,12:01\n8,12:02\n", "2024-03-05 12:01 7\n2024-03-05  12:02 8",
        "Datum;Uhrzeit;Stand\n05.03.2024;12:01;7\n;12:02;8\n",
        "| time | level |\n|---|--:|\n| 12:02 | 8 |\n| 12:01 | 7 |\n",
        "t,level\nmin,mm\n1,7\nt,level\n2,8\n"}) {
    const auto read = read_series(text, at_noon);
    ASSERT_TRUE(read) << error_of(read);
    ASSERT_EQ(read->columns.size(), 1U) << text;
    EXPECT_EQ(read->columns[0].seconds, (std::vector<double>{60, 120})) << text;
    EXPECT_EQ(read->columns[0].values, (std::vector<double>{7, 8})) << text;
    EXPECT_EQ(read->warnings, cells{}) << text;
  }
}

TEST(series, what_is_left_out_is_said_and_a_stray_cell_is_an_error) {
  const auto read = read_series("time,a,note\n1,5,ok\n2,n/a,\n3,#DIV/0!,ok\n4,6,\nTotal,11,\n", {});
  ASSERT_TRUE(read) << error_of(read);
  EXPECT_EQ(read->columns.at(0).seconds, (std::vector<double>{1, 4}));
  ASSERT_EQ(read->warnings.size(), 2U);
  EXPECT_TRUE(contains(read->warnings[0], "line 6: \"Total\" is no time"));
  EXPECT_TRUE(contains(read->warnings[1], "column \"note\" is not used"));
  EXPECT_TRUE(
      contains(error_of(read_series("1,900 W\n2,950 W\n3,1.2 kW\n", {})), "line 3: \"1.2 kW\""));
  EXPECT_TRUE(
      contains(error_of(read_series("1,2\nlater,3\n3,4\n", {})), "line 2: \"later\" is no time"));
}

// How one spreadsheet writes a table.
struct drawn_style {
  explicit drawn_style(std::mt19937& rng) : rng_(rng) {}

  std::string choose(std::initializer_list<const char*> texts) {
    return texts.begin()[rng_() % texts.size()];
  }

  [[nodiscard]] std::string row(const cells& texts) const {
    return join(texts, separator_,
                [&](const std::string& cell) {
                  const bool needs_quotes = cell.find(separator_) != std::string::npos;
                  return needs_quotes || quoting_ == "all" ? concat({"\"", cell, "\""}) : cell;
                }) +
           line_end_;
  }

  [[nodiscard]] std::string number(std::size_t thousandths, std::size_t decimals) const {
    std::string text = std::to_string(thousandths / 1000);
    if (text.size() > 3) text.insert(text.size() - 3, marks_.substr(1));
    if (decimals == 0) return text;
    return text + marks_[0] + std::to_string(1000 + thousandths % 1000).substr(1, decimals);
  }

  [[nodiscard]] std::string time(std::size_t minute) const {
    return concat({date_, "12:0", std::to_string(minute), clock_end_});
  }

 private:
  std::mt19937& rng_;
  std::string separator_ = choose({",", ";", "\t", "|"});
  std::string line_end_ = choose({"\n", "\r\n", "\r"});
  std::string quoting_ = choose({"all", "few", "few"});
  // The decimal mark and that of thousands. Between commas, 1.651 is an ordinary fraction.
  std::string marks_ = choose({".", ",", ".,", separator_ == "," ? "," : ",.", ", ", ".'"});
  std::string date_ =
      choose({"", "2024-03-05T", "05.03.2024 ", "3/5/24 ", "5/3/2024 ", "Mar 5, 2024 "});
  std::string clock_end_ = choose({"", ":00", ":00.000", ":00 PM", ":00Z"});
};

// Returns a table with two columns of values, which it appends to `expected`.
std::string draw_table(std::mt19937& rng, std::array<series, 2>& expected) {
  drawn_style style(rng);
  std::string text = style.choose({"", "\xef\xbb\xbf"});
  if (rng() % 2 == 0) text += style.row({style.choose({"Meter 2", "Hall; north, 2024"})});
  if (rng() % 2 == 0) text += style.row({"Exported", "2024-04-01"}) + style.row({""});
  text += style.row({style.choose({"time", "Время", "when"}), "Temp, °C", "功率"});
  if (rng() % 2 == 0) text += style.row({"", "°C", "W"});
  const std::array<std::size_t, 2> decimals{rng() % 4, rng() % 4};
  for (std::size_t minute = 0, rows = 3 + rng() % 7; minute < rows; ++minute) {
    cells row{style.time(minute)};
    for (std::size_t column = 0; column < 2; ++column) {
      const std::size_t step = std::array<std::size_t, 4>{1000, 100, 10, 1}[decimals[column]];
      const std::size_t thousandths = rng() % (column == 0 ? 50'000 : 3'000'000) / step * step;
      row.push_back(style.number(thousandths, decimals[column]));
      expected[column].seconds.push_back(60 * static_cast<double>(minute));
      expected[column].values.push_back(static_cast<double>(thousandths) / 1000);
    }
    text += style.row(row) + (rng() % 8 == 0 ? style.row({"", "", ""}) : "");
  }
  return text;
}

TEST(series, a_drawn_table_is_read_right_or_with_a_warning) {
  const auto seed = static_cast<unsigned>(GTEST_FLAG_GET(random_seed));  // --gtest_random_seed
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937 rng(seed);
  std::size_t warned = 0;
  constexpr std::size_t tables = 1000;
  for (std::size_t i = 0; i < tables; ++i) {
    std::array<series, 2> expected;
    const std::string text = draw_table(rng, expected);
    const auto read = read_series(text, at_noon);
    ASSERT_TRUE(read) << error_of(read) << '\n' << text;
    ASSERT_EQ(read->columns.size(), 2U) << text;
    EXPECT_EQ(read->columns[1].heading, "功率") << text;
    warned += read->warnings.empty() ? 0U : 1U;
    const auto is_equal = [](const series& first, const series& second) {
      return first.seconds == second.seconds && first.values == second.values;
    };
    ASSERT_TRUE(!read->warnings.empty() || std::ranges::equal(read->columns, expected, is_equal))
        << text;
  }
  EXPECT_LT(warned, tables / 10);
}

}  // namespace
}  // namespace troupe::tables
