#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::statistics {

using byte_counts = std::array<std::uint64_t, 256>;

/// Returns the entropy in bits per byte, 0..8.
[[nodiscard]] double entropy_of(const byte_counts& counts);

/// Returns the entropy in bits per byte with the Miller-Madow correction for small samples, which
/// adds (distinct - 1) / (2 n ln 2).
[[nodiscard]] double corrected_entropy_of(const byte_counts& counts);

/// Returns how far the counts are from a uniform distribution, in standard deviations of the
/// chi-square statistic (255 degrees of freedom: mean 255, variance 510 (n - 1) / n). The result is
/// between -4 and 4 for uniform bytes, larger if values repeat, and smaller if values avoid
/// repetition, as in counters.
[[nodiscard]] double distance_from_uniform(const byte_counts& counts);

/// Returns the number of pairs of equal bytes.
[[nodiscard]] double equal_pairs(const byte_counts& counts);

struct content_verdict {
  content_kind kind = content_kind::unknown;
  std::vector<std::string> evidence;
};

/// Classifies the payloads of the sampled messages as a whole:
///
///   text        most messages are printable
///   encrypted   the bytes, all of them or those after a header, look uniformly random
///   compressed  gzip or zlib headers (RFC 1952, RFC 1950), or an entropy near 8 bits that is not
///               uniform
///   plain       none of these
///   unknown     there are too few bytes to tell
[[nodiscard]] content_verdict classify_content(const traffic_group& group,
                                               std::span<const std::uint32_t> sample,
                                               const std::stop_token& stop);

}  // namespace troupe::statistics
