#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// The arguments of `troupe train classifier FOLDER...`.
struct train_classifier_request {
  std::vector<std::string> folders;        // each contains pcap/, captures.tsv and flows.tsv
  std::string model = "classifier.model";  // file to write; empty: only print figures
  std::string name = "classifier 2";       // name and version, as verdicts show them
  std::uint64_t seed = 1;
  bool evaluate = false;
  bool compare_members = false;
  std::string kind = "ensemble";
};

[[nodiscard]] exit_code train_classifier_command(const train_classifier_request& request,
                                                 console& io);

}  // namespace troupe::cli
