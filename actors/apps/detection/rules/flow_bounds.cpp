#include "actors/apps/detection/rules/flow_bounds.hpp"

#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <bit>
#include <cmath>

#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {
namespace {

constexpr subject_value max_subject_value = ~subject_value{0};

/// Returns what is in none of the ranges, in ascending order.
subject_values gaps_of(subject_values ranges) {
  std::ranges::sort(ranges);
  subject_values gaps;
  subject_value next = 0;
  for (const auto& [first, last] : ranges) {
    if (first > next) gaps.emplace_back(next, first - 1);
    if (last == max_subject_value) return gaps;
    next = std::max(next, last + 1);
  }
  gaps.emplace_back(next, max_subject_value);
  return gaps;
}

flow_bounds bounds_of(std::string_view subject, subject_values values) {
  if (values.empty()) return {.is_impossible = true, .conflict = std::string(subject)};
  return {.subjects = {{std::string(subject), std::move(values)}}};
}

void restrict_outcomes(outcome_bounds& outcomes, const flow_bounds& always) {
  for (flow_bounds* bounds : {&outcomes.if_yes, &outcomes.if_no})
    *bounds = flow_bounds::all_of(std::array{*bounds, always});
}

/// The numbers that a subject can be. None is below 0.
struct number_scale {
  float max = std::numeric_limits<float>::max();
  bool is_whole = false;

  // The bits of floats from 0 on have their order.
  [[nodiscard]] subject_value value_of(float number) const {
    return is_whole ? static_cast<std::uint32_t>(number)
                    : std::bit_cast<std::uint32_t>(std::abs(number));
  }
};

number_scale scale_of(std::string_view subject) {
  const auto id = find_feature(subject);
  if (!id) return {UINT16_MAX, true};
  const std::string_view meaning = all_features.at(static_cast<std::size_t>(*id)).meaning;
  if (meaning.starts_with("1 ")) return {1, true};
  if (meaning.starts_with("Bits a ")) return {8};
  // A log counts payload by sequence numbers, so it may have more of it than bytes.
  const bool is_fraction =
      meaning.find("raction of") != meaning.npos && id != feature::payload_ratio;
  return is_fraction || id == feature::protocol_confidence ? number_scale{1} : number_scale{};
}

subject_values transports_of(std::string_view subject) {
  if (subject == "is_tcp") return {{ip_tcp, ip_tcp}};
  if (subject == "is_udp") return {{ip_udp, ip_udp}};
  return {{ip_icmp, ip_icmp}, {ip_icmp6, ip_icmp6}};
}

// A flag such as is_udp is a test of the transport.
flow_bounds as_transport(const flow_bounds& flag, std::string_view subject) {
  if (flag.is_impossible) return flag;
  const subject_values& values = flag.subjects.begin()->second;
  if (values.front().first != values.back().second) return {};
  const subject_values transports = transports_of(subject);
  return bounds_of("transport", values.front().first == 1 ? transports : gaps_of(transports));
}

}  // namespace

subject_value subject_value_of(const address& host) {
  subject_value value = 0;
  for (const std::uint8_t byte : host.bytes) value = value << 8U | byte;
  return value;
}

subject_value subject_value_of(std::string_view name) {
  return std::hash<std::string_view>{}(name);
}

flow_bounds flow_bounds::all_of(std::span<const flow_bounds> parts) {
  flow_bounds out;
  for (const flow_bounds& part : parts) {
    if (part.is_impossible) return part;
    for (const auto& [subject, values] : part.subjects)
      std::ranges::copy(gaps_of(values), std::back_inserter(out.subjects[subject]));
  }
  for (auto& [subject, values] : out.subjects) {
    values = gaps_of(std::move(values));
    if (values.empty()) return bounds_of(subject, {});
  }
  return out;
}

flow_bounds flow_bounds::any_of(std::span<const flow_bounds> parts) {
  const auto first = std::ranges::find(parts, false, &flow_bounds::is_impossible);
  if (first == parts.end()) return parts.front();
  flow_bounds out = *first;
  for (const flow_bounds& part : std::span(first + 1, parts.end())) {
    if (part.is_impossible) continue;
    std::erase_if(out.subjects,
                  [&](const auto& entry) { return !part.subjects.contains(entry.first); });
    for (auto& [subject, values] : out.subjects)
      std::ranges::copy(part.subjects.at(subject), std::back_inserter(values));
  }
  return out;
}

outcome_bounds outcome_bounds::among(std::string_view subject, subject_values values) {
  flow_bounds others = bounds_of(subject, gaps_of(values));
  return {bounds_of(subject, std::move(values)), std::move(others)};
}

outcome_bounds outcome_bounds::among_numbers(std::string_view subject,
                                             std::span<const std::pair<float, float>> ranges) {
  const number_scale scale = scale_of(subject);
  subject_values values;
  for (const auto& [low, high] : ranges) {
    const float first = std::max(scale.is_whole ? std::ceil(low) : low, 0.0F);
    const float last = std::min(scale.is_whole ? std::floor(high) : high, scale.max);
    if (first <= last) values.emplace_back(scale.value_of(first), scale.value_of(last));
  }
  outcome_bounds out = among(subject, std::move(values));
  restrict_outcomes(out, bounds_of(subject, {{0, scale.value_of(scale.max)}}));
  if (tables::is_among(subject, "is_tcp is_udp is_icmp"))
    return {as_transport(out.if_yes, subject), as_transport(out.if_no, subject)};
  const auto id = find_feature(subject);
  if (!id) restrict_outcomes(out, bounds_of("transport", gaps_of(transports_of("is_icmp"))));
  if ((id >= feature::sent_syn && id <= feature::odd_flags) || id == feature::established)
    restrict_outcomes(out, bounds_of("transport", transports_of("is_tcp")));
  return out;
}

}  // namespace troupe::detection
