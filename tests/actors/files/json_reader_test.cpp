#include "actors/files/json_reader.hpp"

#include <gtest/gtest.h>

#include <format>
#include <utility>

namespace troupe::ingest {
namespace {

using namespace std::string_literals;

/// The tokens, with "@N" before the first of each further line, and then the error.
std::string tokens_in(std::string_view text, std::size_t step,
                      const json_reader_options& options = {}) {
  json_reader reader(options);
  std::string outline;
  std::uint64_t line = 1;
  for (std::size_t offset = 0; offset < text.size(); offset += step) {
    reader.add(text.substr(offset, step));
    while (const json_token* token = reader.take()) {
      if (std::exchange(line, reader.line()) != reader.line()) outline += std::format("@{} ", line);
      outline += std::format("{}{} ", token->text, token->type == json_token::kind::key ? ":" : "");
    }
  }
  if (const std::optional<json_error>& error = reader.error())
    outline += std::format("line {}: {}", error->line, error->reason);
  return outline;
}

void expect_in_any_pieces(std::string_view text, std::string_view outline) {
  for (std::size_t step = 1; step <= text.size(); ++step)
    ASSERT_EQ(tokens_in(text, step), outline) << text << " in steps of " << step;
}

TEST(a_json_reader, gives_the_same_tokens_wherever_its_pieces_end) {
  expect_in_any_pieces(
      R"({"na\u006de" :[-1.5e3, null,{},[[true]],"\ud83d\ude00\u00e4\/\"\\"],"b":false,"c":120})",
      "{ name: [ -1.5e3 null { } [ [ true ] ] \U0001f600\u00e4/\"\\ ] b: false c: 120 } ");
}

TEST(a_json_reader, counts_lines_with_each_line_end) {
  expect_in_any_pieces("[1,\n2,\r\n3,\r4\r\n\r\n]", "[ 1 @2 2 @3 3 @4 4 @6 ] ");
}

TEST(a_json_reader, takes_values_in_a_row_and_what_stands_between_joined_files) {
  expect_in_any_pieces("\xef\xbb\xbf{}[],\n\x1e{}\0\0\xef\xbb\xbf[]\x1a"s, "{ } [ ] @2 { } [ ] ");
}

TEST(a_json_reader, passes_over_comments_fences_and_commas_at_the_ends_of_lists) {
  expect_in_any_pieces("```json\n{ // a \"note\r\"a\" # b\n: #\n[\"//#\", # c\n] #\n,}\n```",
                       "@2 { @3 a: @5 [ //# @6 ] @7 } ");
}

TEST(a_json_reader, takes_the_numbers_of_python_and_of_printf) {
  expect_in_any_pieces("[NaN,-Infinity,nan,-inf,007,-01.50,.5,100000.]",
                       "[ NaN -Infinity NaN -Infinity 7 -1.5 0.5 100000 ] ");
}

TEST(a_json_reader, takes_tabs_stray_backslashes_and_half_a_pair_of_surrogates) {
  expect_in_any_pieces("[\"a\\\"\",\"\t\\n\",\"C:\\new\\users\",\"\\ud83dx\\ude00\"]",
                       "[ a\" \t\n C:\\new\\users \ufffdx\ufffd ] ");
}

TEST(a_json_reader, names_the_line_and_the_reason_of_an_error_behind_the_tokens_before_it) {
  expect_in_any_pieces("[1,\n2\n3]", "[ 1 @2 2 line 3: a comma or ] is missing");
  expect_in_any_pieces("{\"a\":1\n\"b\":2}", "{ a: 1 line 2: a comma or } is missing");
  expect_in_any_pieces("[1}", "[ 1 line 1: a comma or ] is missing");
  expect_in_any_pieces("{\"a\" 1}", "{ a: line 1: a colon is missing");
  expect_in_any_pieces("{a:1}", "{ line 1: a key in quotes is missing");
  expect_in_any_pieces("{\"a\":}", "{ a: line 1: a value is missing");
  expect_in_any_pieces("[,1]", "[ line 1: a value is missing");
  expect_in_any_pieces("[none]", "[ line 1: a word has no quotes");
  expect_in_any_pieces("[1e999]", "[ line 1: a number is malformed or too large");
  expect_in_any_pieces("[\"a\n\"]", "[ line 1: a string is not closed");
  expect_in_any_pieces("{}\n7", "{ } line 2: no object or array begins there");
}

TEST(a_json_reader, gives_the_whole_tokens_of_a_file_that_is_cut_anywhere_and_no_error) {
  const std::string text = R"({"a":[true,"b\u00e4\n",{"c":-7}],"d":null})";
  const std::string whole = tokens_in(text, text.size());
  for (std::size_t size = 1; size < text.size(); ++size)
    for (const std::string& padding : {""s, "\n\0\0\x1a"s})
      EXPECT_TRUE(whole.starts_with(tokens_in(text.substr(0, size) + padding, 99))) << size;
  EXPECT_EQ(tokens_in("[1,23", 99), "[ 1 ") << "more digits may have been lost";
}

TEST(a_json_reader, takes_a_depth_of_200_and_not_of_201) {
  std::string deep;
  for (int pair = 0; pair < 100; ++pair) deep = std::format(R"({{"a":[{}],"b":1}})", deep);
  const std::string whole = tokens_in(deep, deep.size());
  EXPECT_TRUE(whole.ends_with("] b: 1 } "));
  for (const std::size_t step : {1U, 7U, 600U}) {
    EXPECT_EQ(tokens_in(deep, step), whole);
    EXPECT_TRUE(
        tokens_in("[" + deep, step).ends_with("depth of more than 200, which is the limit"));
  }
}

TEST(a_json_reader, stops_at_an_open_string_that_is_over_the_limit) {
  const std::string full = "[\"" + std::string(std::size_t{4} << 20U, 'a');
  EXPECT_EQ(tokens_in(full, full.size()), "[ ");
  EXPECT_EQ(tokens_in(full + "a", full.size()),
            "[ line 1: a value has more than 4 MiB, which is the limit");
}

TEST(a_json_reader, can_cut_long_strings_and_keeps_their_beginning) {
  std::string text = "[\"";
  for (int count = 0; count < 1000; ++count) text += R"(\u00e4\\\")";
  text += "\",1]";
  for (std::size_t step = 1; step < 30; ++step) {
    const std::string outline =
        tokens_in(text, step, {.max_string_bytes = 23, .cuts_long_strings = true});
    EXPECT_TRUE(outline.starts_with("[ \u00e4\\\"\u00e4\\\"") && outline.ends_with(" 1 ] "))
        << outline;
    EXPECT_LT(outline.size(), 80U);
  }
}

}  // namespace
}  // namespace troupe::ingest
