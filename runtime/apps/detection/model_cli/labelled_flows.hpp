#pragma once

#include "actors/apps/detection/base/engine.hpp"
#include "runtime/cli/console.hpp"

namespace troupe::detection {

/// One row of a table of labels, with a random sample of its flows.
struct labelled_flows {
  std::string path = {};
  std::string origin = {};
  std::optional<threat> kind = {};  // `nullopt` is benign
  std::optional<network> source = {};
  std::optional<network> target = {};
  std::vector<feature_row> sample = {};
};

inline constexpr std::size_t max_sampled_flows = 2'000;

/// Reads a table of labels, or labels.tsv in a folder, and measures its recordings. Throws
/// std::runtime_error.
[[nodiscard]] std::vector<labelled_flows> read_labelled_flows(std::filesystem::path labels,
                                                              std::uint64_t seed, cli::console& io);

}  // namespace troupe::detection
