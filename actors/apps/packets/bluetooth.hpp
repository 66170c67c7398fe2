#pragma once

#include <bitset>
#include <map>
#include <vector>

#include "actors/apps/packets/device_links.hpp"

namespace troupe::ingest {

/// Opens the packets between a host and its Bluetooth controller (Core Specification 5.4, volume 4 E and
/// volume 3 A and F). It reassembles L2CAP and finds what applications send: the values of each GATT attribute,
/// and the data of each RFCOMM channel. Everything else is grouped by its L2CAP channel or HCI packet type.
/// Controllers also send their own logs as ACL data, on a handle that no connection has. Each such handle is a group.
class bluetooth_decoder {
 public:
  /// `rejected` counts incomplete L2CAP frames, and must outlive the decoder.
  explicit bluetooth_decoder(tally& rejected) : rejected_(rejected) {}

  /// Returns `nullopt` for other links. The payload is valid until the next call.
  [[nodiscard]] std::optional<device_result> open(const raw_packet& packet);

  /// Gives up the frames that are incomplete, and forgets the channels of all connections.
  void finish();

 private:
  /// One direction of a connection.
  struct link {
    std::vector<std::uint8_t> partial_frame;
    std::uint64_t first_packet = 0;
    std::uint16_t read_handle = 0;  // A response does not repeat the handle of its request.
    std::map<std::uint16_t, std::uint16_t> psm_by_channel;  // The PSM is the port number of L2CAP.
  };

  struct channel_data {
    std::string channel;
    byte_view payload;
  };

  device_result open_acl(byte_view bytes, bool received, std::uint64_t packet_number);
  void note_connection(byte_view event);
  [[nodiscard]] bool is_of_connection(unsigned handle, byte_view frame);
  static channel_data open_l2cap(byte_view bytes, link& forward, link& backward);
  static channel_data open_att(byte_view body, link& forward, link& backward);
  void give_up(link& incomplete);

  tally& rejected_;
  std::map<std::pair<unsigned, bool>, link> links_;  // by connection handle and direction
  std::vector<std::uint8_t> frame_;
  std::bitset<4096> connections_;  // the handles that an event or their data shows to be such
  bool has_connection_event_ = false;
};

}  // namespace troupe::ingest
