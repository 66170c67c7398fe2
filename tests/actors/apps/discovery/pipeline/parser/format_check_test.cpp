#include "actors/apps/discovery/pipeline/parser/format_check.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"

namespace troupe::parser {
namespace {

using namespace build;  // NOLINT(google-build-using-namespace): the words of these tests

/// The part of the error text that describes the defect.
std::string defect(const format& format) {
  const auto error = check_format(format);
  if (!error) return "";
  EXPECT_EQ(error.code, errc::parser_failed);
  return error.text.substr(error.text.find(": ") + 2);
}

TEST(format_check, a_format_without_a_message_type_is_rejected) {
  EXPECT_EQ(defect({}), "selector: there is no message type");
}

TEST(format_check, a_selector_must_refer_to_existing_types_and_keywords) {
  auto format = format_of({});
  format.type_selector.fallback = 1;
  EXPECT_EQ(defect(format), "selector: the fallback does not exist");
  format.type_selector = {{}, {{{}, 1}}, 0};
  EXPECT_EQ(defect(format), "selector: a type does not exist");
  format.type_selector = {{}, {{{"a"}, 0}}, 0};
  EXPECT_EQ(defect(format), "selector: a tuple has more values than there are keywords");
}

TEST(format_check, a_size_must_refer_to_a_number_in_an_earlier_element) {
  EXPECT_EQ(defect(format_of({{leaf("a", fixed(1))}, {leaf("b", counted(0))}})), "");
  EXPECT_EQ(defect(format_of({{leaf("a", counted(0))}})),
            "type 0, element 0: a size or count is not in an earlier element");
  EXPECT_EQ(defect(format_of({{leaf("a", fixed(8))}, {leaf("b", counted(0))}})), "");
  EXPECT_EQ(defect(format_of({{leaf("a", fixed(9))}, {leaf("b", counted(0))}})),
            "type 0, element 1: a size or count is not a number of 1 to 8 bytes");
  EXPECT_EQ(defect(format_of({{leaf("a", fixed(1))}, {leaf("b", counted(0, 0))}})),
            "type 0, element 1: the unit of a size is zero");
  EXPECT_EQ(defect(format_of({{leaf("a", fixed(1))}, {leaf("b", counted(0, 1, (1LL << 32) + 1))}})),
            "type 0, element 1: a bias is beyond 4 GiB");
}

TEST(format_check, invalid_rules_are_rejected) {
  EXPECT_EQ(defect(format_of({{leaf("a", align(0))}})),
            "type 0, element 0: a boundary of zero bytes");
  EXPECT_EQ(defect(format_of({{leaf("a", until(""))}})), "type 0, element 0: an empty delimiter");
  EXPECT_EQ(defect(format_of({{leaf("a", inlined())}})),
            "type 0, element 0: a field cannot be inlined");
  EXPECT_EQ(defect(format_of({{repeated("l", {}, align(4))}})),
            "type 0, element 0: a list or choice ends neither at a delimiter nor at a boundary");
  auto both = repeated("l", {});
  both.count_field = 0;
  both.end_mark = 0;
  EXPECT_EQ(defect(format_of({{leaf("n", fixed(1))}, {both}})),
            "type 0, element 1: a list has both a count and an end mark");
  EXPECT_EQ(defect(format_of({{leaf("n", fixed(1))}, {choice_on("c", 1, {})}})),
            "type 0, element 1: the choice is not on an earlier field");
}

TEST(format_check, a_defect_inside_a_case_is_found) {
  EXPECT_EQ(defect(format_of(
                {{leaf("n", fixed(1))}, {choice_on("c", 0, {{"a", {{leaf("x", align(0))}}}})}})),
            "type 0, element 1 (case), element 0: a boundary of zero bytes");
}

TEST(format_check, thirty_two_nested_bodies_are_accepted_and_thirty_three_are_rejected) {
  body nested{{leaf("v", fixed(1))}};
  for (int level = 1; level < 32; ++level) nested = {{repeated("l", std::move(nested))}};
  EXPECT_EQ(defect(format_of(nested)), "");
  EXPECT_NE(defect(format_of({{repeated("l", nested)}})).find("bodies are nested too deep"),
            std::string::npos);
}

TEST(format_check, with_a_rejected_format_every_message_is_one_leaf) {
  const message_parser format_parser(format_of({{leaf("a", align(0))}}));
  ASSERT_TRUE(format_parser.format_error());
  const auto parsed = format_parser.parse(hex("0102"), direction::client_to_server);
  EXPECT_EQ(shape(parsed), "unparsed:2");
  EXPECT_FALSE(parsed.known_type);
  EXPECT_EQ(parsed.error->reason, format_parser.format_error().text);
  EXPECT_EQ(message_parser(format{}).parse({}, direction::client_to_server).fields.size(), 0U);
}

}  // namespace
}  // namespace troupe::parser
