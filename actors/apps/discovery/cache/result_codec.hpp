#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include <troupe/discovery/request.hpp>

namespace troupe::cache {

/// Header of a stored result. `decode` compares it with what the reader expects.
struct stored_header {
  content_hash key;
  std::uint64_t model_version = 0;
  // How long the store holds the result, counted from its computation. The age of the result is
  // this minus the time to live that the store still reports.
  duration held_for{0};
};

/// Why stored bytes are not a usable result. Each case is a cache miss, and is counted.
enum class decode_error : std::uint8_t {
  foreign_format,  // not written by Troupe, or in a format that this release does not read
  damaged,         // truncated, or the checksum does not match
  another_key,     // a result for another request
  another_model    // a result of another model version
};

struct stored_result {
  discovery_result_ptr result;
  stored_header header;
};

/// Serializes a whole result for a store that may lose or damage it. All values are kept exactly,
/// so that an answer from the store equals the computed one. This is not a format for exchange
/// (that is messages/discovery.proto, which leaves out what people do not read): `stored_format`
/// changes with every change of the serialized types, and entries before `oldest_stored_format` are
/// misses.
///
///   "TRPE" | u32 format | u64 XXH3-64 of what follows | key | model version | held for | result
///
/// Integers are little endian and of fixed size. The checksum protects against accidents only:
/// anyone who can write to the store can forge answers.
[[nodiscard]] std::string encode(const discovery_result& result, const stored_header& header);

/// Reads what `encode` wrote. Any input is safe: the function never reads beyond `bytes`, and the
/// memory that it allocates is bounded by their size.
[[nodiscard]] std::variant<stored_result, decode_error> decode(std::string_view bytes,
                                                               const content_hash& key,
                                                               std::uint64_t model_version);

/// Like `decode`, but accepts any key and model version.
[[nodiscard]] std::variant<stored_result, decode_error> decode_any(std::string_view bytes);

inline constexpr std::uint32_t stored_format = 6;
/// Format 5 lacks only the last two members of a checksum, so it is still read.
inline constexpr std::uint32_t oldest_stored_format = 5;

}  // namespace troupe::cache
