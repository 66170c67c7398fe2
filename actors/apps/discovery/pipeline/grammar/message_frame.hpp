#pragma once

#include <optional>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/byte_marks.hpp"
#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"
#include "actors/apps/discovery/pipeline/grammar/columns.hpp"
#include "actors/apps/discovery/pipeline/grammar/length_fields.hpp"

namespace troupe::grammar {

/// The habits of a whole protocol. The networks get them at every position.
struct protocol_features {
  float log_messages = 0;
  float log_mean_size = 0;
  float zero_bytes = 0;
  float has_directions = 0;
  float has_length = 0;
  float has_end_mark = 0;
  std::array<float, 2> has_checksum{};  // in the header, in the trailer

  // Signs of the byte order.
  by_byte_order of_checksum{};
  by_byte_order of_length{};
  by_byte_order of_carries{};
  by_byte_order of_last_bytes{};           // only the lower half of a body's last two bytes changes
  std::array<float, 4> small_words{};      // by offset modulo 4: a byte after three zeros
  std::array<float, 2> small_halfwords{};  // by offset modulo 2: a byte after one zero
};

/// What binary messages of all types have in common. It is found before their types are known.
struct message_frame {
  /// A known checksum or end mark is taken without a search if the messages have it.
  message_frame(const sample_list& samples, const work_context& work,
                const std::optional<found_checksum>& known_checksum = {},
                std::string_view known_end_mark = {});

  /// Whether the byte at `offset` belongs to the length or the checksum of all messages.
  [[nodiscard]] bool explains(std::uint32_t offset) const;

  scope_list messages;
  scope_list bodies;  // the messages without checksum and end mark
  std::optional<found_checksum> checksum;
  std::uint32_t end_mark_bytes = 0;
  std::optional<length_field> length;  // holds in both directions
  std::vector<length_field> lengths;   // all that hold in at least one direction, the best first
  std::vector<column> columns;         // of the first bytes of the bodies
  ngram_contexts ngrams;
  protocol_features features;
};

}  // namespace troupe::grammar
