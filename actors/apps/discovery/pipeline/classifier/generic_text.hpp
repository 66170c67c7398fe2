#pragma once

#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

namespace troupe::classifier {

/// The label of made-up text. It competes with the others, but is never an answer and never tested.
inline constexpr std::string_view generic_text_label = "(generic text)";

/// Makes up flows of JSON, JSON-RPC, XML and lines of commands, as home-made protocols have them. Without them,
/// the only protocol of the training data that uses JSON would own all JSON.
[[nodiscard]] std::vector<labelled_flow> make_up_generic_text(std::uint64_t seed);

}  // namespace troupe::classifier
