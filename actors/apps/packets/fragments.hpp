#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "actors/apps/packets/ip_layer.hpp"

namespace troupe::ingest {

/// A datagram reassembled from its fragments. It owns its bytes.
struct reassembled_datagram {
  address source;
  address destination;
  std::uint8_t protocol = 0;
  std::vector<std::uint8_t> bytes;
  std::uint32_t wire_bytes = 0;    // full length; `bytes` is shorter if fragments are missing
  std::uint64_t first_packet = 0;  // packet number of the fragment that came first
  duration time{0};                // of that fragment
  std::uint64_t fragments = 0;
  std::uint64_t received_bytes = 0;  // of all fragments
  std::string tunnels;
};

/// Reassembles IPv4 and IPv6 datagrams from fragments in any order. Where fragments overlap, the
/// bytes that came first are kept. When a limit is exceeded, the oldest datagrams are given up.
class fragment_table {
 public:
  struct limits {
    std::size_t datagrams = 1024;
    std::size_t bytes = std::size_t{8} << 20U;
  };

  fragment_table() = default;
  explicit fragment_table(limits bounds) : limits_(bounds) {}

  /// Adds a fragment. Returns the datagram if this was its last missing fragment. `number` is the
  /// packet number in the capture.
  [[nodiscard]] std::optional<reassembled_datagram> add(const ip_packet& packet,
                                                        std::uint64_t number, duration time);

  /// Returns the incomplete datagrams that were given up since the last call, oldest first, each
  /// with the bytes from its beginning to the first missing one (possibly none). With
  /// `include_waiting`, gives up and returns all other incomplete datagrams as well.
  [[nodiscard]] std::vector<reassembled_datagram> take_incomplete(bool include_waiting);

 private:
  using key = std::tuple<address, address, std::uint32_t, std::uint8_t, std::string>;
  struct datagram {
    std::map<std::uint32_t, std::vector<std::uint8_t>> parts;  // by offset, never overlapping
    std::optional<std::uint32_t> end;
    std::uint64_t first_packet = 0;
    duration time{0};
    std::uint64_t fragments = 0;
    std::uint8_t protocol = 0;  // of the fragment at offset 0; in IPv6 others may differ
  };

  void store(datagram& partial, const ip_packet& packet);
  void forget_finished();
  void give_up_oldest();
  [[nodiscard]] reassembled_datagram join(const key& datagram_key, datagram& partial);

  limits limits_;
  std::map<key, datagram> waiting_;
  std::deque<std::pair<key, std::uint64_t>> age_;  // key and first packet, oldest first
  std::size_t held_bytes_ = 0;
  std::vector<reassembled_datagram> given_up_;
};

}  // namespace troupe::ingest
