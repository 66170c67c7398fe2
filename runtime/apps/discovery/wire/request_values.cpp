#include <troupe/support/clean_text.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>

#include "runtime/apps/discovery/wire/discover_body.hpp"
#include "runtime/apps/discovery/wire/to_proto.hpp"

namespace troupe::wire {
namespace {

error expected(std::string_view name, std::string_view description) {
  return {errc::bad_input, std::string(name) + ": expected " + std::string(description)};
}

std::optional<duration> milliseconds_in(std::string_view text) {
  const auto value = parse_number<double>(text);
  // A day is more than any request needs, and far below the largest `duration`.
  if (!value || !std::isfinite(*value) || *value <= 0 || *value > 86'400'000.0) return std::nullopt;
  return std::chrono::duration_cast<duration>(std::chrono::duration<double, std::milli>(*value));
}

std::optional<bool> flag_in(std::string_view text) {
  if (text == "true" || text == "1") return true;
  if (text == "false" || text == "0") return false;
  return std::nullopt;
}

std::optional<request_priority> priority_named(std::string_view name) {
  using enum request_priority;
  return enum_named(name, std::array{background, normal, urgent});
}

// Parses a list such as "cached,partial", in which each fallback occurs at most once. "none" alone
// is the empty order.
std::optional<fallback_order> fallbacks_in(std::string_view text) {
  fallback_order out{};
  if (text == to_string(fallback::none)) return out;
  std::size_t count = 0;
  while (count < out.size()) {
    const auto word = text.substr(0, text.find(','));
    for (const auto candidate : {fallback::cached, fallback::fast, fallback::partial}) {
      if (word == to_string(candidate)) out.at(count) = candidate;
    }
    const auto end = out.begin() + static_cast<std::ptrdiff_t>(count);
    if (*end == fallback::none || std::find(out.begin(), end, *end) != end) return std::nullopt;
    ++count;
    if (word.size() == text.size()) return out;
    text.remove_prefix(word.size() + 1);
  }
  return std::nullopt;
}

// Assigns `value` to `target` if there is one. Returns whether there was one.
template <class Target, class Value>
bool assign_if_present(Target& target, const std::optional<Value>& value) {
  if (value) target = *value;
  return value.has_value();
}

// Appends the message to the opening of its flow until that is full. The classifier reads the
// opening.
void add_to_opening(traffic_group& group, flow& flow, const request_message& message,
                    std::array<std::uint32_t, 2>& opening_segments) {
  flow.packets += 1;
  auto& count = opening_segments.at(static_cast<std::size_t>(message.dir));
  if (message.bytes.empty() || count == opening_limit::segments_per_direction) return;
  ++count;
  const auto kept_bytes =
      std::min<std::size_t>(message.bytes.size(), std::size_t{opening_limit::segment_bytes});
  segment added;
  added.dir = message.dir;
  added.offset = static_cast<std::uint32_t>(group.opening_bytes.size());
  added.size = static_cast<std::uint32_t>(kept_bytes);
  added.wire_size = static_cast<std::uint32_t>(message.bytes.size());
  added.packet = static_cast<std::uint32_t>(flow.packets);
  flow.opening.push_back(added);
  group.opening_bytes.insert(group.opening_bytes.end(), message.bytes.begin(),
                             message.bytes.begin() + static_cast<std::ptrdiff_t>(kept_bytes));
}

error apply_addition(discover_body& request, std::string_view name, std::string_view value) {
  const auto* found = std::ranges::find(addition_parameters, name);
  if (found == addition_parameters.end()) {
    return {errc::bad_input, "parameter \"" + clean_text(name) +
                                 "\" is not known: there are mode, level, deadline_ms, seed, "
                                 "use_cache, priority, fallback, framing, group and name, and for "
                                 "additions assess, explain and summary"};
  }
  const std::optional<bool> is_wanted = flag_in(value);
  if (!is_wanted) return expected(name, "true or false");
  const auto kind = static_cast<addition_kind>(found - addition_parameters.begin());
  request.additions.erase(kind);
  if (*is_wanted) request.additions.insert(kind);
  return {};
}

}  // namespace

std::optional<quality_mode> mode_named(std::string_view name) {
  using enum quality_mode;
  return enum_named(name, std::array{fast, balanced, accurate});
}

std::optional<validation_level> level_named(std::string_view name) {
  using enum validation_level;
  return enum_named(name, std::array{basic, standard, strict, enterprise});
}

error apply_parameter(discover_body& request, std::string_view name, std::string_view value) {
  if (name == "mode") {
    request.mode = mode_named(value);
    return request.mode ? error{} : expected(name, "fast, balanced or accurate");
  }
  if (name == "level") {
    request.level = level_named(value);
    return request.level ? error{} : expected(name, "basic, standard, strict or enterprise");
  }
  if (name == "deadline_ms") {
    request.deadline = milliseconds_in(value);
    return request.deadline ? error{} : expected(name, "milliseconds, more than 0, up to a day");
  }
  if (name == "seed") {
    request.seed = parse_number<std::uint64_t>(value);
    return request.seed ? error{} : expected(name, "a whole number");
  }
  if (name == "use_cache") {
    return assign_if_present(request.use_cache, flag_in(value)) ? error{}
                                                                : expected(name, "true or false");
  }
  if (name == "priority") {
    return assign_if_present(request.priority, priority_named(value))
               ? error{}
               : expected(name, "background, normal or urgent");
  }
  if (name == "fallback") {
    request.fallbacks = fallbacks_in(value);
    return request.fallbacks
               ? error{}
               : expected(name, "cached, fast and partial in any order, with commas, or none");
  }
  if (name == "group") {
    request.groups.emplace_back(value);
    return {};
  }
  if (name == "name") {
    request.name = value;
    return {};
  }
  if (name == "framing") {
    request.framing = value;
    return {};
  }
  return apply_addition(request, name, value);
}

traffic_group_ptr group_of(const discover_body& request) {
  auto group = std::make_shared<traffic_group>();
  group->name = request.name.empty() ? "messages" : request.name;
  // The index in the group for each flow number of the request.
  std::map<std::uint32_t, std::uint32_t> flow_index;
  // The number of opening segments for each flow and direction.
  std::vector<std::array<std::uint32_t, 2>> opening_segments;
  for (const auto& input : request.messages) {
    const auto [entry, is_new] =
        flow_index.try_emplace(input.flow, static_cast<std::uint32_t>(group->flows.size()));
    if (is_new) {
      group->flows.emplace_back();
      opening_segments.push_back({});
    }
    message added;
    added.flow = entry->second;
    added.dir = input.dir;
    added.offset = static_cast<std::uint32_t>(group->bytes.size());
    added.size = static_cast<std::uint32_t>(input.bytes.size());
    added.since_start = std::chrono::duration_cast<duration>(
        std::chrono::duration<double>(input.seconds - request.messages.front().seconds));
    added.source = group->messages.size() + 1;
    group->messages.push_back(added);
    group->bytes.insert(group->bytes.end(), input.bytes.begin(), input.bytes.end());
    add_to_opening(*group, group->flows[entry->second], input, opening_segments[entry->second]);
  }
  group->messages_seen = group->messages.size();
  group->bytes_seen = group->bytes.size();
  return group;
}

std::string encode_body(const discover_body& request) {
  DiscoverRequest out;
  out.set_capture(request.capture);
  for (const auto& message : request.messages) {
    auto& added = *out.add_messages();
    added.set_data(message.bytes);
    added.set_direction(message.dir == direction::client_to_server ? Direction::c2s
                                                                   : Direction::s2c);
    added.set_t(message.seconds);
    added.set_flow(message.flow);
  }
  out.set_name(clean_text(request.name));
  out.set_framing(clean_text(request.framing));
  if (request.mode) out.set_mode(to_proto(*request.mode));
  if (request.level) out.set_level(to_proto(*request.level));
  if (request.deadline) out.set_deadline_ms(in_milliseconds(*request.deadline));
  if (request.seed) out.set_seed(*request.seed);
  for (const auto& group : request.groups) out.add_groups(clean_text(group));
  out.set_assess(request.additions.contains(addition_kind::assessment));
  out.set_explain(request.additions.contains(addition_kind::explanation));
  out.set_summary(request.additions.contains(addition_kind::summary));
  out.set_use_cache(request.use_cache);
  out.set_priority(static_cast<Priority::Value>(static_cast<int>(request.priority) + 1));
  if (!request.fallbacks) return out.SerializeAsString();
  for (const auto one : *request.fallbacks) {
    if (one != fallback::none) out.add_fallbacks(static_cast<Fallback::Value>(one));
  }
  if (out.fallbacks_size() == 0) out.add_fallbacks(Fallback::none);
  return out.SerializeAsString();
}

}  // namespace troupe::wire
