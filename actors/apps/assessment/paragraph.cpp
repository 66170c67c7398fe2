#include "actors/apps/assessment/paragraph.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"

namespace troupe::assessment {
namespace {

/// "a, b and c", each item once.
std::string enumerated(const std::vector<std::string>& items) {
  std::vector<std::string> distinct;
  for (const std::string& item : items) {
    if (std::ranges::count(distinct, item) == 0) distinct.push_back(item);
  }
  if (distinct.size() < 2) return join(distinct, "");
  return concat(
      {join(std::span(distinct).first(distinct.size() - 1), ", "), " and ", distinct.back()});
}

std::string protocol_sentence(const findings& found) {
  if (!found.protocol) return {};
  const verdict& overall = found.protocol->overall;
  if (!overall.label) return " The protocol was not recognised.";
  return fmt::format(" The protocol is {}, with a confidence of {} %.", *overall.label,
                     static_cast<int>(overall.confidence * 100));
}

std::vector<std::string> notable_fields(const format& inferred) {
  std::vector<std::string> parts;
  for (const message_type& type : inferred.types) {
    parser::for_each_leaf<field>(type.elements, [&](const field& leaf) {
      if (leaf.kind == field_kind::length) parts.emplace_back("a length");
      if (leaf.kind == field_kind::sequence) parts.emplace_back("a counter");
      if (leaf.kind == field_kind::timestamp) parts.emplace_back("a clock");
      if (leaf.sums)
        parts.push_back(fmt::format("a checksum ({})", parser::checksum_name(*leaf.sums)));
    });
  }
  return parts;
}

std::string format_sentence(const findings& found) {
  if (!found.grammar) return " No format was inferred.";
  const std::vector<std::string> parts = notable_fields(*found.grammar);
  return fmt::format(" The {} format is {} and has {}{}{}{}.",
                     found.grammar->cut_short ? "partly inferred" : "inferred",
                     found.grammar->is_text ? "text" : "binary",
                     quantity(found.grammar->types.size(), "message type"),
                     parts.empty() ? "" : ", with ", enumerated(parts),
                     found.parse ? fmt::format("; it fits {} of {}", found.parse->parsed,
                                               quantity(found.parse->messages, "message"))
                                 : "");
}

std::string security_sentence(const group_assessment& report) {
  std::vector<std::string> titles;
  titles.reserve(report.points.size());
  for (const point& each : report.points) titles.emplace_back(definition_of(each.check).title);
  const std::string weaknesses =
      titles.empty() ? "No weakness was seen"
                     : fmt::format("The traffic shows {}; the highest severity is {}",
                                   enumerated(titles), to_string(report.points.front().level));
  return fmt::format(
      " {}. {} of {} checks of security could not be assessed.", weaknesses,
      std::ranges::count(report.outcomes, check_status::not_assessed, &check_outcome::status),
      all_checks.size());
}

}  // namespace

std::string quantity(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string paragraph_of(const traffic_group& group, const findings& found,
                         const group_assessment& report) {
  const std::string subject =
      has_ports(group.l4)
          ? fmt::format("The traffic on {} port {}", to_string(group.l4), group.server_port)
          : "The traffic";
  const std::string flows = quantity(group.flows.size(), "flow");
  if (group.messages.empty())
    return fmt::format("{} has {} and no message, so nothing was assessed.", subject, flows);
  const auto sizes = std::ranges::minmax(group.messages, {}, &message::size);
  return fmt::format(
      "{} has {} of {}{} in {}.{}{}{}", subject,
      quantity(std::max<std::uint64_t>(group.messages_seen, group.messages.size()), "message"),
      sizes.min.size == sizes.max.size ? "" : fmt::format("{} to ", sizes.min.size),
      quantity(sizes.max.size, "byte"), flows, protocol_sentence(found), format_sentence(found),
      security_sentence(report));
}

}  // namespace troupe::assessment
