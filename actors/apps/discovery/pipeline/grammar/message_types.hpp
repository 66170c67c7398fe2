#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// The types of a group's messages, as the keyword values alone tell them. Types are numbered in
/// the order of their first messages. The selector's fallback is the most frequent type.
struct typed_messages {
  selector pick;
  std::vector<message_type> types;             // names, counts and sizes; no elements yet
  std::vector<std::uint32_t> type_by_message;  // by message
};

/// Restricts the last keyword to the messages in which it tells types apart. The map leads from the
/// values of the keywords before it to those of its values that form types. In all other messages
/// the last keyword is ignored.
using last_keyword_filter = std::map<std::vector<std::string>, std::set<std::string>>;

/// Assigns a type to each message. Without a filter all keywords count in all messages.
[[nodiscard]] typed_messages assign_types(const traffic_group& group, std::vector<keyword> keywords,
                                          const std::optional<last_keyword_filter>& filter = {});

/// Returns the filter of a selector, or `nullopt` if all its keywords count in all messages.
[[nodiscard]] std::optional<last_keyword_filter> last_keyword_filter_of(const selector& pick);

/// Counts which type follows which in the flows.
[[nodiscard]] std::vector<transition> count_transitions(
    const traffic_group& group, const std::vector<std::uint32_t>& type_by_message);

}  // namespace troupe::grammar
