#include <troupe/discovery/stored_format.hpp>

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "runtime/apps/discovery/wire/discover_response.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_formats.hpp"

namespace troupe::wire {
namespace {

using nlohmann::json;

std::string stored_json(const format& definition, const std::string& group = "UDP/53") {
  auto input = std::make_shared<traffic_group>();
  input->name = group;
  auto result = std::make_shared<discovery_result>();
  result->found.grammar = std::make_shared<const format>(definition);
  discover_response response;
  auto& group_result = response.groups.emplace_back();
  group_result.input = std::move(input);
  group_result.outcome = discovery_result_ptr(std::move(result));
  return to_json(response, true);
}

std::string rejection_text(const std::string& text) {
  const auto read = read_formats(text);
  return read ? "" : read.error().text;
}

/// Changes the parts of a random format that would differ after writing and reading. Evidence may
/// contain bytes of the traffic, which are escaped when it is written. `length_field` has a meaning
/// only for a counted size. Random formats have no `unlisted` probabilities, so this sets some.
void keep_what_is_written(body& elements) {
  for (auto& element : elements) {
    std::visit(
        [](auto& node) {
          if constexpr (requires { node.evidence; }) node.evidence.clear();
          if constexpr (requires { node.unlisted; }) node.unlisted = 0.25;
          if constexpr (requires { node.tags; }) node.tags = {{"0", 3}};
          if constexpr (requires { node.size; }) {
            if (node.size.kind != size_rule::method::counted) node.size.length_field = 0;
          }
        },
        element.node);
    if (auto* l = std::get_if<list>(&element.node)) keep_what_is_written(l->item);
    if (auto* c = std::get_if<choice>(&element.node)) {
      for (auto& [key, picked] : c->cases) keep_what_is_written(picked);
      keep_what_is_written(c->otherwise);
    }
  }
}

TEST(stored_format, a_written_format_is_read_back_unchanged) {
  constexpr std::uint64_t seed = 93'000;
  SCOPED_TRACE(seed);
  for (std::uint64_t i = 0; i < 100; ++i) {
    auto definition = parser::make_random_case(seed + i, 0).message_format;
    for (auto& type : definition.types) keep_what_is_written(type.elements);
    definition.types[0].ends = {.seen = 2,
                                .last_byte = {{"a", 2}},
                                .last_two = {{"ba", 2}},
                                .sizes = {{4, 1}, {6, 1}},
                                .shortest = {4, 1},
                                .longest = {6, 1},
                                .step = 2,
                                .remainder = 0,
                                .only_text = 1};
    definition.transitions = {{0, 0, 3}};
    definition.version = 5;
    const auto text = stored_json(definition);
    const auto read = read_formats(text);
    ASSERT_TRUE(read) << rejection_text(text);
    const auto& formats = *read;
    ASSERT_EQ(formats.size(), 1U);
    EXPECT_EQ(formats[0].group, "UDP/53");
    EXPECT_EQ(formats[0].definition, definition) << "seed " << seed + i;
  }
}

TEST(stored_format, an_error_says_what_is_wrong_and_where) {
  auto original = json::parse(stored_json(parser::make_random_case(1, 0).message_format));
  const auto rejection_with = [&](const std::string& path, const json& value) {
    auto changed = original;
    changed[json::json_pointer("/results/0/result/format" + path)] = value;
    return rejection_text(changed.dump());
  };
  EXPECT_NE(rejection_text("{").find("no format"), std::string::npos);
  EXPECT_NE(rejection_text("{\"results\":" + std::string(200, '[')).find("depth of more than 200"),
            std::string::npos);
  EXPECT_EQ(rejection_text("{}"), "there is no format in it");
  EXPECT_NE(
      rejection_with("/order", "unspecified").find("results[0].result.format.order is missing"),
      std::string::npos);
  EXPECT_NE(rejection_with("/identity", std::string(32, '0')).find(".identity does not fit"),
            std::string::npos);
  EXPECT_NE(rejection_with("/selector/fallback", 4'000).find("the fallback does not exist"),
            std::string::npos);
  EXPECT_NE(rejection_with("/transitions", json::array({{{"from", 99'999}}}))
                .find("a type does not exist"),
            std::string::npos);
  EXPECT_NE(rejection_with("/types/0/elements/0", json::object())
                .find(".types[0].elements[0].node is missing"),
            std::string::npos);
  for (const double chance : {-0.1, 1.1}) {
    const json tree = {{"berTree", {{"name", "tree"}, {"unlisted", chance}}}};
    EXPECT_NE(rejection_with("/types/0/elements/0", tree).find("unlisted is no chance"),
              std::string::npos)
        << rejection_with("/types/0/elements/0", tree);
  }
  EXPECT_NE(rejection_with("/unknown_name", 1).find("unknown_name"), std::string::npos);
}

TEST(stored_format, a_newer_file_is_rejected_with_its_version_whatever_else_it_has) {
  auto file = json::parse(stored_json(parser::make_random_case(1, 0).message_format));
  auto& stored = file["results"][0]["result"]["format"];
  stored["file_version"] = 4;
  EXPECT_EQ(rejection_text(file.dump()), "");
  stored["file_version"] = 5;
  EXPECT_TRUE(rejection_text(file.dump()).starts_with("the file has version 5, and this release"));
  stored["new_name"] = 1;
  EXPECT_TRUE(rejection_text(file.dump()).starts_with("the file has version 5, and this release"));
}

}  // namespace
}  // namespace troupe::wire
