#pragma once

#include <optional>

#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Adds a second keyword to text messages, the word behind the first keyword, if it is a status
/// code in some types: a number with the same count of digits in all messages of the type, and with
/// values that repeat. It tells apart answers that begin with the same word. Returns the types in
/// which it counts, or `nullopt` if there is no status code.
[[nodiscard]] std::optional<last_keyword_filter> add_codes(const sample_list& samples,
                                                           keyword_choice& choice);

}  // namespace troupe::grammar
