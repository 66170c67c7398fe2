#pragma once

#include <cstdint>
#include <string>

namespace troupe::ingest {

/// The numbers of link types in files: https://www.tcpdump.org/linktypes.html
enum link_number : std::uint32_t {
  link_null = 0,
  link_ethernet = 1,
  link_ppp = 9,
  link_raw_12 = 12,
  link_raw_14 = 14,
  link_ppp_hdlc = 50,
  link_pppoe = 51,
  link_raw = 101,
  link_cisco_hdlc = 104,
  link_wifi = 105,
  link_loop = 108,
  link_cooked = 113,
  link_radiotap = 127,
  link_first_user = 147,
  link_last_user = 162,
  link_hci = 187,
  link_usbmon = 189,
  link_ppi = 192,
  link_ieee802154_with_fcs = 195,
  link_hci_with_direction = 201,
  link_usbmon_mapped = 220,
  link_can = 227,
  link_ipv4 = 228,
  link_ipv6 = 229,
  link_ieee802154 = 230,
  link_usbpcap = 249,
  link_hci_monitor = 254,
  link_cooked2 = 276,
  link_ieee802154_tap = 283,
  link_log_message =
      0x10000,  // No file has this number: the packet is a message without any headers.
};

/// Returns libpcap's name of a link type, such as "EN10MB" for 1, or "link type 4711" if libpcap
/// has none.
[[nodiscard]] std::string link_type_name(std::uint32_t link_type);

}  // namespace troupe::ingest
