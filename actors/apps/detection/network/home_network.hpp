#pragma once

#include <troupe/result.hpp>
#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {

/// The addresses that the user defends. It gives each flow its direction.
class home_network {
 public:
  static constexpr std::size_t max_ranges = 256;

  /// Reads `detection.home`: addresses and networks, also several with commas in one entry. The word "private" stands for
  /// the default ranges.
  [[nodiscard]] static result<std::vector<network>> parse(std::span<const std::string> entries);

  /// Without ranges, the home is all that the Internet does not route.
  explicit home_network(std::vector<network> ranges);

  [[nodiscard]] bool contains(const address& host) const;
  void measure(const flow_key& key, feature_row& row) const;

 private:
  std::vector<network> ranges_;
};

}  // namespace troupe::detection
