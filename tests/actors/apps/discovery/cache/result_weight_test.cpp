#include "actors/apps/discovery/cache/result_cache.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace troupe::cache {
namespace {

TEST(weight_of, grows_with_what_a_result_holds) {
  discovery_result small;
  auto grammar = std::make_shared<format>();
  grammar->types.resize(3);
  discovery_result large = small;
  large.found.grammar = grammar;
  EXPECT_GT(weight_of(large), weight_of(small) + 3 * sizeof(message_type));
}

TEST(weight_of, the_weight_of_a_tree_includes_its_tags) {
  const auto weight_with_tags = [](std::size_t tags) {
    auto grammar = std::make_shared<format>();
    ber_tree tree;
    tree.tags.resize(tags);
    grammar->types.resize(1);
    grammar->types[0].elements = {{tree}};
    discovery_result result;
    result.found.grammar = grammar;
    return weight_of(result);
  };
  EXPECT_GE(weight_with_tags(100), weight_with_tags(0) + 100 * sizeof(known_value));
}

constexpr std::uint64_t allocation_bytes = 16;
constexpr std::uint64_t map_node_bytes = 96;
const std::uint64_t empty_text_bytes = std::string().capacity();
const std::uint64_t two_texts_bytes =
    2 * (sizeof(std::string) + empty_text_bytes + allocation_bytes);

// Returns a text that takes 100 bytes more than an empty one.
std::string long_text() { return std::string(empty_text_bytes + 100, 'x'); }

// Returns by how many bytes `change` makes a result heavier whose only finding is `part`.
template <class Part, class Change>
std::uint64_t growth(std::shared_ptr<const Part> findings::*part, Change change) {
  const auto finding = std::make_shared<Part>();
  discovery_result result;
  result.found.*part = finding;
  const auto before = weight_of(result);
  change(*finding);
  return weight_of(result) - before;
}

template <class Part>
std::uint64_t weight_of_empty(std::shared_ptr<const Part> findings::*part) {
  discovery_result result;
  result.found.*part = std::make_shared<Part>();
  return weight_of(result) - weight_of(discovery_result{});
}

// Returns the bytes that a node adds to a grammar, beyond its slot in the list of elements.
template <class Node>
std::uint64_t weight_of_node(Node node) {
  const auto with_node = growth(&findings::grammar, [&](format& grammar) {
    grammar.types.emplace_back().elements.push_back({std::move(node)});
  });
  const auto without_node =
      growth(&findings::grammar, [](format& grammar) { grammar.types.emplace_back(); });
  return with_node - without_node - sizeof(element);
}

TEST(weight_of, a_result_without_findings_weighs_itself_its_group_and_its_stages) {
  discovery_result result;
  result.group = long_text();
  result.stages.resize(3);
  EXPECT_EQ(weight_of(result),
            sizeof result + empty_text_bytes + 100 + 3 * sizeof(stage_report) + allocation_bytes);
}

TEST(weight_of, an_error_weighs_its_text_and_the_bookkeeping_of_its_entry) {
  EXPECT_EQ(weight_of(error{errc::bad_input, std::string(100, 'x')}), 356U);
}

TEST(weight_of, an_empty_finding_weighs_its_structure) {
  EXPECT_EQ(weight_of_empty(&findings::stats), sizeof(traffic_statistics));
  EXPECT_EQ(weight_of_empty(&findings::grammar), sizeof(format));
  EXPECT_EQ(weight_of_empty(&findings::parse), sizeof(parse_report));
  EXPECT_EQ(weight_of_empty(&findings::protocol), sizeof(verdict));
  EXPECT_EQ(weight_of_empty(&findings::validity), sizeof(validation));
}

TEST(weight_of, statistics_weigh_their_columns_ngrams_and_texts) {
  const auto fill = [](traffic_statistics& stats) {
    stats.columns.resize(3);
    stats.frequent.resize(5);
    stats.content_evidence.resize(2);
    stats.text_runs.resize(2);
    stats.text_runs[0] = long_text();
  };
  EXPECT_EQ(growth(&findings::stats, fill),
            3 * sizeof(column_statistics) + 5 * sizeof(ngram) + 2 * two_texts_bytes + 100);
}

TEST(weight_of, failures_and_violations_weigh_an_allowance_for_their_texts) {
  const auto fill = [](parse_report& report) {
    report.per_type.resize(3);
    report.failures.resize(5);
  };
  EXPECT_EQ(growth(&findings::parse, fill),
            3 * 8 + 5 * (sizeof(parse_report::failed_message) + 64));
  EXPECT_EQ(growth(&findings::validity, [](validation& report) { report.violations.resize(3); }),
            3 * (sizeof(violation) + 96));
}

TEST(weight_of, a_classification_weighs_the_overall_verdict_and_that_of_each_flow) {
  const auto fill = [](classification& protocol) {
    protocol.overall.candidates.resize(3);
    protocol.flows.resize(2);
    protocol.flows[1].evidence.resize(2);
  };
  EXPECT_EQ(growth(&findings::protocol, fill), 3 * (sizeof(verdict::candidate) + allocation_bytes) +
                                                   2 * sizeof(verdict) + two_texts_bytes);
}

TEST(weight_of, a_grammar_weighs_its_evidence_ends_transitions_and_selector) {
  const auto fill = [](format& grammar) {
    grammar.evidence.resize(2);
    grammar.ends.last_byte.resize(3);
    grammar.ends.last_two.resize(4);
    grammar.ends.sizes.resize(5);
    grammar.transitions.resize(6);
    grammar.type_selector.types[std::vector<std::string>(2)] = 0;
  };
  EXPECT_EQ(growth(&findings::grammar, fill), two_texts_bytes + 7 * sizeof(known_value) +
                                                  5 * sizeof(known_size) + 6 * sizeof(transition) +
                                                  map_node_bytes + two_texts_bytes);
}

TEST(weight_of, a_grammar_weighs_each_of_its_message_types) {
  const auto fill = [](format& grammar) {
    grammar.types.resize(2);
    grammar.types[0].name = long_text();
    grammar.types[1].evidence.resize(2);
    grammar.types[1].ends.sizes.resize(3);
  };
  EXPECT_EQ(growth(&findings::grammar, fill),
            2 * (sizeof(message_type) + empty_text_bytes + allocation_bytes) + 100 +
                two_texts_bytes + 3 * sizeof(known_size));
}

TEST(weight_of, a_leaf_of_a_grammar_weighs_its_name_its_evidence_and_its_values) {
  const auto described = [](auto leaf) {
    leaf.name = long_text();
    leaf.evidence.resize(2);
    return leaf;
  };
  const auto description_bytes = empty_text_bytes + 100 + two_texts_bytes;
  const auto values_bytes = 3 * (sizeof(known_value) + empty_text_bytes);
  field number;
  number.values.resize(3);
  ber_tree tree;
  tree.tags.resize(3);
  EXPECT_EQ(weight_of_node(described(number)), description_bytes + values_bytes);
  EXPECT_EQ(weight_of_node(described(tree)), description_bytes + values_bytes);
  EXPECT_EQ(weight_of_node(described(text_lines{})), description_bytes);
  EXPECT_EQ(weight_of_node(described(name_chain{})), description_bytes);
}

TEST(weight_of, lists_and_choices_weigh_the_elements_in_them) {
  const auto two_fields_bytes = allocation_bytes + 2 * (sizeof(element) + empty_text_bytes);
  list items;
  items.evidence.resize(2);
  items.item.resize(2);
  EXPECT_EQ(weight_of_node(items), empty_text_bytes + two_texts_bytes + two_fields_bytes);
  choice alternatives;
  alternatives.otherwise.resize(2);
  alternatives.cases["a"].resize(2);
  alternatives.cases["b"].resize(2);
  EXPECT_EQ(weight_of_node(alternatives),
            empty_text_bytes + 3 * two_fields_bytes + 2 * (map_node_bytes + empty_text_bytes));
}

TEST(make_cached_value, carries_the_weight_of_its_result_and_its_arguments) {
  const auto result = std::make_shared<const discovery_result>();
  const auto value = make_cached_value(result, 7, time_point{duration{8}}, duration{9});
  EXPECT_EQ(value.result, result);
  EXPECT_EQ(value.bytes, weight_of(*result));
  EXPECT_EQ(value.model_version, 7U);
  EXPECT_EQ(value.begun, time_point{duration{8}});
  EXPECT_EQ(value.age, duration{9});
}

}  // namespace
}  // namespace troupe::cache
