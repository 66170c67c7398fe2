#include <gtest/gtest.h>

#include <algorithm>

#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/hex_view.hpp"
#include "runtime/cli/table.hpp"
#include "tests/runtime/cli/example_group.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cli {
namespace {

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::size_t start = 0;
  for (auto end = text.find('\n'); end != std::string::npos; end = text.find('\n', start)) {
    lines.push_back(text.substr(start, end - start));
    start = end + 1;
  }
  return lines;
}

style plain(std::size_t width) {
  return {.colour = false, .unicode = true, .width = width, .show_all = false};
}

TEST(report, fits_the_width_of_the_terminal) {
  for (const std::size_t width : {60UL, 80UL, 100UL, 140UL, 200UL}) {
    for (const bool colour : {false, true}) {
      auto style = plain(width);
      style.colour = colour;
      for (const auto& line : lines_of(group_report(example_group(), style))) {
        EXPECT_LE(columns_of(line), width) << line;
      }
    }
  }
}

TEST(report, shows_evidence_only_on_demand) {
  EXPECT_FALSE(contains(group_report(example_group(), plain(80)), "equals the bytes that follow"));
  auto explained = plain(80);
  explained.explain = true;
  EXPECT_TRUE(contains(group_report(example_group(), explained), "equals the bytes that follow"));
}

TEST(report, gives_no_confidence_for_the_whole_analysis_and_names_its_mode_and_time) {
  const auto text = group_report(example_group(), plain(80));
  EXPECT_FALSE(contains(text, "│ answer ")) << text;
  EXPECT_TRUE(contains(text, "│ analysis    mode ")) << text;
  EXPECT_TRUE(contains(text, " (limit ")) << text;
}

TEST(report, has_every_section) {
  const auto text = group_report(example_group(), {.explain = true});
  for (const auto* part : {"UDP/4711",
                           "9 messages",
                           "one datagram, one message",
                           "Example",
                           "97 %",
                           "2 message types",
                           "Message types",
                           "byte 2 = 0x01",
                           "Sent by the client, answered by",
                           "Order of messages",
                           "the answer carries the same bytes",
                           "Violations",
                           "length says 64 bytes",
                           "Not used",
                           "packet cut by the capture",
                           "packet 17",
                           "Time",
                           "partial",
                           "cut short",
                           "would take 4.0 ms"}) {
    EXPECT_TRUE(contains(text, part)) << part << "\n" << text;
  }
}

TEST(report, without_colours_has_no_escape_sequence_even_where_the_traffic_has_some) {
  EXPECT_FALSE(contains(group_report(example_group(), plain(80)), "\x1b"));
}

TEST(report, with_colours_has_no_escape_sequence_of_the_traffic) {
  auto style = plain(80);
  style.colour = true;
  const auto text = group_report(example_group(), style);
  EXPECT_TRUE(contains(text, "\x1b["));
  EXPECT_FALSE(contains(text, "\x1b[2J"));  // the escape sequence in the traffic
}

TEST(report, is_ascii_on_a_terminal_without_unicode) {
  auto style = plain(80);
  style.unicode = false;
  const auto text = group_report(example_group(), style);
  EXPECT_TRUE(std::all_of(text.begin(), text.end(),
                          [](char c) { return static_cast<unsigned char>(c) < 0x80; }));
}

TEST(report, shows_messages_as_bytes_if_nothing_was_found) {
  auto view = example_group();
  auto empty = std::make_shared<discovery_result>(*view.result);
  empty->found = {};
  view.result = empty;
  const auto text = group_report(view, plain(80));
  EXPECT_TRUE(contains(text, "none found"));
  EXPECT_TRUE(contains(text, "12 00 01 05")) << text;
}

TEST(report, works_for_a_group_without_messages) {
  group_view view;
  view.input = std::make_shared<traffic_group>();
  view.result = std::make_shared<discovery_result>();
  EXPECT_FALSE(group_report(view, plain(80)).empty());
}

TEST(report, tells_how_much_of_the_bytes_the_format_explains) {
  auto view = example_group();
  auto result = std::make_shared<discovery_result>(*view.result);
  auto parse = std::make_shared<parse_report>(*result->found.parse);
  parse->explained_share = 0.75;
  result->found.parse = parse;
  view.result = result;
  EXPECT_TRUE(contains(group_report(view, plain(140)), "explains 75 % of the bytes"));
}

TEST(report, shows_no_figure_that_a_wrong_format_reaches_as_well) {
  const auto text = group_report(example_group(), plain(140));
  EXPECT_TRUE(contains(text, "message type")) << text;
  EXPECT_FALSE(contains(text, "self-check")) << text;
  EXPECT_FALSE(contains(text, "% confidence")) << text;
}

TEST(report, the_bar_of_a_stage_begins_when_the_stage_did) {
  const auto line_of_stage = [](duration started) {
    discovery_result result;
    result.elapsed = result.budget = duration(100);
    auto& stage = result.stages.emplace_back();
    stage.state = stage_report::outcome::cut_short;
    stage.started = started;
    stage.elapsed = duration(50);
    return lines_of(time_section(result, plain(77))).end()[-2];  // 40 columns are left for bars.
  };
  EXPECT_EQ(line_of_stage(duration(25)).find("█"), line_of_stage({}).find("█") + 10);
}

TEST(hex_view, marks_the_ends_of_fields_without_colours) {
  const std::vector<std::uint8_t> bytes{1, 2, 3, 4};
  std::vector<parsed_field> leaves(2);
  leaves[0] = {
      .offset = 0, .size = 1, .kind = field_kind::number, .order = byte_order::big, .path = "a"};
  leaves[1] = {
      .offset = 1, .size = 3, .kind = field_kind::opaque, .order = byte_order::big, .path = "b"};
  const auto lines = lines_of(hex_view(bytes, leaves, 4, plain(80)));
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].substr(0, 22), "    0000  01|02 03 04 ") << lines[0];
  EXPECT_EQ(lines[0].substr(lines[0].size() - 4), "....");
  EXPECT_EQ(lines[1], "          0:a=1  1:b=02 03 04");
}

TEST(hex_view, fields_beyond_the_message_or_the_shown_rows_are_only_counted) {
  const std::vector<std::uint8_t> bytes(100, 0x41);
  std::vector<parsed_field> leaves(2);
  leaves[0] = {.offset = 90,
               .size = 4000,
               .kind = field_kind::text,
               .order = byte_order::big,
               .path = "far"};
  leaves[1] = {.offset = 4000,
               .size = 8,
               .kind = field_kind::number,
               .order = byte_order::big,
               .path = "outside"};
  const auto text = hex_view(bytes, leaves, 1, plain(80));
  EXPECT_TRUE(contains(text, "84 bytes more"));
  EXPECT_TRUE(contains(text, "2 fields beyond"));
  EXPECT_TRUE(hex_view({}, {}, 4, plain(80)).empty());
}

TEST(table, narrows_the_columns_that_can_shrink) {
  table rows({{"name", false, true}, {"count", true, false}});
  rows.add({{std::string(100, 'x')}, {"12345"}});
  rows.add({{"y"}, {"1"}});
  const auto lines = lines_of(rows.text(plain(60), 2));
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_EQ(columns_of(lines[1]), 60U);
  EXPECT_EQ(columns_of(lines[2]), 60U);
  EXPECT_TRUE(contains(lines[1], "..."));
  EXPECT_TRUE(contains(lines[1], "12345"));
}

TEST(table, continues_a_long_last_cell_on_more_lines) {
  table rows({{"n", true, false}, {"reason", false, true}});
  rows.add({{"1"}, {"one two three four five six seven eight nine ten eleven twelve"}});
  const auto lines = lines_of(rows.text(plain(60), 2));
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_EQ(lines[2], "     twelve");
}

TEST(words, quantities_are_rounded_and_get_a_readable_unit) {
  EXPECT_EQ(percent(0), "0 %");
  EXPECT_EQ(percent(0.00001), "< 0.1 %");
  EXPECT_EQ(percent(0.5), "50 %");
  EXPECT_EQ(percent(0.9999), "99.9 %");
  EXPECT_EQ(percent(1), "100 %");
  EXPECT_EQ(byte_count(1023), "1023 B");
  EXPECT_EQ(byte_count(1024), "1.0 KiB");
  EXPECT_EQ(byte_count(1ULL << 30U), "1.0 GiB");
  EXPECT_EQ(time_span(std::chrono::nanoseconds(900)), "900 ns");
  EXPECT_EQ(time_span(std::chrono::microseconds(3100)), "3.1 ms");
  EXPECT_EQ(time_span(std::chrono::seconds(60)), "60 s");
  EXPECT_EQ(time_span(std::chrono::seconds(200)), "3 min 20 s");
  EXPECT_EQ(counted(1, "flow"), "1 flow");
  EXPECT_EQ(counted(0, "flow"), "0 flows");
}

TEST(words, values_are_shown_in_the_notation_of_their_kind) {
  const std::vector<std::uint8_t> bytes{192, 0, 2, 1};
  EXPECT_EQ(value_text(bytes, field_kind::ipv4, byte_order::big), "192.0.2.1");
  EXPECT_EQ(value_text(bytes, field_kind::number, byte_order::big), "3221225985");
  EXPECT_EQ(value_text(bytes, field_kind::number, byte_order::little), "16908480");
  EXPECT_EQ(value_text(bytes, field_kind::id, byte_order::big), "0xc0000201");
  EXPECT_EQ(value_text(bytes, field_kind::opaque, byte_order::big), "c0 00 02 01");
  EXPECT_EQ(value_text({}, field_kind::number, byte_order::big), "empty");
}

TEST(words, wrapped_text_keeps_every_word) {
  EXPECT_EQ(wrapped("one two three", 7), (std::vector<std::string>{"one two", "three"}));
  EXPECT_EQ(wrapped("abcdefgh", 3), (std::vector<std::string>{"abc", "def", "gh"}));
  EXPECT_EQ(wrapped("", 3), std::vector<std::string>{""});
}

}  // namespace
}  // namespace troupe::cli
