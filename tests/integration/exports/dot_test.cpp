#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "tests/integration/exports/export_case.hpp"
#include "tests/support/paths.hpp"

namespace troupe {
namespace {

std::size_t count_of(const std::string& text, std::string_view part) {
  std::size_t count = 0;
  for (auto offset = text.find(part); offset != std::string::npos;
       offset = text.find(part, offset + 1))
    ++count;
  return count;
}

TEST(dot_export, graphviz_draws_every_state_and_every_transition) {
  const auto folder = fresh_folder("dot");
  auto cases = inferred_cases(source_path("tests/captures"), 200);
  for (auto& test_case : hand_made_cases())
    cases.push_back(std::move(test_case));  // with names that need escaping
  for (const auto& test_case : cases) {
    SCOPED_TRACE(test_case.name);
    const parser::message_parser format_parser(test_case.message_format);
    std::vector<formats::sent_message> messages;
    for (const auto& sample : test_case.samples)
      messages.push_back({0, sample.dir, format_parser.type_of(sample.bytes, sample.dir)});
    const auto states = formats::infer_state_machine(messages);
    write_file(folder + "/states.dot",
               formats::to_dot(states, test_case.message_format, test_case.name));
    const auto svg = run_tool("dot -Tsvg '" + folder + "/states.dot'");
    EXPECT_EQ(count_of(svg, "class=\"node\""), states.states);
    EXPECT_EQ(count_of(svg, "class=\"edge\""), states.edges.size());
  }
}

}  // namespace
}  // namespace troupe
