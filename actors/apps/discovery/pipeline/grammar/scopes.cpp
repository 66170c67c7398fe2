#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bitset>
#include <memory_resource>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>

namespace troupe::grammar {

void link_requests(sample_list& samples) {
  // The last sample of each flow, by direction.
  std::unordered_map<std::uint32_t, std::array<std::uint32_t, 2>> last_by_flow;
  for (std::uint32_t i = 0; i < samples.size(); ++i) {
    const auto [entry, inserted] = last_by_flow.try_emplace(samples[i].flow);
    if (inserted) entry->second.fill(sample::no_request);
    const bool answers = samples[i].dir == direction::server_to_client;
    samples[i].request = entry->second[answers ? 0 : 1];
    entry->second[answers ? 1 : 0] = i;
  }
}

scope_list message_scopes(const sample_list& samples) {
  scope_list all;
  for (std::uint32_t i = 0; i < samples.size(); ++i) all.push_back(message_scope(samples, i));
  return all;
}

scope_list without_duplicates(std::span<const scope> scopes) {
  std::pmr::monotonic_buffer_resource memory;
  std::pmr::unordered_set<std::string_view> known(scopes.size(), &memory);
  scope_list out;
  out.reserve(scopes.size());
  for (const auto& scope : scopes)
    if (known.insert(as_text(scope.bytes)).second) out.push_back(scope);
  return out;
}

bool are_aligned(std::span<const scope> scopes) {
  return std::ranges::all_of(
      scopes, [&](const scope& scope) { return scope.begin == scopes.front().begin; });
}

std::string ratio_text(std::size_t part, std::size_t all) {
  return concat({std::to_string(part), " of ", std::to_string(all)});
}

std::uint32_t min_size(std::span<const scope> scopes) {
  std::uint32_t size = scopes.empty() ? 0 : scopes.front().size();
  for (const auto& scope : scopes) size = std::min(size, scope.size());
  return size;
}

std::uint32_t max_size(std::span<const scope> scopes) {
  std::uint32_t size = 0;
  for (const auto& scope : scopes) size = std::max(size, scope.size());
  return size;
}

std::uint32_t distinct_sizes(std::span<const scope> scopes) {
  std::bitset<2048> usual_sizes;  // these need no allocation
  std::set<std::uint32_t> large_sizes;
  for (const auto& scope : scopes) {
    if (scope.size() < usual_sizes.size()) {
      usual_sizes.set(scope.size());
    } else {
      large_sizes.insert(scope.size());
    }
  }
  return static_cast<std::uint32_t>(usual_sizes.count() + large_sizes.size());
}

std::uint32_t distinct_contents(std::span<const scope> scopes, std::uint32_t limit) {
  std::pmr::monotonic_buffer_resource memory;
  std::pmr::unordered_set<std::string_view> contents(std::min<std::size_t>(scopes.size(), limit),
                                                     &memory);
  for (const auto& scope : scopes) {
    contents.insert(as_text(scope.bytes));
    if (contents.size() >= limit) break;
  }
  return static_cast<std::uint32_t>(contents.size());
}

scope_list subsample(std::span<const scope> scopes, std::size_t max_count) {
  if (scopes.size() <= max_count) return {scopes.begin(), scopes.end()};
  scope_list out;
  out.reserve(max_count);
  for (std::size_t i = 0; i < max_count; ++i) out.push_back(scopes[i * scopes.size() / max_count]);
  return out;
}

scope_list subsample_runs(std::span<const scope> scopes, std::size_t max_count) {
  if (scopes.size() <= max_count) return {scopes.begin(), scopes.end()};
  // Chosen by hand; no measurement is recorded. At most one step in eight leads from run to run.
  constexpr std::size_t max_runs = 16;
  constexpr std::size_t min_run_size = 8;
  const auto runs = std::clamp<std::size_t>(max_count / min_run_size, 1, max_runs);
  scope_list out;
  out.reserve(max_count);
  for (std::size_t run = 0; run < runs; ++run) {
    const auto size = max_count * (run + 1) / runs - max_count * run / runs;
    const auto begin = runs == 1 ? 0 : run * (scopes.size() - size) / (runs - 1);
    const auto neighbours = scopes.subspan(begin, size);
    out.insert(out.end(), neighbours.begin(), neighbours.end());
  }
  return out;
}

}  // namespace troupe::grammar
