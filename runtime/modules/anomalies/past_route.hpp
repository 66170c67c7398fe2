#pragma once

#include <troupe/http.hpp>
#include <troupe/module.hpp>

#include <functional>
#include <string>

namespace troupe::anomalies {

/// The service through which the members of a cluster ask each other for their past.
inline constexpr const char* past_service = "anomalies/recent-past";

/// Returns what `past_keeper::text` does for the name of a service. It is called on any thread.
using past_reader = std::function<std::string(const std::string& service)>;

/// Adds `past_service` to the group "anomalies". It has no metrics, and a thread only while it answers.
void offer_past(group& anomalies, past_reader read);

/// GET /v1/past. No thread waits for the other members.
[[nodiscard]] http_route past_route(const module_context& node, past_reader read);

}  // namespace troupe::anomalies
