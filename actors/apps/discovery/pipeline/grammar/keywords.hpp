#pragma once

#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"
#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"

namespace troupe::grammar {

/// The keywords: the parts of a message that tell its type, because they explain much of the rest.
struct keyword_choice {
  std::vector<keyword> keywords;  // the one that explains most first
  std::vector<std::string> evidence;
  std::optional<last_keyword_filter> filter = {};
};

/// Whether the values of the first bytes depend on their offsets. If they do not, the messages are noise, and
/// any types among them would be chance. Noise passes about once in a hundred times at most, because a
/// Bayes factor of B has a chance of at most 1/B (Ville's inequality).
[[nodiscard]] bool has_distinct_columns(std::span<const scope> messages);

/// Chooses up to three keywords of binary messages, each in addition to those before it, for as long
/// as the predictor rates a candidate better than none.
[[nodiscard]] keyword_choice choose_keywords(const sample_list& samples, const message_frame& frame,
                                             predictor& model, const work_context& work);

/// Chooses the keyword of text messages. It is the first byte if most messages begin with a mark
/// (no letter or digit) that varies between few values, and otherwise the first word that does. A
/// word that is new in every second message (a tag, a number, a date) or has more than 256 values
/// is no keyword.
[[nodiscard]] keyword_choice choose_word(const sample_list& samples);

}  // namespace troupe::grammar
