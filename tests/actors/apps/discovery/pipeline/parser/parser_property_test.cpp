#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/format_check.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_formats.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/wild_formats.hpp"

namespace troupe::parser {
namespace {

constexpr std::uint64_t first_seed = 20'000;

void expect_partition(const parse_tree& tree, std::size_t size) {
  std::uint64_t offset = 0;
  for (const auto& leaf : tree.leaves) {
    ASSERT_EQ(leaf.offset, offset);
    ASSERT_GT(leaf.size, 0U);
    offset += leaf.size;
  }
  ASSERT_EQ(offset, size);
}

TEST(parser_properties, a_message_that_was_generated_from_a_format_is_parsed_without_error) {
  std::size_t messages = 0;
  parse_tree tree;
  for (auto seed = first_seed; seed < first_seed + 500; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const auto test_case = make_random_case(seed, 20);
    const message_parser format_parser(test_case.message_format);
    ASSERT_FALSE(format_parser.format_error()) << format_parser.format_error().text;
    for (const auto& sample : test_case.samples) {
      format_parser.parse_into(tree, sample.bytes, sample.dir);
      ASSERT_FALSE(tree.error) << tree.error->path << " at " << tree.error->offset << ": "
                               << tree.error->reason;
      ASSERT_TRUE(tree.type.known);
      ASSERT_NO_FATAL_FAILURE(expect_partition(tree, sample.bytes.size()));
      ++messages;
    }
  }
  EXPECT_GT(messages, 5'000U);
}

TEST(parser_properties, leaves_cover_any_message_exactly_once_for_any_format) {
  std::size_t executed = 0;
  std::size_t fitting = 0;
  parse_tree tree;
  for (auto seed = first_seed; seed < first_seed + 500; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    const auto test_case = make_random_case(seed, 5);
    for (const auto& message_format :
         {test_case.message_format, make_wild_format(seed), make_wild_format(seed * 7)}) {
      const message_parser format_parser(message_format);
      if (!format_parser.format_error()) ++executed;
      for (const auto& sample : test_case.samples) {
        const auto bytes = mutated(sample.bytes, random);
        format_parser.parse_into(tree, bytes, sample.dir);
        ASSERT_NO_FATAL_FAILURE(expect_partition(tree, bytes.size()));
        if (!tree.error) ++fitting;
      }
    }
  }
  EXPECT_GT(executed, 500U);
  EXPECT_GT(fitting, 300U);
}

TEST(parser_properties, parse_and_parse_into_give_the_same_result) {
  parse_tree tree;
  for (auto seed = first_seed; seed < first_seed + 50; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const auto test_case = make_random_case(seed, 10);
    const message_parser format_parser(test_case.message_format);
    for (const auto& sample : test_case.samples) {
      format_parser.parse_into(tree, sample.bytes, sample.dir);
      const auto parsed = format_parser.parse(sample.bytes, sample.dir);
      ASSERT_EQ(parsed.fields.size(), tree.leaves.size());
      ASSERT_EQ(parsed.type, format_parser.type_of(sample.bytes, sample.dir));
      for (std::size_t i = 0; i < parsed.fields.size(); ++i)
        ASSERT_EQ(parsed.fields[i].path, tree.path_of(tree.leaves[i]));
    }
  }
}

}  // namespace
}  // namespace troupe::parser
