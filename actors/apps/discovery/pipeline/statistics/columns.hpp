#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::statistics {

/// The number of byte offsets that have statistics of their own.
inline constexpr std::uint32_t described_columns = 64;

/// Describes the first `described_columns` byte columns of the sampled messages.
///
/// A column is `enumerated` if it has 2 to 16 values, but no more than the square root of the
/// number of messages. Then every value occurs often enough that no further one is expected. It
/// `counts_up` if at least four of five steps between consecutive messages of one flow and
/// direction add 1 to 16 (modulo 256).
[[nodiscard]] std::vector<column_statistics> describe_columns(const traffic_group& group,
                                                              std::span<const std::uint32_t> sample,
                                                              const std::stop_token& stop);

}  // namespace troupe::statistics
