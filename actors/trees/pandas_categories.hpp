#pragma once

#include <string_view>

#include "actors/trees/tree.hpp"

namespace troupe::trees {

/// Reads the lists of categories that LightGBM's Python package writes into `trailer`, the text behind
/// the trees. They do not name their features, so these are inferred from `feature_infos`. If that
/// has more than one answer, the model gets `has_unlisted_categories` instead.
void read_pandas_categories(std::string_view trailer,
                            std::span<const std::string_view> feature_infos, model_content& model);

}  // namespace troupe::trees
