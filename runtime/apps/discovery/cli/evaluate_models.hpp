#pragma once

#include <array>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/confusion.hpp"
#include "runtime/cli/command_line.hpp"

// Discovery's part of `troupe models evaluate`.

namespace troupe::cli {

[[nodiscard]] result<exit_code> evaluate_classifier(const model_evaluation& request, console& io);
[[nodiscard]] result<exit_code> evaluate_grammar(const model_evaluation& request, console& io);

struct evaluated_version {
  std::string title;
  classifier::confusion_matrix matrix = {};
};
using evaluated_pair = std::array<evaluated_version, 2>;  // the candidate, and the active version

/// At most `count` labels, in ascending order. Those with the most mistakes are kept.
[[nodiscard]] std::vector<std::string> labels_to_show(const evaluated_pair& versions,
                                                      std::size_t count);
/// Both matrices side by side, as SVG.
[[nodiscard]] std::string confusion_picture(const evaluated_pair& versions);

}  // namespace troupe::cli
