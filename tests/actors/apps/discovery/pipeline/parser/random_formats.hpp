#pragma once

#include <cstdint>
#include <random>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::parser {

/// A random format, and random messages that it parses without an error.
struct random_case {
  struct sample {
    std::vector<std::uint8_t> bytes;
    direction dir = direction::client_to_server;
  };

  format message_format;
  std::vector<sample> samples;
};

/// Many cases together contain every element, size rule and keyword source. The same seed gives the
/// same case.
[[nodiscard]] random_case make_random_case(std::uint64_t seed, std::size_t messages);

/// Changes, removes or adds a few bytes of the message at random.
[[nodiscard]] std::vector<std::uint8_t> mutated(std::vector<std::uint8_t> bytes,
                                                std::mt19937_64& random);

}  // namespace troupe::parser
