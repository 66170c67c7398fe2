// The numbers are from the registries of IANA and IEEE.
#include "actors/apps/discovery/ingest/header_numbers.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::ingest {
namespace {

struct registered_number {
  std::uint32_t number;
  std::string_view name;
};

constexpr registered_number ip_protocols[] = {
    {1, "ICMP"},    {2, "IGMP"},   {8, "EGP"},    {9, "IGRP"},      {33, "DCCP"},
    {46, "RSVP"},   {47, "GRE"},   {50, "IPSec"}, {51, "IPSec"},    {54, "NHRP"},
    {58, "ICMPv6"}, {88, "EIGRP"}, {89, "OSPF"},  {103, "PIM"},     {108, "IPComp"},
    {112, "VRRP"},  {113, "PGM"},  {115, "L2TP"}, {136, "UDP-Lite"}};

constexpr registered_number ether_types[] = {{0x0806, "ARP"},
                                             {0x0842, "Wake-on-LAN"},
                                             {0x22f0, "AVTP"},
                                             {0x8035, "RARP"},
                                             {0x809b, "AppleTalk"},
                                             {0x8137, "IPX"},
                                             {0x8808, "MAC Control"},
                                             {0x8809, "Slow Protocols"},
                                             {0x8863, "PPPoE Discovery"},
                                             {0x888e, "EAPOL"},
                                             {0x8892, "PROFINET"},
                                             {0x88a2, "AoE"},
                                             {0x88a4, "EtherCAT"},
                                             {0x88ab, "POWERLINK"},
                                             {0x88b8, "GOOSE"},
                                             {0x88ba, "Sampled Values"},
                                             {0x88cc, "LLDP"},
                                             {0x88cd, "SERCOS III"},
                                             {0x88e1, "HomePlug AV"},
                                             {0x88e3, "MRP"},
                                             {0x88e5, "MACsec"},
                                             {0x88f7, "PTPv2"},
                                             {0x8902, "CFM"},
                                             {0x8906, "FCoE"},
                                             {0x892f, "HSR"},
                                             {0x893a, "IEEE 1905"},
                                             {0x9000, "Loopback"}};

constexpr registered_number llc_services[] = {
    {0x42, "STP"}, {0x82, "BACnet"}, {0xe0, "IPX"}, {0xf0, "NetBIOS"}, {0xfe, "OSI"}};

constexpr registered_number ppp_protocols[] = {
    {0x8021, "IPCP"}, {0x8057, "IPV6CP"}, {0x80fd, "CCP"}, {0xc021, "LCP"},
    {0xc023, "PAP"},  {0xc223, "CHAP"},   {0xc227, "EAP"}};

constexpr registered_number sctp_protocols[] = {
    {1, "IUA"},   {2, "M2UA"},  {3, "M3UA"},   {4, "SUA"},   {5, "M2PA"},  {7, "H.248"},
    {18, "S1AP"}, {19, "RUA"},  {20, "HNBAP"}, {25, "NBAP"}, {27, "X2AP"}, {46, "Diameter"},
    {60, "NGAP"}, {61, "XnAP"}, {62, "F1AP"},  {64, "E1AP"}};

// `hex_digits` is 0 for numbers that are written in decimal.
declared_protocol look_up(std::span<const registered_number> registry, std::string_view field,
                          std::uint32_t number, std::size_t hex_digits = 0) {
  const auto entry = std::ranges::find(registry, number, &registered_number::number);
  if (entry == registry.end()) return {};
  return {std::string(entry->name),
          concat({"the header has ", field, hex_digits > 0 ? " 0x" : " ",
                  hex_digits > 0 ? hex_number(number, hex_digits) : std::to_string(number)})};
}

}  // namespace

declared_protocol declared_protocol_of(const conversation& flow) {
  const auto& key = flow.key;
  if (!flow.tunnel_protocol.empty())
    return {std::string(flow.tunnel_protocol),
            "the tunnel was opened; the flows inside are listed too"};
  if (key.l4 == transport::raw_ip) return look_up(ip_protocols, "IP protocol", key.number);
  if (key.l4 == transport::ppp) return look_up(ppp_protocols, "PPP protocol", key.number, 4);
  if (key.l4 == transport::ethernet)
    return key.number < min_ether_type ? look_up(llc_services, "LLC service", key.number, 2)
                                       : look_up(ether_types, "EtherType", key.number, 4);
  if (flow.sctp)
    return look_up(sctp_protocols, "SCTP payload protocol", flow.sctp->payload_protocol);
  if (key.channel == "HCI") return {"HCI", "the header has the packet type of commands or events"};
  if (key.channel.starts_with("handle "))
    return {"HCI", "the header has a handle that no connection has"};
  if (key.channel == "ATT") return {"ATT", "the header has L2CAP channel 4"};
  return {};
}

}  // namespace troupe::ingest
