#pragma once

#include <troupe/retraining.hpp>

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"

namespace troupe::detail {

inline constexpr std::size_t max_example_flows = 8;

/// The example of an unknown protocol: what the classifier reads of 1 to `max_example_flows` flows.
[[nodiscard]] std::string encode_openings(std::span<const classifier::labelled_flow> flows);
/// Returns no flow if the bytes are damaged or of another version.
[[nodiscard]] std::vector<classifier::labelled_flow> decode_openings(std::string_view bytes);

/// Turns corrected names into own names. The trained model stays as it is, and no flow that it names can get
/// another name. `configured` may be null.
[[nodiscard]] std::shared_ptr<const model_trainer> name_trainer(
    const std::shared_ptr<const classifier::classifier_model>& configured);

}  // namespace troupe::detail
