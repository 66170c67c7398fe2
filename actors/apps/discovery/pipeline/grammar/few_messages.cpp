#include "actors/apps/discovery/pipeline/grammar/few_messages.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar/field_description.hpp"
#include "actors/apps/discovery/pipeline/grammar/name_chains.hpp"

namespace troupe::grammar {

namespace {

// The confidences and limits in this file are chosen by hand; no measurement is recorded.
constexpr double guess_confidence = 0.1;

std::string opaque_evidence(std::span<const scope> scopes) {
  const auto distinct = distinct_contents(scopes, min_messages_to_compare);
  auto text = std::to_string(distinct);
  text.append(distinct == 1 ? " message" : " different messages");
  return text.append(", too few to tell fields apart");
}

field opaque_field(std::span<const scope> scopes) {
  field out;
  out.kind = field_kind::opaque;
  out.confidence = guess_confidence;
  out.evidence.push_back(opaque_evidence(scopes));
  return out;
}

void add_before(body& out, std::span<const scope> scopes, std::uint32_t size) {
  if (size == 0) return;
  auto before = opaque_field(scopes);
  before.size.bytes = size;
  out.push_back({std::move(before)});
}

void add_rest(body& out, std::span<const scope> scopes) {
  auto rest = opaque_field(scopes);
  rest.size.kind = size_rule::method::rest;
  out.push_back({std::move(rest)});
}

/// `find_ber_tree` asks for three elements. That is enough if many messages agree, but in a single
/// message three may fit by chance.
bool is_rich_tree(std::span<const scope> scopes, std::uint32_t begin) {
  constexpr std::uint32_t min_elements = 6;
  return std::all_of(scopes.begin(), scopes.end(), [&](const scope& scope) {
    return count_ber_elements(scope.bytes.subspan(begin)) >= min_elements;
  });
}

}  // namespace

bool too_few_to_compare(std::span<const scope> scopes) {
  return distinct_contents(scopes, min_messages_to_compare) < min_messages_to_compare;
}

body describe_few(std::span<const scope> scopes, const sample_list& samples) {
  constexpr std::uint32_t last_chain = 64;
  constexpr std::uint32_t max_constant_bytes = 2048;  // bytes of a constant
  body out;
  if (const auto tree = find_ber_tree(scopes); tree && is_rich_tree(scopes, tree->begin)) {
    auto found = describe_ber_tree(scopes, samples, tree->begin);
    found.confidence = 0.5;
    add_before(out, scopes, tree->begin);
    out.push_back({std::move(found)});
  } else if (const auto chain = find_chain(scopes, last_chain)) {
    add_before(out, scopes, *chain);
    name_chain found;
    found.confidence = 0.5;
    found.evidence.emplace_back("labels with their lengths, ended by zero or a pointer");
    out.push_back({std::move(found)});
    add_rest(out, scopes);
  } else if (const auto size = max_size(scopes); scopes.size() > 1 && size > 0 &&
                                                 size <= max_constant_bytes &&
                                                 distinct_contents(scopes, 2) == 1) {
    out.push_back({describe_field(scopes, samples, 0, size, byte_order::big)});
  } else {
    add_rest(out, scopes);
  }
  return out;
}

}  // namespace troupe::grammar
