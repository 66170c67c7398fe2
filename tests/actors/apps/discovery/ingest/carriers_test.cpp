// Edges of carriers and copies. tests/integration/inputs compares the usual cases with tshark.
#include <troupe/support/text.hpp>

#include "actors/apps/discovery/ingest/input.hpp"
#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"

namespace troupe::test {
namespace {

std::size_t messages_of_twice(const bytes& first, const bytes& second, std::uint64_t microseconds) {
  return must_read(pcap_builder(101).add(first, 1).add(second, 1 + microseconds).done())
      .groups.at(0)
      ->messages.size();
}

TEST(copies, an_unnumbered_packet_is_a_copy_for_100_us_and_a_numbered_or_routed_one_for_5_ms) {
  EXPECT_EQ(messages_of_twice(question(), question(), 100), 1U);
  EXPECT_EQ(messages_of_twice(question(), question(), 101), 2U);
  auto routed = question();
  --routed[8];
  EXPECT_EQ(messages_of_twice(question(), routed, 5000), 1U);
  auto numbered = question();
  numbered[5] = 7;
  EXPECT_EQ(messages_of_twice(numbered, numbered, 5000), 1U);
  EXPECT_EQ(messages_of_twice(numbered, numbered, 5001), 2U);
  EXPECT_EQ(messages_of_twice(question(), numbered, 0), 2U);
}

TEST(copies, a_device_that_repeats_its_identification_loses_three_packets_at_most) {
  pcap_builder file(101);
  for (std::uint64_t i = 1; i <= 100; ++i)
    file.add(ipv4("192.0.2.8", "192.0.2.9", 1, text("poll"), 7), 1000 * i);
  EXPECT_EQ(must_read(file.done()).groups.at(0)->messages.size(), 97U);
}

TEST(tunnels, a_client_that_has_the_port_of_a_tunnel_is_no_tunnel) {
  for (const auto& datagram : {udp(6635, 2000, bytes(60, 'a')), udp(2000, 6635, bytes(60, 'a')),
                               udp(6081, 2000, hex("0000") + bytes(60, 'a'))})
    EXPECT_EQ(must_read(pcap_builder(101).add(ipv4("192.0.2.8", "192.0.2.9", 17, datagram)).done())
                  .groups.at(0)
                  ->tunnels,
              "");
}

TEST(sctp, a_new_association_may_repeat_sequence_numbers) {
  pcap_builder file(101);
  const auto data = hex("00 03 0013 00000001 0000 0000 00000003 616263");
  for (const auto& chunk : {data, data, hex("01 00 0004"), data})
    file.add(ipv4("192.0.2.8", "192.0.2.9", 132, hex("9c40 0b59") + bytes(8) + chunk));
  EXPECT_EQ(must_read(file.done()).groups.at(0)->messages.size(), 2U);
}

TEST(tunnels, at_most_six_are_opened) {
  auto packet = question();
  for (int depth = 1; depth <= 7; ++depth) {
    packet = ipv4("192.0.2.8", "192.0.2.9", 47, hex("0000 0800") + packet);
    EXPECT_TRUE(must_read(pcap_builder(101).add(packet).done())
                    .groups.at(0)
                    ->name.ends_with(depth <= 6 ? "GRE / UDP/53" : "GRE / IP/47"));
  }
}

TEST(tunnels, on_another_port_only_valid_ip_inside_makes_a_tunnel) {
  const auto first_group = [](const bytes& inner) {
    const auto datagram = udp(40'000, 9000, hex("08000000 00000700") + inner);
    return must_read(pcap_builder(101).add(ipv4("192.0.2.8", "192.0.2.9", 17, datagram)).done())
        .groups.at(0)
        ->name;
  };
  EXPECT_EQ(first_group(ethernet(0x0800, question())), "VXLAN 7 / UDP/53");
  EXPECT_EQ(first_group(text("anything else that is long enough")), "UDP/9000");
}

bytes acl(bool received, std::uint16_t channel, const bytes& body, std::uint16_t handle = 0x40) {
  return big(received ? 1 : 0, 4) + hex("02") + little(handle | 0x2000U, 2) +
         little(body.size() + 4, 2) + little(body.size(), 2) + little(channel, 2) + body;
}

TEST(bluetooth, a_read_response_belongs_to_its_handle_and_serial_data_to_its_channel) {
  const auto result = must_read(pcap_builder(201)
                                    .add(acl(false, 4, hex("0a 2100")))
                                    .add(acl(true, 4, hex("0b 55")))
                                    .add(acl(true, 0x41, hex("09 ff 05 01 6162 5c")))
                                    .done());
  EXPECT_EQ(payload_of(group_named(result, "Bluetooth/ATT 0x0021"), 0), hex("55"));
  EXPECT_EQ(payload_of(group_named(result, "Bluetooth/RFCOMM 1"), 0), text("ab"));
}

// Returns the group of one frame that follows an event.
std::string group_behind(const char* event, std::uint16_t handle, std::uint16_t channel) {
  const auto result = must_read(pcap_builder(201)
                                    .add(hex("00000001 04") + hex(event))
                                    .add(acl(true, channel, text("data"), handle))
                                    .done());
  for (const auto& group : result.groups)
    if (group->name != "Bluetooth/HCI")
      return concat({group->name, " ", group->flows.at(0).declared.name});
  return "none";
}

TEST(bluetooth, data_on_a_handle_without_a_connection_is_the_log_of_the_controller) {
  const char* const other_event = "13 05 01 4100 0100";
  EXPECT_EQ(group_behind(other_event, 0xedc, 0xff), "Bluetooth/handle 0x0edc HCI");
  EXPECT_EQ(group_behind(other_event, 0xf00, 0x41), "Bluetooth/handle 0x0f00 HCI");
  EXPECT_EQ(group_behind("3e 04 01 00 4100", 0x123, 0x80), "Bluetooth/handle 0x0123 HCI");
  EXPECT_EQ(group_behind("03 04 00 dc0e 00", 0xedc, 0xff), "Bluetooth/L2CAP 0x00ff ");
}

TEST(bluetooth, a_log_may_begin_within_a_connection) {
  EXPECT_EQ(group_behind("13 05 01 4100 0100", 0xeff, 0x505), "Bluetooth/L2CAP 0x0505 ");
  EXPECT_EQ(group_behind("3e 04 01 00 4100", 0x123, 0x7f), "Bluetooth/L2CAP 0x007f ");
}

TEST(packet_limits, a_rejection_names_the_limit_that_is_exceeded) {
  const auto frame = [](const char* type, const char* header, int count, const char* last) {
    bytes packet = bytes(12, 2) + hex(type);
    for (int i = 1; i < count; ++i) packet = packet + hex(header);
    return pcap_builder(1).add(packet + hex(last) + question()).done();
  };
  EXPECT_EQ(must_read(frame("8100", "0001 8100", 7, "0001 0800")).groups.size(), 1U);
  EXPECT_NE(must_reject(frame("8100", "0001 8100", 8, "0001 0800")).find("more than 7 VLAN tags"),
            std::string::npos);
  EXPECT_EQ(must_read(frame("8847", "00010040", 8, "00010140")).groups.size(), 1U);
  EXPECT_NE(must_reject(frame("8847", "00010040", 9, "00010140")).find("more than 8 MPLS labels"),
            std::string::npos);
}

TEST(carriers, incomplete_messages_of_bluetooth_and_sctp_are_counted) {
  EXPECT_NE(must_reject(pcap_builder(201).add(hex("00000000 02 4020 0500 0900 0400 1b")).done())
                .find("whose end was not seen"),
            std::string::npos);
  const auto first_part =
      hex("9c40 0b59 00000001 00000000  00 02 0013 00000001 0000 0000 00000003 616263");
  EXPECT_EQ(must_read(pcap_builder(101).add(ipv4("192.0.2.8", "192.0.2.9", 132, first_part)).done())
                .report.rejected.at(0)
                .bytes,
            3U);
}

TEST(usb, both_directions_of_an_endpoint_of_usbmon_are_one_flow) {
  const auto transfer = [](const char* event, const bytes& data) {
    return bytes(8) + hex(event) + hex("05 0100 2d00") + bytes(16) + little(data.size(), 4) +
           little(data.size(), 4) + bytes(24) + data;
  };
  const auto result = must_read(pcap_builder(220)
                                    .add(transfer("430382", text("in")))
                                    .add(transfer("530382", {}))
                                    .add(transfer("530302", text("out")))
                                    .done());
  const auto& group = group_named(result, "USB/1.5.2");
  ASSERT_EQ(group.messages.size(), 2U);
  EXPECT_EQ(group.flows.size(), 1U);
  EXPECT_EQ(group.messages[0].dir, direction::server_to_client);
  EXPECT_EQ(payload_of(group, 1), text("out"));
}

TEST(group_collector, taking_the_groups_frees_the_limit_of_flows) {
  ingest::group_collector collector("stream", {.flows_limit = 1});
  for (const auto* client : {"192.0.2.1", "192.0.2.2"}) {
    const auto packet = ipv4(client, "192.0.2.9", 1, text("ping"));
    collector.add({.number = 1,
                   .link_type = 101,
                   .bytes = packet,
                   .wire_bytes = static_cast<std::uint32_t>(packet.size())});
    EXPECT_EQ(collector.take_groups().at(0)->flows.at(0).declared.name, "ICMP");
  }
  EXPECT_TRUE(collector.finish({}).report.rejected.empty());
}

}  // namespace
}  // namespace troupe::test
