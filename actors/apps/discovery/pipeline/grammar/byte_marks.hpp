#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/features.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// The sizes in bytes of the runs whose surroundings are remembered.
inline constexpr std::array<std::size_t, 3> ngram_widths{1, 2, 4};

/// Where a run of bytes occurs in all messages. Everything is 0 for a run that has only one offset.
struct recurrence {
  float at_several_offsets = 0;
  float at_even_and_odd_offsets = 0;
  float after_different_bytes = 0;
  float before_different_bytes = 0;
};

/// One entry for each of `ngram_widths`.
using recurrences = std::array<recurrence, ngram_widths.size()>;

/// What single messages show at a byte, as the mean over some scopes.
struct byte_marks {
  std::array<float, 2> text_run{};  // its length from here on, and up to here
  std::array<float, 2> zero_run{};
  std::array<float, 3> gives_rest{};  // a number of 1, 2 or 4 bytes gives the rest of the scope
  std::array<float, 3> gives_text{};  // such a number gives the size of the text behind it
  float counted_text_begins = 0;
  float counted_text_ended = 0;
  float date = 0;
  by_byte_order epoch{};
  by_byte_order real{};
  float ip_address = 0;
  std::array<float, 2> increments{};  // a counter at this distance from the start, or from the end
  recurrences recurs{};               // of the bytes from here on
};

/// Remembers in which surroundings short runs of bytes occur. A run that recurs between different
/// neighbours is a word of the protocol (Z. Harris, "From Phoneme to Morpheme", 1955).
class ngram_contexts {
 public:
  explicit ngram_contexts(std::span<const scope> messages);

  /// Describes the runs that begin at `offset` of a message.
  [[nodiscard]] recurrences recurs(bytes_view message, std::size_t offset) const;

 private:
  /// A context has the offset in its lowest byte, then the byte before the run and the byte behind it.
  struct entry {
    std::uint32_t ngram = 0;
    std::uint32_t first_context = 0;  // 0 means that the slot is free
    std::uint32_t varying_bits = 0;   // of the contexts
  };

  /// The width is a template parameter because these two run for every byte.
  template <std::size_t WidthIndex>
  void add(bytes_view message);
  template <std::size_t WidthIndex>
  [[nodiscard]] recurrence recurrence_of(bytes_view message, std::size_t offset) const;

  std::vector<entry> table_;  // by width and hash; the first n-gram keeps its slot
};

/// Whether the byte at `offset` is one more than in a recent message, and new except for the message
/// just before, which may be its request. With `from_end` the messages are aligned at their ends.
[[nodiscard]] bool increments(const sample_list& samples, std::uint32_t sample_index,
                              std::size_t offset, bool from_end);

/// Returns the marks of the first `size` bytes, which every scope must have.
[[nodiscard]] std::vector<byte_marks> mark_bytes(std::span<const scope> scopes,
                                                 const sample_list& samples,
                                                 const ngram_contexts& ngrams, std::uint32_t size);

}  // namespace troupe::grammar
