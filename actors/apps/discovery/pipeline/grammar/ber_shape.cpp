#include "actors/apps/discovery/pipeline/grammar/ber_shape.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/value_coverage.hpp"
#include "actors/apps/discovery/pipeline/parser/ber.hpp"

namespace troupe::grammar {

namespace {

// That a tree begins at one of the first 16 offsets and has three elements comes from the prototype
// study on the 29 labelled protocols (docs/design/format-inference.md). The other limits
// in this file are chosen by hand; no measurement is recorded.
constexpr std::uint32_t last_begin = 16;
constexpr std::uint32_t max_depth = 16;

/// Calls `visit(tag)` for every element, parents first. Returns false if the bytes are no tree.
template <class Each>
bool walk_elements(bytes_view bytes, std::size_t offset, std::size_t end, std::uint32_t depth,
                   const Each& visit) {
  if (depth > max_depth) return false;
  while (offset < end) {
    const auto head = parser::read_ber_head(bytes, offset, end);
    // Tag 0 is reserved (X.690 section 8.1.5). Accepting it would let zero bytes pass as elements.
    if (!head.problem.empty() || bytes[offset] == 0) return false;
    if (head.value_size > end - head.value_begin) return false;
    visit(bytes[offset]);
    const auto value_end = head.value_begin + static_cast<std::size_t>(head.value_size);
    if (head.constructed && !walk_elements(bytes, head.value_begin, value_end, depth + 1, visit)) {
      return false;
    }
    offset = value_end;
  }
  return true;
}

}  // namespace

std::uint32_t count_ber_elements(bytes_view bytes) {
  std::uint32_t elements = 0;
  const auto count = [&](std::uint8_t) { ++elements; };
  return walk_elements(bytes, 0, bytes.size(), 0, count) ? elements : 0;
}

ber_tree describe_ber_tree(std::span<const scope> scopes, const sample_list& samples,
                           std::uint32_t begin) {
  constexpr std::size_t max_scopes = 512;
  value_coverage coverage;
  for (const auto& scope : subsample_runs(scopes, max_scopes)) {
    const auto bytes = scope.bytes.subspan(begin);
    std::set<std::uint8_t> tags;
    const auto note = [&](std::uint8_t tag) { tags.insert(tag); };
    if (!walk_elements(bytes, 0, bytes.size(), 0, note)) continue;
    for (const auto tag : tags) {
      coverage.add(std::string(1, static_cast<char>(tag)), samples[scope.sample_index].flow,
                   scope.sample_index);
    }
  }
  ber_tree out;
  out.tags = coverage.by_frequency();
  out.unlisted = coverage.chance_of_new();
  out.evidence.emplace_back("parses as BER to the end of the message");
  return out;
}

bool is_ber_tag(bytes_view bytes, std::size_t offset) {
  std::size_t position = 0;
  while (position < offset) {
    const auto head = parser::read_ber_head(bytes, position, bytes.size());
    if (!head.problem.empty()) return false;
    position = head.constructed ? head.value_begin
                                : head.value_begin + static_cast<std::size_t>(head.value_size);
  }
  return position == offset && position < bytes.size();
}

std::optional<ber_shape> find_ber_tree(std::span<const scope> scopes) {
  const auto subset = subsample(scopes, 128);
  // The smallest of all scopes counts, not only of the checked ones: callers skip the bytes before
  // the tree in every scope.
  const auto end = std::min(min_size(scopes), last_begin);
  for (std::uint32_t begin = 0; begin < end; ++begin) {
    std::size_t fits = 0;
    std::size_t failed = 0;
    for (const auto& scope : subset) {
      constexpr std::uint8_t constructed = 0x20;
      const bool tree = (scope.bytes[begin] & constructed) != 0 &&
                        count_ber_elements(scope.bytes.subspan(begin)) >= 3;
      tree ? ++fits : ++failed;
      if (failed * 20 > subset.size()) break;
    }
    if (failed * 20 <= subset.size() && fits > 0) {
      return ber_shape{begin, static_cast<double>(fits) / static_cast<double>(subset.size())};
    }
  }
  return std::nullopt;
}

}  // namespace troupe::grammar
