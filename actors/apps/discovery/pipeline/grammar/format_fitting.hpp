#pragma once

#include <cstdint>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::grammar {

/// For each value, as its bytes on the wire, the number of messages that have it.
using value_counts = std::map<std::string, std::uint64_t>;

/// An enumeration has at most so many values.
inline constexpr std::size_t max_enumeration_values = 16;

/// Adds values to a list, which stays sorted with the most frequent first.
void add_values(std::vector<known_value>& values, const value_counts& added);

/// Adds values to a constant or an enumeration, and changes its kind if they are too many for it. The
/// evidence for that change ends with `occasion`.
void add_values(field& leaf, const value_counts& added, std::string_view occasion);

/// Fields are described from a sample. This parses all messages, so that the format fits them: it adds the
/// values and BER tags that the sample lacked, widens the ranges, and says in which messages each checksum
/// holds. Messages that do not parse, or whose checksum is wrong, add no values.
void fit_to_messages(format& inferred, const traffic_group& group, const std::stop_token& stop);

}  // namespace troupe::grammar
