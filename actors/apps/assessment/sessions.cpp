#include "actors/apps/assessment/sessions.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>

namespace troupe::assessment {
namespace {

constexpr std::size_t min_sessions = 5;

/// The number of each session by the packet in which it first appears. A list in one packet counts once.
using session_numbers = std::map<std::uint64_t, std::uint64_t>;

bool report_if_counting(const session_numbers& sessions, std::uint64_t max_step,
                        const std::string& field, group_assessment& report) {
  if (sessions.size() < min_sessions) return false;
  std::size_t small_steps = 0;
  std::uint64_t previous = sessions.begin()->second;
  for (const auto& [packet, number] : sessions) {
    if (number > previous && number - previous <= max_step) ++small_steps;
    previous = number;
  }
  if (small_steps * 5 < (sessions.size() - 1) * 4) return false;
  const point weakness{.check = check_id::predictable_session,
                       .field = field,
                       .evidence = fmt::format(
                           "{} of {} sessions have a number just above that of the session before.",
                           small_steps, sessions.size())};
  for (const auto& [packet, number] : sessions) report.add(weakness, packet);
  return true;
}

session_numbers named_sessions(const std::vector<byte_run>& runs) {
  static const byte_pattern named(
      R"((?i)(?:sess(?:ion)?[_-]?id|session|\bsid)["]? ?[=:] ?"?[\w-]*?([0-9a-f]{1,15})(?:$|[^\w-]))");
  std::map<std::uint64_t, std::uint64_t> first_packets;
  for (const byte_run& run : runs) {
    named.for_each(run.bytes, [&](std::string_view digits) {
      // Decimal numbers keep their order, and most of their small steps, when they are read as hexadecimal.
      const std::uint64_t number = parse_number<std::uint64_t>(digits, 16).value_or(0);
      std::uint64_t& first = first_packets.try_emplace(number, run.packet_of(digits)).first->second;
      first = std::min(first, run.packet_of(digits));
    });
  }
  session_numbers sessions;
  for (const auto& [number, packet] : first_packets) sessions.emplace(packet, number);
  return sessions;
}

/// The message in which the server assigns the two bytes at `offset`, or null.
const message* assignment_in(const traffic_group& group, const std::vector<const message*>& flow,
                             std::size_t offset) {
  const auto value = [&](const message* each) {
    return number_at(as_text(group.payload(*each)), offset, 2);
  };
  const auto has_number = [&](const message* each) {
    return each->size >= offset + 2 && value(each) == value(flow.back());
  };
  const auto is_of_client = [](const message* each) {
    return each->dir == direction::client_to_server;
  };
  const auto first = std::ranges::find_if(flow, has_number);
  if (flow.end() - first < 3 || is_of_client(*first)) return nullptr;
  return std::all_of(first, flow.end(), has_number) && std::any_of(first, flow.end(), is_of_client)
             ? *first
             : nullptr;
}

}  // namespace

void assess_sessions(const traffic_group& group, const std::vector<byte_run>& runs,
                     group_assessment& report) {
  if (report_if_counting(named_sessions(runs), 256, "value named like a session", report)) return;
  std::vector<std::vector<const message*>> flows(group.flows.size());
  for (const message& each : group.messages) flows[each.flow].push_back(&each);
  for (std::size_t offset = 0; offset < 64; ++offset) {
    session_numbers big;
    session_numbers little;
    for (const auto& flow : flows) {
      const message* const first = assignment_in(group, flow, offset);
      if (first == nullptr) continue;
      const std::size_t number = number_at(as_text(group.payload(*first)), offset, 2);
      big.emplace(first->source, number);
      little.emplace(first->source, number / 256 + number % 256 * 256);
    }
    if (report_if_counting(
            big, 16, fmt::format("number whose lowest byte is at offset {}", offset + 1), report) ||
        report_if_counting(little, 16,
                           fmt::format("number whose lowest byte is at offset {}", offset), report))
      return;
  }
  report.conclude(check_id::predictable_session, check_status::not_assessed,
                  "no five sessions count up, and a capture cannot prove numbers random");
}

}  // namespace troupe::assessment
