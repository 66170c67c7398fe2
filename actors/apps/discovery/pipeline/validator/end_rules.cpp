#include "actors/apps/discovery/pipeline/validator/end_rules.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <string_view>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::validator {

namespace {

constexpr std::uint64_t min_seen_for_bound = 4;  // messages

template <class Known>
bool is_closed(const std::vector<Known>& known, std::uint64_t total) noexcept {
  const auto seen_once =
      std::ranges::count_if(known, [](const auto& one) { return one.seen == 1; });
  return !known.empty() && end_rules::is_certain(static_cast<std::uint64_t>(seen_once), total);
}

/// Returns whether the common step of the sizes is no accident: by chance, n sizes have a common
/// step s with a probability of s^-(n-1).
bool is_step(const message_ends& ends) {
  constexpr double min_odds = 1000;
  const auto sizes = ends.sizes.empty() ? message_ends::max_listed : ends.sizes.size();
  return ends.step > 1 && std::pow(ends.step, static_cast<double>(sizes) - 1) >= min_odds;
}

/// Returns whether messages of this layout state their own size, by a length field or as a BER
/// tree.
bool has_explicit_size(const body& elements) {
  using covers = length_relation::covers;
  return std::ranges::any_of(elements, [](const element& element) {
    if (std::holds_alternative<ber_tree>(element.node)) return true;
    const auto* f = std::get_if<field>(&element.node);
    return f != nullptr && f->measures &&
           (f->measures->covered == covers::rest || f->measures->covered == covers::message);
  });
}

std::string_view tail(std::span<const std::uint8_t> message, std::size_t width) noexcept {
  return as_text(message.last(std::min(width, message.size())));
}

/// Returns an empty string if the last bytes are among the known ones.
std::string foreign_tail(const std::vector<known_value>& known, std::string_view last) {
  if (std::ranges::any_of(known, [&](const known_value& one) { return one.bytes == last; })) {
    return {};
  }
  std::string reason = "ends in ";
  reason.append(parser::shown_bytes(last)).append(" instead of ");
  if (known.size() == 1) return reason.append(parser::shown_bytes(known.front().bytes));
  return reason.append("one of ").append(std::to_string(known.size())).append(" known ends");
}

std::string foreign_size(const std::vector<known_size>& known, std::size_t size) {
  if (std::ranges::any_of(known, [&](const known_size& one) { return one.bytes == size; })) {
    return {};
  }
  auto reason = std::to_string(size);
  reason.append(" bytes instead of ");
  if (known.size() == 1) return reason.append(std::to_string(known.front().bytes));
  return reason.append("one of ").append(std::to_string(known.size())).append(" known sizes");
}

/// If several messages have the smallest or the largest size, it is a limit of the protocol, not an
/// accident.
bool is_bound(const known_size& extreme) { return extreme.seen >= min_seen_for_bound; }

std::string beyond_bounds(const message_ends& ends, std::size_t size) {
  const bool below = size < ends.shortest.bytes && is_bound(ends.shortest);
  const bool above = size > ends.longest.bytes && is_bound(ends.longest);
  if (!below && !above) return {};
  auto reason = std::to_string(size);
  reason.append(below ? " bytes, the least were " : " bytes, the most were ");
  return reason.append(std::to_string(below ? ends.shortest.bytes : ends.longest.bytes));
}

std::string off_step(const message_ends& ends, std::size_t size) {
  if (size % ends.step == ends.remainder) return {};
  auto reason = std::to_string(size);
  reason.append(" bytes are no multiple of ").append(std::to_string(ends.step));
  if (ends.remainder > 0) reason.append(" and ").append(std::to_string(ends.remainder));
  return reason;
}

}  // namespace

bool end_rules::is_certain(std::uint64_t seen_once, std::uint64_t total) noexcept {
  return statistics::chance_of_unseen(seen_once, total) < certain_threshold;
}

end_rules::end_rules(const format& format) {
  std::uint64_t explicit_size_messages = 0;
  for (const auto& type : format.types) {
    const bool explicit_size = has_explicit_size(type.elements);
    if (explicit_size) explicit_size_messages += type.seen;
    type_rules_.push_back(rules_from(type.ends, explicit_size));
  }
  // If most messages of a protocol state their own size, new sizes are expected.
  format_rules_ = rules_from(format.ends, explicit_size_messages * 2 > format.ends.seen);
}

end_rules::rules end_rules::rules_from(const message_ends& ends, bool has_explicit_size) {
  rules out;
  out.ends = &ends;
  if (!is_certain(0, ends.seen)) return out;
  out.only_text = ends.only_text == ends.seen;
  if (has_explicit_size) return out;
  out.last_byte = is_closed(ends.last_byte, ends.seen);
  out.last_two = is_closed(ends.last_two, ends.seen);
  out.sizes = is_closed(ends.sizes, ends.seen);
  out.bounds = true;
  out.step = is_step(ends);
  return out;
}

std::string end_rules::rejection_reason(const rules& known, std::span<const std::uint8_t> message) {
  const auto& ends = *known.ends;
  std::string reason;
  if (known.only_text && !std::ranges::all_of(message, is_text_byte)) reason = "is not only text";
  if (reason.empty() && known.last_two) reason = foreign_tail(ends.last_two, tail(message, 2));
  if (reason.empty() && known.last_byte) reason = foreign_tail(ends.last_byte, tail(message, 1));
  if (reason.empty() && known.sizes) reason = foreign_size(ends.sizes, message.size());
  if (reason.empty() && known.bounds) reason = beyond_bounds(ends, message.size());
  if (reason.empty() && known.step) reason = off_step(ends, message.size());
  return reason;
}

std::string end_rules::rejection_reason(std::span<const std::uint8_t> message) const {
  return message.empty() ? std::string{} : rejection_reason(format_rules_, message);
}

std::string end_rules::rejection_reason(std::uint32_t type,
                                        std::span<const std::uint8_t> message) const {
  if (message.empty()) return {};
  auto reason = rejection_reason(message);
  return reason.empty() ? rejection_reason(type_rules_[type], message) : reason;
}

}  // namespace troupe::validator
