#include "actors/apps/detection/network/home_network.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>

#include <algorithm>

#include "actors/apps/detection/base/feature_math.hpp"
#include "actors/apps/detection/base/private_networks.hpp"

namespace troupe::detection {
namespace {

error add_home_range(std::string_view text, std::vector<network>& out) {
  const std::optional<network> range = network::parse(text);
  if (text == "private") {
    out.insert(out.end(), private_networks().begin(), private_networks().end());
  } else if (!range) {
    return {errc::bad_input,
            fmt::format("detection.home: '{:.60}' is no network; write one such as 192.0.2.0/24 "
                        "or 2001:db8::/32, or the word private",
                        clean_text(text))};
  } else if (range->prefix_bits == 0 || (range->base.is_v4() && range->prefix_bits == 96)) {
    return {errc::bad_input,
            fmt::format("detection.home: '{}' leaves no host outside; name only your own networks",
                        text)};
  } else {
    out.push_back(*range);
  }
  return {};
}

}  // namespace

result<std::vector<network>> home_network::parse(std::span<const std::string> entries) {
  constexpr std::string_view separators = ", \t";
  std::vector<network> out;
  for (const std::string_view entry : entries) {
    for (std::size_t begin = entry.find_first_not_of(separators); begin < entry.size();) {
      const std::size_t end = entry.find_first_of(separators, begin);
      if (error problem = add_home_range(entry.substr(begin, end - begin), out)) return problem;
      begin = entry.find_first_not_of(separators, end);
    }
  }
  if (out.size() <= max_ranges) return out;
  return error{errc::bad_input,
               fmt::format("detection.home: {} networks are more than {}; join those that adjoin",
                           out.size(), max_ranges)};
}

home_network::home_network(std::vector<network> ranges) : ranges_(std::move(ranges)) {
  if (ranges_.empty()) ranges_ = private_networks();
}

bool home_network::contains(const address& host) const {
  return std::ranges::any_of(ranges_, [&](const network& range) { return range.contains(host); });
}

void home_network::measure(const flow_key& key, feature_row& row) const {
  const bool is_from_home = contains(key.source);
  // Multicast and broadcast stay where they are sent.
  const bool is_to_home = key.target.is_group() ? is_from_home : contains(key.target);
  row[feature::is_inbound] = one_if(!is_from_home && is_to_home);
  row[feature::is_outbound] = one_if(is_from_home && !is_to_home);
  row[feature::is_inner] = one_if(is_from_home && is_to_home);
}

}  // namespace troupe::detection
