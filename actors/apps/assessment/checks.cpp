#include "actors/apps/assessment/checks.hpp"

#include <algorithm>

namespace troupe::assessment {

const check_definition& definition_of(check_id check) {
  static constexpr std::array<check_definition, all_checks.size()> definitions{{
      {"no_encryption", "no encryption", 319,
       "Carry the traffic in TLS, DTLS or a VPN, and close the plain port."},
      {"cleartext_secret", "a secret in clear text", 522,
       "Replace the secret, and send the new one only over an encrypted connection."},
      {"xor_mask", "a fixed XOR mask", 327,
       "Treat the content as public. Use authenticated encryption with a key for each device."},
      {"no_integrity", "no check of integrity", 353,
       "Use TLS or DTLS, or add a message authentication code."},
      {"unkeyed_checksum", "a checksum that anybody can compute", 924,
       "Add a message authentication code. A checksum only notices accidents."},
      {"replay", "nothing against replay", 294,
       "Authenticate a counter or a challenge with each message, and reject old ones."},
      {"predictable_session", "predictable session numbers", 340,
       "Take session numbers of 128 bits from a cryptographic random generator."},
      {"obsolete_version", "an obsolete version", 327,
       "Switch it off on both sides. Use TLS 1.2 or later, SSH 2, SMB 3, or SNMPv3 with privacy."},
      {"personal_data", "personal data in clear text", 359,
       "Encrypt the connection, and send only what the receiver needs."},
  }};
  return definitions.at(static_cast<std::size_t>(check));
}

std::string_view to_string(check_id check) { return definition_of(check).name; }

std::string_view to_string(severity level) {
  return std::array{"low", "medium", "high"}.at(static_cast<std::size_t>(level));
}

std::string_view to_string(check_status status) {
  return std::array{"not assessed", "not seen", "found"}.at(static_cast<std::size_t>(status));
}

void group_assessment::add(const point& weakness, std::uint64_t packet) {
  outcomes.at(static_cast<std::size_t>(weakness.check)) = {check_status::found};
  const auto known = std::ranges::find_if(points, [&](const point& each) {
    return each.level == weakness.level && each.field == weakness.field &&
           each.evidence == weakness.evidence;
  });
  point& target = known == points.end() ? points.emplace_back(weakness) : *known;
  ++target.occurrences;
  const auto position = std::ranges::lower_bound(target.packets, packet);
  if (position == target.packets.end() || *position != packet)
    target.packets.insert(position, packet);
  if (target.packets.size() > point::max_packets) target.packets.pop_back();
}

void group_assessment::conclude(check_id check, check_status status, std::string_view reason) {
  if (has(check) || !outcome(check).reason.empty()) return;
  const bool is_uncertain = status == check_status::not_seen && !gaps.empty();
  outcomes.at(static_cast<std::size_t>(check)) =
      is_uncertain
          ? check_outcome{check_status::not_assessed, "only a part of the traffic was read"}
          : check_outcome{status, std::string(reason)};
}

}  // namespace troupe::assessment
