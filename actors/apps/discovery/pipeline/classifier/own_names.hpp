// Names that a user has taught. They stand beside the trained model, and so cannot change its other answers.
#pragma once

#include <optional>

#include <troupe/discovery/findings.hpp>
#include <troupe/result.hpp>

#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"
#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

namespace troupe::classifier {

/// The features of one taught flow that other examples have too, each weighted by how rare it is in the
/// training data of the model.
struct signature {
  std::string trained_label;  // what the model calls this flow; empty if it abstains
  std::vector<std::pair<feature_key, float>> features;
  transport l4 = transport::none;

  friend bool operator==(const signature&, const signature&) = default;
};

struct own_name {
  std::string name;
  std::vector<signature> signatures;

  friend bool operator==(const own_name&, const own_name&) = default;
};

/// The label of each example is what the model calls it, or empty. Returns an error if the examples have too
/// little in common that other protocols do not have, as is the case for encrypted traffic.
[[nodiscard]] result<own_name> learn_own_name(const std::string& name,
                                              std::span<const labelled_flow> examples,
                                              const ensemble_model& ensemble);

/// Returns a verdict if the flow has enough of a signature. Its confidence is not calibrated. A flow to which the
/// model gave `trained_label` is only compared with examples that got this label too.
[[nodiscard]] std::optional<verdict> match_own_names(std::span<const own_name> names,
                                                     const flow_opening& opening,
                                                     std::string_view trained_label);

[[nodiscard]] std::string encode_own_names(std::span<const own_name> names);
[[nodiscard]] result<std::vector<own_name>> decode_own_names(std::string_view file);
/// The text of an error begins with the path.
[[nodiscard]] result<std::vector<own_name>> load_own_names(const std::string& path);

}  // namespace troupe::classifier
