#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/body_builder.hpp"

namespace troupe::grammar {

/// The line in the evidence of a field that a hint has named.
inline constexpr std::string_view hint_evidence = "from a hint";

[[nodiscard]] field constant_field(std::string name, std::string bytes, std::uint64_t seen);

/// Appends fields of fixed sizes to a body, and makes an element that took the rest end before them.
void append_trailer(body& elements, std::vector<field> trailer);

/// Returns the hints with offsets that apply to the messages of one type, as fields.
[[nodiscard]] std::vector<pinned_field> pins_of_hints(std::span<const field_hint> hints,
                                                      const std::string& type_name,
                                                      std::span<const scope> messages,
                                                      const sample_list& samples);

/// Builds the body of the binary messages of one type, with their checksum and the end mark of the frame.
[[nodiscard]] body build_framed(body_builder& builder, const message_frame& frame,
                                const std::optional<found_checksum>& checksum,
                                const sample_list& samples, scope_list messages,
                                std::vector<pinned_field> pins);

/// Names each element that has no name yet by its kind and index: `length_2`. Within a case of a choice,
/// the key follows: `number_0_if_2a`. Then the hints for such names are applied.
void name_elements(message_type& type, std::span<const field_hint> hints);

}  // namespace troupe::grammar
