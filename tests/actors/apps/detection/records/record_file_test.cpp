#include "actors/apps/detection/records/record_file.hpp"

#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include <cmath>

#include "actors/apps/detection/records/log_fields.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

struct file_content {
  std::vector<flow_record> flows;
  std::string unused;
};

file_content content_of(std::string_view bytes, std::size_t piece = 7) {
  file_content out;
  record_file file([&](flow_record&& flow) { out.flows.push_back(std::move(flow)); });
  file.expect(as_bytes(bytes));
  for (std::size_t offset = 0; offset < bytes.size(); offset += piece)
    file.feed(as_bytes(bytes.substr(offset, piece)));
  out.unused = join(file.finish(), "; ", [](const unused_input& each) {
    return concat({std::to_string(each.messages), " ", each.reason});
  });
  return out;
}

constexpr std::string_view conn_header =
    "#fields\tts\tid.orig_h\tid.orig_p\tid.resp_h\tid.resp_p\tproto\tservice\tduration\t"
    "conn_state\thistory\torig_pkts\torig_ip_bytes\n";
constexpr std::string_view conn_line =
    "1700000000.25\t10.0.0.1\t40000\t10.0.0.2\t443\ttcp\tssl,http\t1.5\tS1\tShA\t2\t100";

std::string zeek_json(std::string_view members) {
  return concat({R"({"id.orig_h":"10.0.0.1","id.orig_p":40000,"id.resp_h":"10.0.0.2",)",
                 R"("id.resp_p":443,"proto":"tcp",)", members, "}"});
}

std::string json_string(std::string_view text) {
  std::string out = "\"";
  for (const char letter : text) out.append(letter == '"' ? "\\" : "").push_back(letter);
  return out + '"';
}

auto essence_of(const flow_record& flow) {
  return std::tuple(flow.key.source.text(), flow.key.target_port, flow.start.count(),
                    flow.end.count(), flow.protocol, flow.sent.bytes, flow.received.flags,
                    std::isnan(flow.received.packets));
}

TEST(record_file, each_spelling_of_a_connection_gives_the_same_record) {
  const std::string_view rest =
      R"(,"service":"ssl","duration":1.5,"conn_state":"S1","orig_ip_bytes":100)";
  const auto expected =
      std::tuple("10.0.0.1", 443, 1'700'000'000'250'000'000, 1'700'000'001'750'000'000, "tls",
                 100.0F, tcp_syn | tcp_ack, true);
  for (
      const std::string& text :
      {concat({conn_header, conn_line}),
       concat({"\xef\xbb\xbf", conn_header, conn_line, "\r\n\r\n"}),
       zeek_json(concat({R"("ts":1700000000.25)", rest})),
       zeek_json(concat({R"("ts":1700000000250)", rest})),
       concat({R"({"conn":)", zeek_json(concat({R"("ts":"2023-11-14T22:13:20.250000Z")", rest})),
               "}"}),
       concat(
           {"<134>Nov 14 22:13:25 tap zeek: ", zeek_json(concat({R"("ts":1700000000.25)", rest}))}),
       concat({R"({"result":)", zeek_json(concat({R"("ts":"1700000000.25")", rest})), "}"}),
       concat({R"({"time":5,"event":)", zeek_json(concat({R"("ts":1700000000.25)", rest})), "}"}),
       concat({R"({"@timestamp":"2024-01-01T00:00:00Z","message":)",
               json_string(zeek_json(concat({R"("ts":1700000000.25)", rest}))), "}"}),
       std::string(
           R"({"@timestamp":"2023-11-14T22:13:20.250Z","event":{"duration":1500000000},)"
           R"("source":{"ip":"10.0.0.1","bytes":100},"destination":{"ip":"10.0.0.2","port":443},)"
           R"("network":{"transport":"tcp","protocol":"ssl"},"zeek":{"connection":{"state":"S1"}}})"),
       std::string(
           R"({"event_type":"flow","src_ip":"10.0.0.1","dest_ip":"10.0.0.2","dest_port":443,)"
           R"("proto":"TCP","app_proto":"tls","icmp_type":null,"tcp":{"tcp_flags_tc":"12"},)"
           R"("flow":{"pkts_toserver":2,"bytes_toserver":128,"end":"2023-11-14T22:13:21.75",)"
           R"("start":"2023-11-14T23:13:20.250000+0100"}})")}) {
    const file_content content = content_of(text);
    EXPECT_NE(record_file::sniff(as_bytes(text)), "") << text;
    EXPECT_EQ(content.unused, "");
    EXPECT_EQ(essence_of(content.flows.at(0)), expected) << text;
  }
}

TEST(record_file, a_line_that_is_not_utf8_is_counted_and_the_others_are_read) {
  std::string row(conn_line);
  row.insert(row.find("ssl"), "\xe4");
  const auto event = [](std::string_view time, std::string_view service) {
    return zeek_json(
        concat({R"("conn_state":"S1","ts":)", time, R"(,"service":")", service, "\""}));
  };
  for (const std::string& text :
       {concat({conn_header, row, "\n", conn_line, "\n1700000009", conn_line.substr(10)}),
        concat({event("1", "ä"), "\n", event("5", "\xe4"), "\n", event("9", "ä")})}) {
    const file_content content = content_of(text, 1);
    EXPECT_EQ(content.flows.size(), 2U);
    EXPECT_EQ(content.unused,
              "1 lines that cannot be read, first line 2: it is not UTF-8; convert the file with "
              "`iconv -f ENCODING -t UTF-8`");
  }
}

TEST(record_file, questions_of_both_logs_have_their_name_and_type) {
  const file_content content = content_of(concat(
      {zeek_json(R"("ts":1,"query":"a\\x01.example","qtype":16,"rcode":0,"answers":["x","y"])"),
       "\n",
       R"({"event_type":"dns","timestamp":"2023-11-14T22:13:20Z","src_ip":"::1","dest_ip":"::2",)",
       R"("proto":"UDP","dns":{"type":"request","queries":[{"rrname":"b.example","rrtype":"MX"}]}})",
       "\n", R"({"event_type":"stats"})"}));
  const dns_question first = content.flows.at(0).dns.value();
  const dns_question second = content.flows.at(1).dns.value();
  EXPECT_EQ(std::tie(first.name, first.type, first.answers), std::tuple("a\x01.example", 16, 2.0F));
  EXPECT_EQ(std::tie(second.name, second.type), std::tuple("b.example", 15));
  EXPECT_EQ(content.unused, "1 events that are neither flows nor DNS questions");
}

TEST(record_file, the_logs_of_tls_and_http_give_only_names) {
  const std::string eve =
      R"({"timestamp":"2023-11-14T22:13:20Z","src_ip":"::1","dest_ip":"::2","host":"tap",)";
  std::vector<std::string> names;
  for (const flow_record& flow :
       content_of(concat({zeek_json(R"("ts":1,"server_name":"a.example")"), "\n",
                          zeek_json(R"("ts":2,"host":"b.example","uri":"http://b.example/x?y")"),
                          "\n", eve, R"("event_type":"tls","tls":{"sni":"c.example"}})", "\n", eve,
                          R"("event_type":"http","http":{"hostname":"d.example","url":"/"}})"}))
           .flows) {
    EXPECT_EQ(flow.kind, record_kind::names);
    names.push_back(concat({flow.server_name, "|", flow.http_host, flow.url}));
  }
  EXPECT_EQ(join(names, " "), "a.example| |b.example/x?y c.example| |d.example/");
}

TEST(record_file, the_host_and_message_of_a_shipper_do_not_spoil_those_of_the_sensor) {
  const std::string request = zeek_json(R"("ts":2,"host":"b.example","uri":"/")");
  for (const std::string& text :
       {concat({R"({"host":"tap","event":)", request, "}"}),
        concat({R"({"event":)", request, R"(,"host":"tap"})"}),
        concat({R"({"event":{"original":)", json_string(request), R"(},"message":"GET"})"})})
    EXPECT_EQ(content_of(text).flows.at(0).http_host, "b.example") << text;
}

TEST(record_file, a_message_that_zeek_has_seen_on_the_network_is_no_record) {
  const std::string forged = json_string(zeek_json(R"("ts":1,"conn_state":"S0")"));
  EXPECT_EQ(content_of(zeek_json(concat({R"("ts":1,"message":)", forged}))).unused,
            "1 events that are neither flows nor DNS questions");
}

TEST(record_file, each_table_gives_the_same_connection) {
  for (const std::string_view text :
       {"ts,te,td,sa,da,sp,dp,pr,flg,ipkt,ibyt\n"
        "2023-11-14 22:13:20,2023-11-14 "
        "22:13:22,2.000,10.0.0.2,10.0.0.1,443,40000,TCP,...AP.S.,4,900\n"
        "2023-11-14 22:13:20,2023-11-14 "
        "22:13:22,2.000,10.0.0.1,10.0.0.2,40000,443,TCP,...AP.S.,5,300\n"
        "Summary\nflows,bytes,packets\n2,1200,9\n",
        "firstSeen,duration,proto,srcAddr,srcPort,dstAddr,dstPort,packets,bytes\r\n"
        "2023-11-14 22:13:20.000,2.000,6,10.0.0.1,40000,10.0.0.2,443,5,300\r\n"
        "2023-11-14 22:13:20.000,2.000,6,10.0.0.2,443,10.0.0.1,40000,4,900\r\n",
        "StartTime,Dur,Proto,SrcAddr,Sport,Dir,DstAddr,Dport,State,TotPkts,TotBytes,SrcBytes,"
        "Label\n"
        "2023/11/14 22:13:20.000000,2,tcp,10.0.0.1,40000,   ->,10.0.0.2,443,SPA_SPA,9,1326,370,\n",
        "2 1 eni-1 10.0.0.2 10.0.0.1 443 40000 6 4 900 1700000000 1700000002 ACCEPT OK\n"
        "2 1 eni-1 10.0.0.1 10.0.0.2 40000 443 6 5 300 1700000001 1700000002 ACCEPT OK\n"
        "2 1 eni-2 10.0.0.1 10.0.0.2 40000 443 6 5 300 1699999990 1700000002 ACCEPT OK\n"}) {
    const file_content content = content_of(text);
    EXPECT_NE(record_file::sniff(as_bytes(text)), "") << text;
    EXPECT_EQ(content.unused, "");
    ASSERT_EQ(content.flows.size(), 1U) << text;
    const flow_record& flow = content.flows[0];
    EXPECT_EQ(
        std::tie(flow.key.target_port, flow.start, flow.end, flow.sent.bytes, flow.received.bytes),
        std::tuple(443, 1'700'000'000s, 1'700'000'002s, 300.0F, 900.0F))
        << text;
  }
}

TEST(record_file, the_state_of_argus_says_whether_an_attempt_was_answered) {
  const file_content content = content_of(
      "StartTime,Proto,SrcAddr,Sport,DstAddr,Dport,TotPkts,TotBytes,State\n"
      "1,tcp,::1,9,::2,1,2,120,REQ\n2,tcp,::1,9,::2,2,2,120,RST\n3,arp,::1,,::2,,1,60,INT\n");
  ASSERT_EQ(content.flows.size(), 2U);
  EXPECT_EQ(content.flows[0].received.packets, 0);
  EXPECT_EQ(content.flows[1].received.flags, tcp_rst | tcp_ack);
}

TEST(record_file, a_table_names_its_bad_cell_and_marks_what_was_rejected) {
  const file_content content = content_of(
      "start srcaddr dstaddr dstport protocol action log-status\n1 ::1 ::2 http 6 ACCEPT OK\n"
      "1 - - - - - NODATA\n1 ::1 ::2 22 6 REJECT OK\n");
  EXPECT_TRUE(content.flows.at(0).is_denied);
  EXPECT_NE(content.unused.find("line 2: dstport is 'http'"), std::string::npos) << content.unused;
  EXPECT_NE(content.unused.find("1 events"), std::string::npos);
}

// All values, or none if the line is rejected.
std::vector<std::string> json_values_of(const std::string& line) {
  log_fields fields;
  if (other_fields others; fields.read_json(line, others)) return {};
  std::vector<std::string> values;
  for (log_field_id field("ts"); field.index < log_field_names.size(); ++field.index)
    values.emplace_back(fields.text(field));
  return values;
}

TEST(log_fields, the_reader_of_flat_json_agrees_with_the_parser_after_any_change_of_one_byte) {
  const std::string flat =
      R"({"ts": 10.5,"proto":"", "proto":"tcp","query":"a b","rtt":0,"ttt":true,"service":false,)"
      R"("ur\u0069":"\/\ud83d\ude00ä","duration":1.999,"orig_bytes":9999999999999999999})";
  ASSERT_EQ(json_values_of(flat).at(0), "10.5");
  // Only the parser takes a line that begins with a byte order mark.
  const auto compare = [](const std::string& line) {
    EXPECT_EQ(json_values_of(line), json_values_of("\xef\xbb\xbf" + line)) << line;
  };
  for (std::size_t index = 0; index <= flat.size(); ++index) {
    compare(flat.substr(0, index));
    compare(std::string(flat).erase(index, 1));
    for (const char byte : std::string_view("{}[]\",:\\ .09-+ert\t\x7f\xff")) {
      compare(std::string(flat).insert(index, 1, byte));
      compare(std::string(flat).replace(index, 1, 1, byte));
    }
  }
}

TEST(record_file, a_bad_line_is_named_and_the_next_is_read) {
  for (const auto& [line, reason] : std::map<std::string, std::string>{
           {"1\t2", "it has 2 columns, and #fields names 12"},
           {R"({"ts":)", "the JSON is invalid at byte 7"},
           {zeek_json(R"("ts":1,"orig_pkts":-1)"), "orig_pkts is '-1'"},
           {zeek_json(R"("ts":"nan","orig_pkts":1)"), "ts is 'nan'"},
           {"1\t::1\t1\t::2\t2\ttcp \t-\t-\tS0\tS\t1\t60", "proto is 'tcp '"},
           {concat({R"({"a":)", std::string(40, '[')}), "the JSON has more than 32 levels"},
           {std::string(flow_log::max_line_bytes + 1, 'x'), "the line has more than 1 MiB"}}) {
    const file_content content = content_of(concat({conn_header, line, "\n", conn_line}));
    EXPECT_EQ(content.flows.size(), 1U);
    EXPECT_NE(content.unused.find(concat({"line 2: ", reason})), std::string::npos)
        << content.unused;
  }
}

std::string network_words(std::initializer_list<std::size_t> values) {
  std::string bytes;
  for (const std::size_t value : values)
    bytes += {static_cast<char>(value >> 8U), static_cast<char>(value)};
  return bytes;
}

std::string export_set(std::size_t id, std::initializer_list<std::size_t> words) {
  return network_words({id, 4 + 2 * words.size()}) + network_words(words);
}

std::string ipfix_message(const std::string& sets, std::size_t second = 1000) {
  return network_words({10, 16 + sets.size(), 0, second, 0, 0, 0, 0}) + sets;
}

// Addresses, ports, protocol, flags, packets, and a vendor's field of variable size.
std::string usual_template(std::size_t id = 256) {
  return ipfix_message(
      export_set(2, {id, 8, 8, 4, 12, 4, 7, 2, 11, 2, 4, 2, 6, 2, 2, 2, 0x8002, 65535, 0, 9}));
}

// The number of each host is its port as well.
std::string one_direction(std::size_t source, std::size_t target, std::size_t flags,
                          std::size_t second = 1000) {
  return ipfix_message(
      export_set(256, {0xa00, source, 0xa00, target, source, target, 6, flags, 3, 0x0177}), second);
}

TEST(netflow, directions_are_joined_and_the_side_with_the_syn_is_the_source) {
  const file_content content =
      content_of(usual_template() + one_direction(5000, 20, tcp_rst | tcp_ack) +
                 one_direction(20, 5000, tcp_syn) + one_direction(20, 5001, tcp_syn));
  ASSERT_EQ(content.flows.size(), 2U);
  EXPECT_EQ(content.flows[0].key.source.text(), "10.0.0.20");
  EXPECT_EQ(content.flows[0].received.packets, 3);
  EXPECT_EQ(content.flows[1].received.packets, 0);
}

TEST(netflow,
     a_direction_waits_60_seconds_and_the_other_is_unknown_if_the_exporter_never_has_both) {
  const auto after = [](std::size_t second) {
    return content_of(usual_template() + one_direction(5000, 20, tcp_syn) +
                      one_direction(1, 2, 0, second) + one_direction(20, 5000, tcp_rst, second))
        .flows.at(0)
        .received.packets;
  };
  EXPECT_EQ(after(1060), 3);
  EXPECT_TRUE(std::isnan(after(1061)));
}

TEST(netflow, data_waits_for_its_template_and_what_does_not_fit_is_counted) {
  std::string early;
  for (std::size_t port = 0; port <= netflow_reader::max_waiting_sets; ++port)
    early += one_direction(5000, port, tcp_syn);
  EXPECT_EQ(content_of(early).unused, "1025 sets of records whose template never came");
  const file_content content = content_of(early + usual_template());
  EXPECT_EQ(content.flows.size(), 1024U);
  EXPECT_EQ(content.unused, "1 sets of records whose template never came");
}

TEST(netflow, the_oldest_template_makes_room) {
  std::string templates;
  for (std::size_t id = 256; id < 256 + netflow_reader::max_templates; ++id)
    templates += usual_template(id);
  EXPECT_EQ(content_of(templates + one_direction(1, 2, 0), 5000).flows.size(), 1U);
  EXPECT_EQ(
      content_of(templates + usual_template(9999) + one_direction(1, 2, 0), 5000).flows.size(), 0U);
}

TEST(netflow, sampled_counts_are_scaled_and_carry_their_rate) {
  const std::string options = ipfix_message(export_set(3, {300, 3, 1, 149, 2, 305, 2, 306, 2}) +
                                            export_set(300, {1, 1, 99}));
  const flow_record flow =
      content_of(options + usual_template() + one_direction(1, 2, tcp_syn)).flows.at(0);
  EXPECT_EQ(flow.sent.packets, 300);
  EXPECT_EQ(std::tie(flow.sampling, flow.sent.flags), std::tuple(100.0F, tcp_syn));
}

TEST(netflow, each_sampler_has_its_own_rate_also_if_it_is_announced_late) {
  const std::string rates = ipfix_message(export_set(3, {300, 3, 1, 149, 2, 48, 2, 50, 2}) +
                                          export_set(300, {1, 1, 100, 1, 2, 500}));
  const std::string data = ipfix_message(export_set(2, {256, 4, 8, 4, 12, 4, 2, 2, 48, 2}) +
                                         export_set(256, {0xa00, 1, 0xa00, 9, 3, 1, 0xa00, 2, 0xa00,
                                                          9, 3, 2, 0xa00, 3, 0xa00, 9, 3, 7}));
  for (const std::string& bytes : {rates + data, data + rates}) {
    std::map<std::string, float> packets;
    record_order order([&](flow_record&& flow) {
      packets[concat({flow.key.source.text(), std::isnan(flow.sampling) ? "?" : ""})] =
          flow.sent.packets;
    });
    record_file file(order);
    file.feed(as_bytes(bytes));
    EXPECT_TRUE(file.finish().empty() && order.finish().empty());
    EXPECT_EQ(packets,
              (decltype(packets){{"10.0.0.1", 300}, {"10.0.0.2", 1500}, {"10.0.0.3?", 3}}));
  }
}

TEST(netflow, only_the_event_of_a_denial_marks_a_flow) {
  const file_content content =
      content_of(ipfix_message(export_set(2, {256, 3, 8, 4, 12, 4, 233, 2}) +
                               export_set(256, {0xa00, 1, 0xa00, 9, 3, 0xa00, 2, 0xa00, 9, 2})));
  EXPECT_TRUE(content.flows.at(0).is_denied);
  EXPECT_FALSE(content.flows.at(1).is_denied);
}

// Ethernet, IPv4 of 1,000 bytes, and the start of TCP from port 5000 to port 80.
std::string sampled_frame() {
  return network_words({0, 0,     1, 0,     0, 2,    0x800, 0x4500, 1000, 0, 0, 0x4006,
                        0, 0xa00, 1, 0xa00, 2, 5000, 80,    0,      0,    0, 0, 0x5000 | tcp_ack});
}

std::string sflow_datagram(std::size_t sequence) {
  return network_words({0, 5, 0, 1, 0xa00, 99, 0, 0, 0, sequence, 0, 7000, 0, 1}) +
         network_words({0, 1, 0, 104, 0, sequence, 0, 1, 0, 512, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1}) +
         network_words({0, 1, 0, 64, 0, 1, 0, 1018, 0, 4, 0, 48}) + sampled_frame();
}

TEST(packet_sample, the_samples_of_one_flow_add_up_and_a_repeated_one_counts_once) {
  const std::string bytes = sflow_datagram(1) + sflow_datagram(2) + sflow_datagram(2);
  EXPECT_EQ(record_file::sniff(as_bytes(bytes)), "sFlow");
  const file_content content = content_of(bytes);
  ASSERT_EQ(content.flows.size(), 1U);
  const flow_record& flow = content.flows[0];
  EXPECT_EQ(std::tie(flow.key.target_port, flow.start, flow.sent.packets, flow.sent.bytes,
                     flow.sent.flags),
            std::tuple(80, 7s, 1024.0F, 1'024'000.0F, tcp_ack));
  for (std::size_t size = 1; size < sflow_datagram(1).size(); ++size) {
    const file_content cut = content_of(bytes.substr(0, size));
    EXPECT_TRUE(cut.flows.empty() && !cut.unused.empty()) << size;
  }
}

TEST(packet_sample, a_section_of_a_frame_in_ipfix_is_a_flow) {
  const file_content content = content_of(ipfix_message(
      export_set(2, {256, 2, 34, 2, 315, 48}) + network_words({256, 54, 10}) + sampled_frame()));
  EXPECT_EQ(content.flows.at(0).sent.bytes, 10'000);
}

TEST(netflow, an_uptime_that_wraps_within_a_flow_gives_the_right_times) {
  const flow_record flow = content_of(network_words({9, 2, 0, 500, 0, 1000, 0, 0, 0, 0}) +
                                      export_set(0, {256, 4, 8, 4, 12, 4, 22, 4, 21, 4}) +
                                      export_set(256, {0xa00, 1, 0xa00, 2, 0xffff, 0xffff, 0, 100}))
                               .flows.at(0);
  EXPECT_EQ(flow.start, 999'499ms);
  EXPECT_EQ(flow.end, 999'600ms);
}

TEST(netflow, a_message_that_is_cut_anywhere_gives_no_flow_and_is_reported) {
  const std::string message = one_direction(1, 2, tcp_syn);
  for (std::size_t size = 1; size < message.size(); ++size) {
    const file_content content = content_of(usual_template() + message.substr(0, size));
    EXPECT_TRUE(content.flows.empty() && !content.unused.empty()) << size;
  }
}

}  // namespace
}  // namespace troupe::detection
