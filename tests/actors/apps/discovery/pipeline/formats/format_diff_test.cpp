#include "actors/apps/discovery/pipeline/formats/format_diff.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_formats.hpp"

namespace troupe::formats {
namespace {

using namespace build;  // NOLINT(google-build-using-namespace): the words of these tests
using operation = format_change::operation;

format base() {
  return format_of({{leaf("a", fixed(1), field_kind::id)},
                    {leaf("b", fixed(2))},
                    {leaf("c", fixed(4), field_kind::text)},
                    {leaf("d", rest(), field_kind::opaque)}});
}

std::vector<operation> kinds(const std::vector<format_change>& changes) {
  std::vector<operation> out;
  for (const auto& change : changes) out.push_back(change.kind);
  return out;
}

TEST(format_diff, names_counts_ranges_confidence_and_evidence_are_not_compared) {
  auto other = base();
  other.version = 7;
  other.confidence = 1;
  other.types[0].seen = 9;
  auto& b = std::get<field>(other.types[0].elements[1].node);
  b.name = "renamed";
  b.minimum = 4;
  b.evidence = {"because"};
  EXPECT_EQ(identity_of(other), identity_of(base()));
  EXPECT_TRUE(changes_between(base(), other).empty());
}

TEST(format_diff, an_inserted_field_is_added_and_the_others_are_unchanged) {
  auto other = base();
  auto& elements = other.types[0].elements;
  elements.insert(elements.begin() + 1, {leaf("new", fixed(3), field_kind::flags)});
  const auto changes = changes_between(base(), other);
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0], (format_change{.kind = operation::added,
                                       .type = "message",
                                       .field = "new",
                                       .before = {},
                                       .after = "flags, bytes: 3, big endian"}));
  EXPECT_EQ(to_text(changes[0]), "added    message.new: flags, bytes: 3, big endian");
  EXPECT_EQ(kinds(changes_between(other, base())), std::vector{operation::removed});
}

TEST(format_diff, a_field_with_another_kind_is_retyped_and_one_with_another_width_is_resized) {
  auto other = base();
  std::get<field>(other.types[0].elements[0].node).kind = field_kind::sequence;
  std::get<field>(other.types[0].elements[2].node).size.bytes = 8;
  EXPECT_EQ(kinds(changes_between(base(), other)),
            (std::vector{operation::retyped, operation::resized}));
}

TEST(format_diff, a_field_at_another_position_is_moved) {
  auto other = base();
  auto& elements = other.types[0].elements;
  std::rotate(elements.begin(), elements.begin() + 1, elements.begin() + 3);
  EXPECT_EQ(kinds(changes_between(base(), other)), std::vector{operation::moved});
}

TEST(format_diff, changes_of_known_values_and_of_keyword_values_are_reported) {
  auto before = base();
  before.type_selector.keywords = {{keyword::source::bytes, 0, 1}};
  before.type_selector.types = {{{"a"}, 0}};
  auto after = before;
  after.type_selector.types[{"b"}] = 0;
  std::get<field>(after.types[0].elements[0].node).values = {{"a", 3}};
  const auto changes = changes_between(before, after);
  EXPECT_EQ(kinds(changes), (std::vector{operation::values, operation::values}));
  EXPECT_EQ(changes[0].before, "61; others");
  EXPECT_EQ(changes[0].after, "61; 62; others");
}

TEST(format_diff, types_are_matched_by_their_keyword_values_in_any_order) {
  auto before = base();
  before.types.push_back(before.types[0]);
  before.types[1].name = "second";
  before.types[1].elements.pop_back();
  before.type_selector.keywords = {{keyword::source::bytes, 0, 1}};
  before.type_selector.types = {{{"a"}, 0}, {{"b"}, 1}};
  auto after = before;
  std::swap(after.types[0], after.types[1]);
  after.type_selector.types = {{{"a"}, 1}, {{"b"}, 0}};
  after.type_selector.fallback = 1;
  EXPECT_EQ(identity_of(before), identity_of(after));
  EXPECT_TRUE(changes_between(before, after).empty());
  after.types.push_back(after.types[0]);
  after.types[2].name = "third";
  after.type_selector.types[{"c"}] = 2;
  EXPECT_EQ(kinds(changes_between(before, after)), std::vector{operation::added});
  EXPECT_EQ(kinds(changes_between(after, before)), std::vector{operation::removed});
}

TEST(format_diff, the_diff_is_empty_exactly_if_the_identities_are_equal) {
  constexpr std::uint64_t seed = 91'000;
  SCOPED_TRACE(seed);
  std::vector<format> formats;
  for (std::uint64_t i = 0; i < 40; ++i) {
    formats.push_back(parser::make_random_case(seed + i, 0).message_format);
    auto changed = formats.back();
    for (auto& type : changed.types)
      if (!type.elements.empty()) type.elements.pop_back();
    formats.push_back(std::move(changed));
  }
  std::vector<content_hash> identities;
  for (const auto& format : formats) identities.push_back(identity_of(format));
  for (std::size_t a = 0; a < formats.size(); ++a) {
    for (std::size_t b = 0; b < formats.size(); ++b) {
      EXPECT_EQ(changes_between(formats[a], formats[b]).empty(), identities[a] == identities[b]);
    }
  }
}

}  // namespace
}  // namespace troupe::formats
