#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <troupe/discovery/capture.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/classifier/labelled_folder.hpp"
#include "tests/support/paths.hpp"

namespace troupe::classifier {

/// The folder of the labelled captures. It is next to the repository, not part of it.
inline std::string labelled_captures() { return source_path("../shared/data/classification"); }

inline bool has_labelled_captures() {
  return std::filesystem::exists(labelled_captures() + "/flows.tsv");
}

inline result<labelled_folder> read_labelled_captures() {
  const auto read_groups = [](const std::string& path) -> result<std::vector<traffic_group_ptr>> {
    auto loaded = read_capture(path, {.opens_layers = false});
    if (!loaded) return loaded.error();
    return std::move(loaded->groups);
  };
  auto first = read_labelled_folder(labelled_captures(), read_groups);
  auto second = read_labelled_folder(labelled_captures() + "2", read_groups);
  if (!first || !second) return first ? second : first;
  std::ranges::move(second->flows, std::back_inserter(first->flows));
  std::ranges::move(second->problems, std::back_inserter(first->problems));
  first->declared_flows += second->declared_flows;
  return first;
}

}  // namespace troupe::classifier
