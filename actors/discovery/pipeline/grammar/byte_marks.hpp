#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/discovery/pipeline/grammar/features.hpp"
#include "actors/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// What single messages show at a byte, as the mean over some scopes.
struct byte_marks {
  std::array<float, 2> text_run{};  // its length from here on, and up to here
  std::array<float, 2> zero_run{};
  std::array<float, 3> gives_rest{};  // a number of 1, 2 or 4 bytes gives the rest of the scope
  std::array<float, 3> gives_text{};  // such a number gives the size of the text behind it
  float counted_text_begins = 0;
  float counted_text_ended = 0;
  float in_name_chain = 0;
  std::array<float, 4> item{};  // the type, length or value of a list's item begins; inside a value
  float date = 0;
  by_byte_order epoch{};
  by_byte_order real{};
  float ip_address = 0;
  std::array<float, 2> increments{};  // a counter at this distance from the start, or from the end
  // The four bytes from here on also occur at other offsets, after other bytes, before other bytes.
  std::array<float, 3> recurs{};
};

/// Remembers in which surroundings runs of four bytes occur. A run that recurs between different
/// neighbours is a word of the protocol (Z. Harris, "From Phoneme to Morpheme", 1955).
class ngram_contexts {
 public:
  explicit ngram_contexts(std::span<const scope> messages);

  /// Returns `byte_marks::recurs` of a message at `offset`.
  [[nodiscard]] std::array<bool, 3> recurs(bytes_view message, std::size_t offset) const;

 private:
  struct entry {
    std::uint32_t ngram = 0;
    std::array<std::uint8_t, 3> first_context{};  // offset, byte before, byte behind
    std::array<bool, 3> varies{};
  };

  std::vector<entry> table_;  // by hash; the first n-gram keeps its slot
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
