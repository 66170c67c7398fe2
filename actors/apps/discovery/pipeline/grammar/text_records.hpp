#pragma once

#include <optional>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"
#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"

namespace troupe::grammar {

/// Messages that are one line of values between separators, such as `$GPZDA,201530,04,07*60`.
struct text_records {
  char separator = ',';
  std::optional<found_checksum> checksum = {};  // in the trailer
  std::string checksum_mark = {};  // the character before the checksum, if it is a mark
  std::string ending = {};

  [[nodiscard]] std::uint32_t trailer_size() const;
};

/// Recognises such lines. They have the same ending, and a checksum or more commas, semicolons or bars than
/// spaces.
[[nodiscard]] std::optional<text_records> find_text_records(std::span<const scope> messages,
                                                            const work_context& work);

/// Makes the first value of the lines their keyword, if it is a word that recurs.
[[nodiscard]] keyword_choice choose_first_value(const text_records& records,
                                                std::span<const scope> messages);

/// Describes the lines of one type, with a field for each value that all of them have.
[[nodiscard]] body describe_records(text_records records, std::span<const scope> messages);

}  // namespace troupe::grammar
