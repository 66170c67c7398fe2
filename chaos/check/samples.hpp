#pragma once

#include <troupe/result.hpp>

#include <string>
#include <vector>

namespace troupe::chaos {

/// The body of a request that the service should accept.
struct request_sample {
  std::string origin;  // "samples.jsonl:3"
  std::string body;
};

inline constexpr std::size_t max_samples = 10'000;
inline constexpr std::size_t max_sample_file_bytes = std::size_t{64} << 20U;

/// Reads JSON Lines, and skips empty lines. `file` is for the messages.
[[nodiscard]] result<std::vector<request_sample>> read_samples(std::string_view text,
                                                               const std::string& file);
[[nodiscard]] result<std::vector<request_sample>> load_samples(const std::string& file);

}  // namespace troupe::chaos
