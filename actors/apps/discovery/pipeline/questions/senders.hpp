#pragma once

#include <set>

#include "actors/apps/discovery/pipeline/questions/value_series.hpp"

namespace troupe::questions {

/// Sets of messages that may each come from one device, by their description. The empty one has all.
using sender_map = std::map<std::string, std::set<std::uint32_t>>;

/// Divides the messages of a type by their flow, by each of their first fields, and by their first values with a path.
/// Those of all types are also divided by their size.
[[nodiscard]] sender_map senders_of(const traffic_group& group, const parsed_traffic& traffic,
                                    const parsed_traffic::type_series& type);

}  // namespace troupe::questions
