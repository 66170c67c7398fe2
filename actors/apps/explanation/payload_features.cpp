#include "actors/apps/explanation/payload_features.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace troupe::explanation {

using classifier::feature_key;
using classifier::feature_origin;

payload_features::payload_features(const classifier::flow_opening& opening) : opening_(opening) {
  for (const segment& each : opening.segments)
    set_.add_message(opening.payload(each), each.wire_size);
  std::ranges::stable_sort(origins_, {}, &feature_origin::key);
}

std::span<const feature_origin> payload_features::origins_of(feature_key key) const {
  return {std::ranges::lower_bound(origins_, key, {}, &feature_origin::key),
          std::ranges::upper_bound(origins_, key, {}, &feature_origin::key)};
}

std::string payload_features::describe(feature_key key) const {
  using enum classifier::feature_group;
  const feature_origin& origin = origins_of(key).front();
  const auto [offset, width, stride] = origin.extent;
  const segment& message = opening_.segments[origin.message];
  const auto bytes = opening_.payload(message).subspan(offset, width);
  const std::string range = byte_range_text(offset, width);
  std::string text;
  switch (origin.group) {
    case anchored: text = fmt::format("{} at offset {}", shown_value(bytes), offset); break;
    case paired:
      text = fmt::format("{:02x} at offset {} with {:02x} at {}", bytes.front(), offset,
                         bytes.back(), offset + stride);
      break;
    case word: text = fmt::format("the word {}", shown_value(bytes)); break;
    case line: text = fmt::format("the form of a line near {}", shown_value(bytes)); break;
    case length:
      text = fmt::format("the size {}", message.wire_size);
      if (width > 0) text += fmt::format(" with {} at offset {}", shown_value(bytes), offset);
      break;
    case shape: text = fmt::format("the pattern of small values in {}", range); break;
    case bits: text = fmt::format("some bits of {}", range); break;
    case trigram: text = fmt::format("the sequence {}", shown_value(bytes)); break;
  }
  return fmt::format("{} in message {}", text, origin.message + 1);
}

void payload_features::add_to(decision& out, feature_key key, double value,
                              std::string_view member) const {
  if (value == 0) return;
  out.features.push_back({describe(key), value, std::string(member)});
  const std::span<const feature_origin> origins = origins_of(key);
  for (const feature_origin& origin : origins) {
    const auto [offset, width, stride] = origin.extent;
    const std::size_t count = origins.size() * ((width + stride - 1) / stride);
    for (std::size_t byte = offset; byte < offset + width; byte += stride)
      out.messages[origin.message].saliency[byte] += value / static_cast<double>(count);
  }
}

}  // namespace troupe::explanation
