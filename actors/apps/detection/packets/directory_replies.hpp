// Responses of LDAP and SMB to a login.
#pragma once

#include "actors/apps/detection/packets/payload_facts.hpp"

namespace troupe::detection {

/// A BindResponse (RFC 4511, 4.2.2) follows the message's id, and begins with its result.
[[nodiscard]] inline login_reply read_ldap_reply(std::string_view payload) {
  const auto enter = [&](char tag) {
    if (payload.size() < 2 || payload[0] != tag) return false;
    const auto length = static_cast<std::uint8_t>(payload[1]);
    payload.remove_prefix(std::min<std::size_t>(payload.size(), length < 128 ? 2 : length - 126U));
    return true;
  };
  if (!enter('\x30') || payload.size() < 2 || payload[0] != '\x02') return login_reply::none;
  payload.remove_prefix(
      std::min<std::size_t>(payload.size(), 2U + static_cast<std::uint8_t>(payload[1])));
  if (!enter('\x61') || !enter('\x0a') || payload.empty()) return login_reply::none;
  constexpr char invalid_credentials = 49;
  if (payload[0] == invalid_credentials) return login_reply::rejected;
  return payload[0] == 0 ? login_reply::accepted : login_reply::none;
}

/// The status of a session setup, behind the four bytes of the transport.
[[nodiscard]] inline login_reply read_smb_reply(std::string_view payload) {
  if (payload.size() < 18 || payload.substr(5, 3) != "SMB") return login_reply::none;
  const bool is_first_version = payload[4] == '\xff';
  if (is_first_version ? payload[8] != '\x73' : (payload[4] != '\xfe' || payload[16] != 1))
    return login_reply::none;
  const std::string_view status = payload.substr(is_first_version ? 9 : 12, 4);
  constexpr std::string_view logon_failure("\x6d\0\0\xc0", 4), success("\0\0\0\0", 4);
  if (status == logon_failure) return login_reply::rejected;
  return status == success ? login_reply::accepted : login_reply::none;
}

}  // namespace troupe::detection
