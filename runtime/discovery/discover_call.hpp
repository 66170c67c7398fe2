#pragma once

#include <troupe/discovery.hpp>
#include <troupe/http.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace troupe::detail {

/// The functions and settings of the discovery module that its HTTP handlers use.
struct discovery_backend {
  std::function<std::shared_ptr<const options>()> settings;
  std::function<void(discovery_request, std::function<void(discovery_outcome)>)> discover;
  std::function<void()> count_rejection;
  std::function<void(std::optional<std::uint64_t> model_version)> invalidate;
  std::function<result<std::string>(std::uint64_t from)> cache_page;
};

/// Handles POST /v1/discover. It reads the capture on the calling thread, and returns without waiting
/// for the results. The deadline counts from the time when the request was received completely.
void handle_discover(std::shared_ptr<const discovery_backend> node, http_request request,
                     http_responder respond);

}  // namespace troupe::detail
