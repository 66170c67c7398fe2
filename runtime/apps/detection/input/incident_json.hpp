#pragma once

#include "actors/apps/detection/story.hpp"

namespace troupe::detection {

/// Returns one line of JSON without a line break. `input` names the file, interface or topic.
[[nodiscard]] std::string to_json_line(const incident& alert, std::string_view input);
/// The same as an alert of Suricata's EVE log, for the first example flow.
[[nodiscard]] std::string to_eve_line(const incident& alert, std::string_view input);

struct line_form {
  bool is_eve = false;
  bool explains = false;  // The incident and each reason of a model get the member `explanation`.
};
/// Either of the two.
[[nodiscard]] std::string incident_line(const incident& alert, std::string_view input,
                                        line_form form);

/// The same for the ranking of `troupe hunt`.
[[nodiscard]] std::string hunt_line(const hunt_result& found, std::string_view input);

/// Returns version 1 of the Community ID, with the seed 0.
[[nodiscard]] std::string community_id(flow_key flow);
/// Returns "2024-05-01 12:00:00" in UTC.
[[nodiscard]] std::string utc_text(traffic_time time);
/// Returns "TCP", "UDP", "ICMP", "IPv6-ICMP" or the number.
[[nodiscard]] std::string transport_name(std::uint8_t number);

}  // namespace troupe::detection
