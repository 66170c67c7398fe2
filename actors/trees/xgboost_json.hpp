#pragma once

#include <string_view>

#include "actors/trees/tree.hpp"

namespace troupe::trees {

/// Reads what XGBoost's save_model writes. Throws std::invalid_argument. It leaves the shape
/// of the trees unchecked, so use `ensemble::read`.
[[nodiscard]] model_content read_xgboost_json(std::string_view text);
/// The same for a file in its binary form.
[[nodiscard]] model_content read_xgboost_ubjson(std::string_view bytes);

}  // namespace troupe::trees
