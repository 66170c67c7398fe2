#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::statistics {

/// Returns up to 16 byte strings of 4 to 32 bytes that occur often, the most frequent ones first.
/// They are chains of 4-grams that occur about equally often. Runs of one repeated byte are left
/// out, because they carry no information. Reads a limited number of bytes.
[[nodiscard]] std::vector<ngram> frequent_strings(const traffic_group& group,
                                                  std::span<const std::uint32_t> sample,
                                                  const work_context& work);

/// Returns up to 16 different runs of at least four printable bytes, in order of appearance, each
/// truncated to 64 bytes.
[[nodiscard]] std::vector<std::string> text_runs(const traffic_group& group,
                                                 std::span<const std::uint32_t> sample,
                                                 const std::stop_token& stop);

}  // namespace troupe::statistics
