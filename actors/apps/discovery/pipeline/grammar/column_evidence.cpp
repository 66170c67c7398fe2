#include "actors/apps/discovery/pipeline/grammar/column_evidence.hpp"

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"

namespace troupe::grammar {

namespace {

std::array<float, 5> distance_features(std::uint32_t distance) {
  return {nearness(distance, 2), nearness(distance, 16), indicator(distance % 2 == 0),
          indicator(distance % 4 == 0), indicator(distance % 8 == 0)};
}

std::array<float, 7> describe_behind(std::span<const scope> scopes, std::uint32_t size) {
  std::array<float, 7> out{};
  std::size_t count = 0;
  for (const auto& scope : scopes) {
    out[0] += fraction(scope.size() - size, scopes.size());
    for (auto offset = size; offset < std::min(scope.size(), size + 32); ++offset, ++count)
      out[2 + byte_class_of(scope.bytes[offset])] += 1;
  }
  for (auto& bytes : std::span(out).subspan(2)) bytes = fraction(bytes, count);
  out[0] = log_scale(out[0], 10);
  out[1] = log_scale(distinct_sizes(scopes) - 1, 5);
  return out;
}

}  // namespace

std::vector<column_evidence> gather_evidence(std::span<const scope> scopes,
                                             const sample_list& samples, const message_frame& frame,
                                             part_role role, std::uint32_t size) {
  const auto columns =
      role == part_role::header ? frame.columns : describe_columns(scopes, samples, size);
  const auto marks = mark_bytes(scopes, samples, frame.ngrams, size);
  const bool is_aligned = are_aligned(scopes);
  const auto ending = fraction(std::ranges::count(scopes, size, &scope::size), scopes.size());
  const auto behind = describe_behind(scopes, size);
  std::vector<column_evidence> evidence(size);
  for (std::uint32_t index = 0; index < size; ++index) {
    auto& out = evidence[index];
    const auto offset = scopes.front().begin + index;
    out.own = columns[index];
    if (is_aligned && offset < frame.columns.size()) out.in_all_types = frame.columns[offset];
    out.marks = marks[index];
    out.protocol = frame.features;
    out.role.at(static_cast<std::size_t>(role)) = 1;
    if (is_aligned) out.distances[0] = distance_features(offset);
    out.distances[1] = distance_features(index);
    out.distances[2] = distance_features(size - index);
    out.part_ends_scope = ending;
    out.behind = behind;
  }
  return evidence;
}

}  // namespace troupe::grammar
