#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/apps/discovery/wire/discover_response.hpp"

namespace troupe::detail {

/// A response from the cache in JSON or Protobuf, without what each request has of its own: its ids,
/// its times, and the age of its results. Putting those in takes a hundredth of the time of encoding.
class encoded_response {
 public:
  /// Whether the response has no error, and each group a complete result from the cache, in time.
  [[nodiscard]] static bool is_reusable(const wire::discover_response& response);

  /// Requires `is_reusable(response)`.
  encoded_response(wire::discover_response response, bool is_binary);

  /// Whether a response to the same input has the results of the same computations.
  [[nodiscard]] bool fits(const wire::discover_response& other) const;
  /// Returns the body of a response that `fits`.
  [[nodiscard]] std::string body_for(const wire::discover_response& other) const;

  [[nodiscard]] const wire::discover_response& original() const noexcept { return original_; }
  /// The memory of the encoded parts.
  [[nodiscard]] std::uint64_t bytes() const;

 private:
  wire::discover_response original_;  // It keeps the findings alive, which `fits` knows by address.
  bool is_binary_;
  std::vector<std::string> parts_;
};

}  // namespace troupe::detail
