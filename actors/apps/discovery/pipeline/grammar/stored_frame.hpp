#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/field_cutter.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_records.hpp"
#include "actors/apps/discovery/pipeline/grammar/wire_encodings.hpp"

namespace troupe::grammar {

/// What the types of a stored format have in common. A type that is added later begins with this
/// knowledge, because its own messages are often too few to show it.
struct stored_frame {
  std::vector<pinned_field> header = {};  // without a checksum
  std::optional<found_checksum> checksum = {};
  std::string end_mark = {};
  /// If this is present, the messages are lines of text, and the members above are empty.
  std::optional<text_records> records = {};

  [[nodiscard]] bool is_binary() const { return !header.empty() || checksum || !end_mark.empty(); }
};

[[nodiscard]] stored_frame frame_of(const format& stored);

/// Returns the frame of the decoded messages, or `nullopt` if it is not that of such hexadecimal text.
[[nodiscard]] std::optional<stored_frame> decoded(stored_frame frame, const hex_text& text);

/// Returns the fields of the header that all messages have, with the values of these messages. A
/// stored length is only a length here if it gives the size of each message.
[[nodiscard]] std::vector<pinned_field> pins_of_header(const stored_frame& frame,
                                                       std::span<const scope> messages,
                                                       const sample_list& samples);

/// Returns the stored form of the lines if all messages have its ending.
[[nodiscard]] std::optional<text_records> fitting_records(const stored_frame& frame,
                                                          std::span<const scope> messages);

}  // namespace troupe::grammar
