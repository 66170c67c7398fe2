#include "tests/actors/apps/discovery/pipeline/parser/wild_formats.hpp"

#include <troupe/support/text.hpp>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/random_parts.hpp"

namespace troupe::parser {

namespace {

using namespace build;  // NOLINT(google-build-using-namespace): the words of these tests

/// A random tree of elements with arbitrary numbers and references.
body wild_body(number_source& random, int depth);

size_rule wild_rule(number_source& random) {
  size_rule rule;
  rule.kind = static_cast<size_rule::method>(below(random, 6));
  rule.bytes = below(random, 5);
  rule.length_field = below(random, 4);
  rule.unit = static_cast<std::uint32_t>(below(random, 8) == 0 ? random() : below(random, 3));
  rule.bias = static_cast<std::int64_t>(below(random, 8) == 0 ? random() : below(random, 3));
  if (below(random, 4) != 0) rule.delimiter = below(random, 2) == 0 ? "\n" : "ab";
  return rule;
}

element wild_element(number_source& random, int depth) {
  const auto name = concat({"w", std::to_string(below(random, 4))});
  switch (below(random, depth < 4 ? 10 : 8)) {
    case 0: return {ber_tree{.name = name, .confidence = 0, .evidence = {}}};
    case 1: return {name_chain{name, 0, {}}};
    case 2: {
      text_lines lines;
      lines.first_line = static_cast<text_lines::style>(below(random, 5));
      lines.other_lines = static_cast<text_lines::style>(below(random, 5));
      return {lines};
    }
    case 8: {
      auto items = repeated(name, wild_body(random, depth + 1), wild_rule(random));
      if (below(random, 2) == 0) items.count_field = below(random, 4);
      if (below(random, 4) == 0) items.end_mark = static_cast<std::uint8_t>(below(random, 3));
      return {items};
    }
    case 9: {
      const auto key_index = below(random, 3);
      return {choice_on(name, key_index, {{std::string(1, '\1'), wild_body(random, depth + 1)}},
                        wild_body(random, depth + 1), wild_rule(random))};
    }
    default: return {leaf(name, wild_rule(random), static_cast<field_kind>(below(random, 17)))};
  }
}

body wild_body(number_source& random, int depth) {
  body elements;
  for (auto left = below(random, 5); left > 0; --left)
    elements.push_back(wild_element(random, depth));
  return elements;
}

}  // namespace

format make_wild_format(std::uint64_t seed) {
  return make_wild_format([random = std::mt19937_64(seed)]() mutable { return random(); });
}

format make_wild_format(number_source random) {
  format result;
  for (auto left = below(random, 4); left > 0; --left) {
    message_type type;
    type.elements = wild_body(random, 0);
    result.types.push_back(std::move(type));
  }
  for (auto left = below(random, 3); left > 0; --left)
    result.type_selector.keywords.push_back(random_keyword(random));
  for (auto left = below(random, 3); left > 0; --left)
    result.type_selector.types[std::vector<std::string>(below(random, 3), "a")] = below(random, 3);
  return result;
}

}  // namespace troupe::parser
