#pragma once

#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"

namespace troupe::classifier {

/// Describes for people which bytes support a label, for example "message 1 begins 16 03 01 (seen
/// in 9 of 9 TLS captures)". Returns at most the three strongest features, none of which overlap.
[[nodiscard]] std::vector<std::string> evidence_for(const ensemble_model& ensemble,
                                                    const feature_set& features, std::size_t label);

/// Returns "message 1 begins 16 03 01".
[[nodiscard]] std::string describe(const visible_feature& feature);

/// Returns " (seen in 9 of 9 TLS captures)".
[[nodiscard]] std::string seen_in(const ensemble_model& ensemble, std::size_t label,
                                  std::uint32_t captures);

}  // namespace troupe::classifier
