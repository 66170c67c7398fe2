// These return a clause for a warning, or an empty text if there is no doubt.
#pragma once

#include "actors/apps/discovery/ingest/frames/trial.hpp"

namespace troupe::frames {

/// Returns what speaks against the frames of a rule, whoever chose it.
[[nodiscard]] std::string misfit(const trial& cut);

/// Returns how the frames may begin or end wrongly although their rule is evident.
[[nodiscard]] std::string doubt_about_ends(const trial& cut, const trial_input& input);

/// Returns the doubt about the part of the input that the search did not see.
[[nodiscard]] std::string doubt_behind_sample(const finding& found, std::uint64_t unseen_flaws,
                                              std::uint64_t unseen_bytes);

}  // namespace troupe::frames
