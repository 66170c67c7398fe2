// The output of tshark -T json, jsonraw and ek. It can be far larger than memory, and only a few keys are needed,
// so they are picked from the lines.
#include <arpa/inet.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <map>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

using packet_fields = std::map<std::string, std::string>;

constexpr std::uint32_t link_raw_ip = 101;

// Wireshark has its own numbers for link types (wiretap/wtap.h). Those that carry IP are recognised anyway.
constexpr std::pair<std::string_view, std::uint32_t> link_types[] = {
    {"1", 1},      // Ethernet
    {"23", 127},   // radiotap
    {"25", 113},   // Linux cooked
    {"99", 201},   // Bluetooth HCI
    {"104", 195},  // 802.15.4
    {"115", 220},  // usbmon
    {"125", 227},  // CAN
    {"127", 230},  // 802.15.4 without checksum
    {"152", 249},  // USBPcap
    {"159", 254},  // Bluetooth monitor
};

// Without -x, tshark shows the bytes of the payload only. The headers are made again from their fields.
byte_string rebuild_packet(packet_fields& fields) {
  const auto number = [&](const char* name) {
    return std::strtoull(fields[name].c_str(), nullptr, 0);
  };
  const bool is_tcp = fields.contains("seq");
  const bool is_ipv6 = fields["src"].find(':') != std::string::npos;
  const auto payload = hex_bytes(fields["payload"]);
  const auto size = payload.size() + (is_tcp ? 20 : 8);
  const std::uint64_t protocol = is_tcp ? 6 : 17;
  byte_string packet;
  const auto append =
      [&](std::initializer_list<std::pair<std::uint64_t, unsigned>> values_and_widths) {
        for (const auto& [value, width] : values_and_widths) append_number(packet, value, width);
      };
  if (is_ipv6) {
    append({{0x6000'0000, 4}, {size, 2}, {protocol, 1}, {0, 1}});
  } else {
    append({{0x4500, 2}, {size + 20, 2}, {0, 5}, {protocol, 1}, {0, 2}});
  }
  for (const auto* name : {"src", "dst"}) {
    std::array<std::uint8_t, 16> address{};
    if (::inet_pton(is_ipv6 ? AF_INET6 : AF_INET, fields[name].c_str(), address.data()) != 1)
      return {};
    packet.insert(packet.end(), address.begin(), address.begin() + (is_ipv6 ? 16 : 4));
  }
  append({{number("srcport"), 2}, {number("dstport"), 2}});
  if (is_tcp) {
    append({{number("seq"), 4}, {number("ack"), 4}, {0x50, 1}, {number("flags"), 1}, {0, 6}});
  } else {
    append({{size, 2}, {0, 2}});
  }
  packet.insert(packet.end(), payload.begin(), payload.end());
  return packet;
}

// Returns no bytes if tshark shows the setup packet only by the meaning of its parts.
byte_string usb_setup(packet_fields& fields) {
  byte_string setup;
  for (const std::string_view name : {"bmRequestType", "bRequest", "wValue", "wIndex", "wLength"}) {
    const auto found = fields.find(std::string(name));
    if (found == fields.end()) return {};
    const auto value = std::strtoul(found->second.c_str(), nullptr, 0);
    setup.push_back(static_cast<std::uint8_t>(value));
    if (name[0] == 'w') setup.push_back(static_cast<std::uint8_t>(value >> 8U));
  }
  return setup;
}

// Leaves the record without bytes if tshark does not show them. Returns false if the transfer has none.
bool rebuild_usb_transfer(packet_fields& fields, log_record& record) {
  static const RE2 address(R"((\d{1,5})\.(\d{1,3})\.(\d{1,2}))", RE2::Latin1);
  usb_event event{.is_from_device = fields["dst"] == "host", .setup = usb_setup(fields)};
  for (const char* name :
       {"capdata", "data", "data_fragment", "Response", "in_payload", "out_payload"})
    if (record.bytes.empty()) record.bytes = hex_bytes(fields[name]);
  const bool has_setup = fields.contains("bmRequestType");
  if (record.bytes.empty() && event.setup.empty())
    return has_setup || std::strtoul(fields["data_len"].c_str(), nullptr, 10) > 0;
  record.may_be_packet = false;
  record.link_type.reset();
  if (RE2::FullMatch(fields[event.is_from_device ? "src" : "dst"], address, &event.bus,
                     &event.device, &event.endpoint))
    wrap_as_usb_transfer(record, event);
  return true;
}

class tshark_parser final : public log_parser {
 public:
  tshark_parser() {
    output_.form = "tshark JSON";
    output_.evidence = data_evidence::signature;
    output_.note("the fields that tshark derived from the packets were passed over");
  }

  void add(std::string_view line, std::uint64_t number) override {
    static const RE2 field(
        R"re("(?:(layers)|(?:frame|ip|ipv6|tcp|udp)(?:\.|_frame_|_ip_|_ipv6_|_tcp_|_udp_)(time_epoch|encap_type|src|dst|srcport|dstport|seq|ack|flags|payload)|(frame_raw)|(?:usb(?:hid|com)?[._])+(?:setup[._]|control[._]|data[._])?(src|dst|capdata|data|data_fragment|data_len|Response|in_payload|out_payload|bmRequestType|bRequest|wValue|wIndex|wLength))": ?\[?(?:"([^"]*)")?)re",
        RE2::Latin1);
    static const RE2 first_element(R"re(^\s*"([^"]*)")re", RE2::Latin1);
    if (!open_list_.empty())
      RE2::PartialMatch(re2_text(line), first_element, &fields_[std::exchange(open_list_, {})]);
    std::string new_packet;
    std::string name;
    std::string raw_name;
    std::string usb_name;
    std::string value;
    for (re2::StringPiece rest(re2_text(line));
         RE2::FindAndConsume(&rest, field, &new_packet, &name, &raw_name, &usb_name, &value);) {
      if (!new_packet.empty()) {
        finish();
        first_line_ = number;
        continue;
      }
      if (!usb_name.empty()) fields_.try_emplace("usb");
      name += raw_name + usb_name;
      fields_[name] = value;  // In a tunnel, the innermost layer comes last.
      if (rest.empty() && line.ends_with('[')) open_list_ = name;
    }
  }

  void finish() override {
    auto fields = std::exchange(fields_, {});
    if (first_line_ == 0) return;
    log_record record{
        .bytes = hex_bytes(fields["frame_raw"]), .line = first_line_, .may_be_packet = true};
    if (fields.contains("time_epoch"))
      record.seconds = std::strtod(fields["time_epoch"].c_str(), nullptr);
    for (const auto& [number, link_type] : link_types)
      if (fields["encap_type"] == number) record.link_type = link_type;
    if (record.bytes.empty() && fields.contains("srcport")) {
      record.bytes = rebuild_packet(fields);
      record.link_type = link_raw_ip;
    }
    if (record.bytes.empty() && fields.contains("usb") && !rebuild_usb_transfer(fields, record))
      return;
    if (record.bytes.empty())
      return output_.bad_lines.push_back(
          {first_line_, "a packet without its bytes; export it with tshark -x"});
    output_.records.push_back(std::move(record));
  }

 private:
  packet_fields fields_;
  std::string open_list_;  // the key whose value is on the next line
  std::uint64_t first_line_ = 0;
};

}  // namespace

parser_ptr make_tshark_json(sample_lines sample, const parser_options& /*options*/) {
  if (std::ranges::none_of(sample,
                           [](const auto& line) { return line.find("\"layers\":") != line.npos; }))
    return nullptr;
  return std::make_unique<tshark_parser>();
}

}  // namespace troupe::logs
