#pragma once

#include <array>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/message_frame.hpp"

namespace troupe::grammar {

/// What a run of columns is a part of.
enum class part_role : std::uint8_t { header, message, item_type, item_value, record };

/// The input of a field network for one column.
struct column_evidence {
  column own;
  column in_all_types;  // at the same offset of all messages; zero behind a part of varying size
  byte_marks marks;
  protocol_features protocol;
  std::array<float, 5> role{};
  // Distances from the start of the message, from the start of the part and to its end. Each has its
  // nearness on two scales, and whether it is a multiple of 2, 4 and 8.
  std::array<std::array<float, 5>, 3> distances{};
  float part_ends_scope = 0;
  // What the scopes have behind the part: its mean size, the number of sizes, and the fractions of
  // zeros, small numbers, text and other bytes.
  std::array<float, 7> behind{};
  float in_length = 0;
  float in_checksum = 0;
  float is_keyword = 0;
};

/// The probabilities of what a byte, or a field, is a part of.
struct meaning_prediction {
  float little_endian = 0;
  float text = 0;
  float real = 0;
  float timestamp = 0;
  float sequence = 0;
  float id = 0;
  float flags = 0;
  float enumeration = 0;
};

/// The widths, in bytes, that a field network predicts.
inline constexpr std::array<std::uint32_t, 6> usual_widths{1, 2, 4, 6, 8, 16};

/// The output of a field network for one column, as probabilities.
struct column_prediction {
  float boundary = 0;                              // a field begins here
  std::array<float, usual_widths.size()> width{};  // a field of this width begins here
  float in_header = 0;    // for the role `header`: all types have the same fields up to here
  float reaches_end = 0;  // the field of this byte is the last one of its scope
  meaning_prediction meaning;
};

/// Describes the first `size` columns of the scopes. `in_length`, `in_checksum` and `is_keyword` are
/// left to the caller.
[[nodiscard]] std::vector<column_evidence> gather_evidence(std::span<const scope> scopes,
                                                           const sample_list& samples,
                                                           const message_frame& frame,
                                                           part_role role, std::uint32_t size);

}  // namespace troupe::grammar
