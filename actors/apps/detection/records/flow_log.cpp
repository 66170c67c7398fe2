#include "actors/apps/detection/records/flow_log.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <map>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/records/content_rows.hpp"
#include "actors/apps/detection/records/zeek_columns.hpp"

namespace troupe::detection {
namespace {

constexpr std::uint8_t unknown_transport = 255;

std::uint8_t logged_transport(log_fields& line, const address& source) {
  const std::string_view name = line.text("proto");
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  };
  if (name.empty() || !std::ranges::all_of(name, is_plain))
    line.reject("proto", "a name such as tcp");
  if (equal_ignoring_case(name, "tcp")) return ip_tcp;
  if (equal_ignoring_case(name, "udp")) return ip_udp;
  if (equal_ignoring_case(name, "icmp") || equal_ignoring_case(name, "ipv6-icmp"))
    return source.is_v4() ? ip_icmp : ip_icmp6;
  return parse_number<std::uint8_t>(line.has("ip_proto") ? line.text("ip_proto") : name)
      .value_or(unknown_transport);
}

// Zeek lists the methods of a login beside the protocol that carries them, as in "gssapi,smb,krb".
std::string logged_protocol(std::string_view names) {
  static const std::map<std::string_view, std::string_view> own_names{
      {"ssl", "tls"},       {"dce_rpc", "dcerpc"}, {"krb", "kerberos"}, {"krb_tcp", "kerberos"},
      {"krb5", "kerberos"}, {"ldap_tcp", "ldap"},  {"ldap_udp", "ldap"}};
  while (names.starts_with("gssapi,") || names.starts_with("ntlm,") || names.starts_with("krb,"))
    names.remove_prefix(names.find(',') + 1);
  const std::string_view first = names.substr(0, std::min<std::size_t>(names.find(','), 32));
  if (first == "failed" || first == "unknown" || first.starts_with('-')) return {};
  const auto known = own_names.find(first);
  return std::string(known == own_names.end() ? first : known->second);
}

// A capital letter stands for a packet of the source. A state stands for its shortest history.
void set_flags_from_history(flow_record& flow, std::string_view history, std::string_view state) {
  static const std::map<std::string_view, std::string_view> histories{
      {"S0", "S"},      {"S1", "ShA"},   {"SF", "ShAFf"},  {"REJ", "Sr"},
      {"S2", "ShAF"},   {"S3", "ShAf"},  {"RSTO", "ShAR"}, {"RSTR", "ShAr"},
      {"RSTOS0", "SR"}, {"RSTRH", "hr"}, {"SH", "SF"},     {"SHR", "hf"}};
  if (history.empty() && histories.contains(state)) history = histories.at(state);
  if (history.empty()) return;
  constexpr std::string_view letters = "SHADFRshadfr";
  constexpr std::array<std::uint8_t, 6> flags{tcp_syn,           tcp_syn | tcp_ack, tcp_ack,
                                              tcp_psh | tcp_ack, tcp_fin,           tcp_rst};
  std::array<unsigned, 2> sides{};
  for (const char letter : history) {
    const std::size_t index = letters.find(letter);
    if (index == std::string_view::npos) continue;
    sides.at(index / flags.size()) |= flags[index % flags.size()];
  }
  flow.sent.flags = static_cast<std::uint8_t>(sides[0]);
  flow.received.flags = static_cast<std::uint8_t>(sides[1]);
}

void read_zeek_connection(log_fields& line, flow_record& flow) {
  flow.end = flow.start + line.interval("duration");
  flow.protocol = logged_protocol(line.text("service"));
  flow.sent = {line.count("orig_pkts"), line.count("orig_ip_bytes"), line.count("orig_bytes")};
  flow.received = {line.count("resp_pkts"), line.count("resp_ip_bytes"), line.count("resp_bytes")};
  const std::string_view history = line.text("history");
  if (flow.key.transport == ip_tcp) set_flags_from_history(flow, history, line.text("conn_state"));
  // Zeek does not count packets with a bad checksum, as all are that a host with offloading sends.
  if (flow.sent.packets == 0 && history.find('C') != std::string_view::npos) flow.sent = {};
  if (flow.received.packets == 0 && history.find('c') != std::string_view::npos) flow.received = {};
}

void read_zeek_question(log_fields& line, flow_record& flow) {
  flow.kind = record_kind::dns_message;
  flow.protocol = "dns";
  flow.end = flow.start + line.interval("rtt");
  flow.dns =
      dns_question{logged_dns_name(line.text("query")), line.word("qtype"), line.byte("rcode")};
  if (line.has("rtt"))
    flow.response_seconds = std::chrono::duration<float>(flow.end - flow.start).count();
  if (line.has("rcode")) flow.dns->answers = 0;
  if (line.has("answers"))
    flow.dns->answers = static_cast<float>(std::ranges::count(line.text("answers"), ',') + 1);
  flow.dns->addresses = logged_addresses(line.text("answers"));
}

void set_alert(flow_record& flow, outside_alert alert) {
  constexpr std::size_t max_alert_text_bytes = 300;
  for (std::string* text : {&alert.id, &alert.text, &alert.category})
    text->resize(std::min(text->size(), max_alert_text_bytes));
  flow.kind = record_kind::alert;
  flow.end = flow.start;
  flow.alert = std::make_shared<const outside_alert>(std::move(alert));
}

// A notice may have a connection, only the host that it is about, or no host at all.
bool read_zeek_notice(log_fields& line, flow_record& flow) {
  if (!line.has("src") && !line.has("id.orig_h")) return false;
  flow.start = line.time("ts");
  if (line.has("id.orig_h")) {
    flow.key = {.source = line.host("id.orig_h"),
                .target = line.host("id.resp_h"),
                .source_port = line.word("id.orig_p"),
                .target_port = line.word("id.resp_p")};
  } else if (line.has("dst")) {
    flow.key.target = line.host("dst");
  }
  if (line.has("src") && line.host("src") == flow.key.target) flow.key = opposite_of(flow.key);
  if (line.has("src")) flow.key.source = line.host("src");
  if (line.has("proto")) flow.key.transport = logged_transport(line, flow.key.source);
  set_alert(flow, {"zeek", std::string(line.text("note")), std::string(line.text("msg"))});
  return true;
}

bool read_zeek_record(log_fields& line, bool has_all_columns, flow_record& flow) {
  if (line.has("note")) return read_zeek_notice(line, flow);
  const bool is_connection =
      line.has("conn_state") || line.has("orig_pkts") || line.has("orig_bytes");
  if (!is_connection && !line.has("query")) return read_zeek_content(line, has_all_columns, flow);
  flow.start = line.time("ts");
  flow.key = {.source = line.host("id.orig_h"),
              .target = line.host("id.resp_h"),
              .source_port = line.word("id.orig_p"),
              .target_port = line.word("id.resp_p")};
  flow.key.transport = logged_transport(line, flow.key.source);
  (is_connection ? read_zeek_connection : read_zeek_question)(line, flow);
  return true;
}

void read_eve_flow(log_fields& line, flow_record& flow) {
  flow.start = line.time("flow.start");
  flow.end = line.has("flow.end") ? std::max(flow.start, line.time("flow.end")) : flow.start;
  flow.protocol = logged_protocol(line.text("app_proto"));
  const auto side = [&](log_field_id packets, log_field_id frame_bytes, log_field_id flags) {
    constexpr float ethernet_bytes = 14;
    const float bytes = line.count(frame_bytes) - ethernet_bytes * line.count(packets);
    return flow_side{.packets = line.count(packets),
                     .bytes = bytes >= 0 ? bytes : missing,
                     .flags = line.byte(flags, 16)};
  };
  flow.sent = side("flow.pkts_toserver", "flow.bytes_toserver", "tcp.tcp_flags_ts");
  flow.received = side("flow.pkts_toclient", "flow.bytes_toclient", "tcp.tcp_flags_tc");
  // A flow that Suricata has not tracked from its handshake has no flags.
  if (flow.sent.flags == 0 && flow.received.flags == 0) flow.sent.flags = flow.received.flags = {};
}

void read_eve_question(log_fields& line, flow_record& flow) {
  static const std::map<std::string_view, std::uint16_t> types{
      {"A", 1},   {"NS", 2},   {"CNAME", 5}, {"SOA", 6},  {"NULL", 10},  {"PTR", 12},
      {"MX", 15}, {"TXT", 16}, {"AAAA", 28}, {"SRV", 33}, {"HTTPS", 65}, {"ANY", 255}};
  const std::string_view type = line.text("dns.rrtype");
  flow.kind = record_kind::dns_message;
  flow.protocol = "dns";
  flow.start = flow.end = line.time("timestamp");
  flow.dns = dns_question{
      logged_dns_name(line.text("dns.rrname")),
      types.contains(type) ? types.at(type) : parse_number<std::uint16_t>(type).value_or(0)};
}

// An alert has the addresses of the packet that has matched. Before version 7 it does not say who began the flow.
void read_eve_alert(log_fields& line, flow_record& flow) {
  const std::string_view text = line.text("alert.signature");
  outside_alert alert{
      .engine = "suricata",
      .id = std::string(line.text("alert.signature_id")),
      .text = std::string(text),
      .category = std::string(line.text("alert.category")),
      .priority = line.byte("alert.severity").value_or(0),
      .is_informational = line.text("alert.metadata.signature_severity") == "Informational" ||
                          text.starts_with("ET INFO ") || text.starts_with("ET POLICY "),
      .is_response = line.has("direction") ? line.text("direction") == "to_client"
                                           : looks_like_response(flow.key)};
  if (line.has("alert.source.ip")) alert.attacker = line.host("alert.source.ip");
  if (alert.is_response) flow.key = opposite_of(flow.key);
  flow.start = line.time("timestamp");
  flow.protocol = logged_protocol(line.text("app_proto"));
  set_alert(flow, std::move(alert));
}

bool read_eve_record(log_fields& line, flow_record& flow) {
  const bool is_question = line.text("event_type") == "dns" &&
                           (line.text("dns.type") == "query" || line.text("dns.type") == "request");
  // An alert on a broken frame has no addresses. Troupe's own would come back for ever.
  const bool is_alert = line.text("event_type") == "alert" && line.has("src_ip") &&
                        !line.text("alert.signature").starts_with("TROUPE ");
  if (!is_question && !is_alert && line.text("event_type") != "flow")
    return read_eve_content(line, flow);
  const bool is_icmp = line.has("icmp_type");
  flow.key = {.source = line.host("src_ip"),
              .target = line.host("dest_ip"),
              .source_port = is_icmp ? line.word("icmp_type") : line.word("src_port"),
              .target_port = is_icmp ? line.word("icmp_code") : line.word("dest_port")};
  flow.key.transport = logged_transport(line, flow.key.source);
  const auto read_traffic = is_question ? read_eve_question : read_eve_flow;
  (is_alert ? read_eve_alert : read_traffic)(line, flow);
  return true;
}

// syslog puts a time, a host and a tag in front of the object.
std::string_view without_syslog_header(std::string_view line, char separator) {
  if (line.starts_with('{') || !line.ends_with('}')) return line;
  const std::size_t start = std::min(line.find('{'), line.find(separator));
  return start != std::string_view::npos && line[start] == '{' ? line.substr(start) : line;
}

// The line that a shipper has kept is preferred, because its own fields are rounded or renamed.
bool wraps_a_line(const log_fields& line) {
  const std::string_view message = line.text("message");
  if (message.empty()) return false;
  const bool has_own = line.has("id.orig_h") || line.has("event_type");
  // Zeek has messages of its own, and anybody on the network can write those of its syslog.log.
  const bool is_unshipped = line.has("ts") && !line.has("host") && !line.has("@timestamp");
  if (is_unshipped && (has_own || !message.ends_with('}'))) return false;
  return !has_own ||
         (message.ends_with('}') && (message.find("orig_h\"") != std::string_view::npos ||
                                     message.find("\"event_type\"") != std::string_view::npos));
}

bool is_splunk_csv_header(std::string_view line) {
  std::string names = concat({",", line, ","});
  std::erase(names, '"');
  return names.find(",_raw,") != std::string::npos || names.find(",_time,") != std::string::npos;
}

error check_log_layout(std::string_view line) {
  if (line.starts_with('['))
    return {errc::bad_input, "it begins a JSON array; write one object a line with jq -c '.[]'"};
  if (line == "{")
    return {errc::bad_input, "the object has several lines; write one object a line with jq -c ."};
  return {};
}

// Arrays and Splunk's CSV are recognised so that the reader can name the remedy.
std::string_view sniff_wrapped_log(std::string_view head) {
  const auto has = [&](std::string_view part) { return head.find(part) != std::string_view::npos; };
  if (head.substr(std::min(head.size(), head.find_first_not_of("[ \t\r\n"))).starts_with('{')) {
    if (has("orig_h\\\"") || has("\\tid.orig_h\\t") || (has("\"zeek") && has("\"@timestamp\"")))
      return "Zeek log";
    return has("\\\"event_type\\\"") && has("dest_ip") ? "Suricata EVE" : "";
  }
  if (!is_splunk_csv_header(head.substr(0, head.find_first_of("\r\n")))) return {};
  if (has("orig_h") || has("zeek") || has("bro:") || has("bro_")) return "Zeek log";
  return has("event_type") || has("suricata") ? "Suricata EVE" : "";
}

}  // namespace

std::string_view flow_log::sniff(std::string_view head) {
  head = trimmed(tables::without_mark(head));
  if (tables::zeek_table::begins_log(head.substr(0, head.find_first_of("\r\n")))) return "Zeek log";
  const auto has = [&](std::string_view part) { return head.find(part) != std::string_view::npos; };
  // Such text may also be the payload in a capture.
  if (!head.starts_with('{') && head.find('\0') != std::string_view::npos) return {};
  if (has("\"note\":") && has("\"ts\":") && has("::")) return "Zeek log";
  if (has("\"ts\":") && has("\"certificate.issuer\":")) return "Zeek log";
  if (has("orig_h\"") || has("\tid.orig_h\t") || has(";id.orig_h;")) return "Zeek log";
  if (const std::string_view format = sniff_wrapped_log(head); !format.empty()) return format;
  return has("\"event_type\"") && (has("\"dest_ip\"") || has("\"stats\"")) ? "Suricata EVE" : "";
}

result<flow_log::line_kind> flow_log::read_line(std::string_view line, const record_sink& sink,
                                                other_fields& others) {
  return read_content(line, sink, others, false);
}

result<flow_log::line_kind> flow_log::read_content(std::string_view line, const record_sink& sink,
                                                   other_fields& others, bool is_unwrapped) {
  const std::size_t size = line.size();
  line = tables::without_mark(line);
  if (error problem = check_log_layout(trimmed(line))) return problem;
  if (size > max_line_bytes) return error{errc::too_large, "the line has more than 1 MiB"};
  while (line.ends_with('\r') || line.ends_with(' ')) line.remove_suffix(1);
  const std::string_view content = without_syslog_header(trimmed(line), table_.separator());
  if (read_header(content)) return line_kind::header;
  fields_.clear();
  others.clear();
  if (error problem = content.starts_with('{') ? fields_.read_json(content, others)
                                               : read_columns(line, others))
    return problem;
  if (!is_unwrapped && wraps_a_line(fields_))
    return read_content(std::string(fields_.text("message")), sink, others, true);
  fields_.adopt_shipped_times();
  const bool is_eve = fields_.has("event_type");
  if (!is_eve && !fields_.has("ts"))
    return error{errc::bad_input, "it has neither Zeek's ts nor Suricata's event_type"};
  flow_record flow;
  const bool has_all_columns = has_content_columns_ || content.starts_with('{');
  if (!(is_eve ? read_eve_record(fields_, flow) : read_zeek_record(fields_, has_all_columns, flow)))
    return line_kind::other_event;
  if (fields_.problem()) return fields_.problem();
  if (!is_eve) others.remove_if(is_unneeded_zeek_column);
  sink(std::move(flow));
  return line_kind::record;
}

bool flow_log::read_header(std::string_view line) {
  const tables::zeek_table::line_kind kind = table_.read_header(line);
  if (kind != tables::zeek_table::line_kind::names)
    return kind != tables::zeek_table::line_kind::row;
  columns_.clear();
  for (const std::string& name : table_.names()) columns_.push_back(log_fields::index_of(name));
  const auto has = [&](log_field_id field) {
    return std::ranges::count(columns_, field.index) > 0;
  };
  has_content_columns_ = has("server_name") || (has("user_agent") && has("referrer"));
  return true;
}

error flow_log::read_columns(std::string_view line, other_fields& others) {
  if (columns_.empty() && is_splunk_csv_header(line))
    return {errc::bad_input, "it is the header of Splunk's CSV; export the search as JSON"};
  if (columns_.empty())
    return {errc::bad_input, "it is no JSON object, and no line #fields comes before it"};
  if (error problem = table_.read_row(line)) return problem;
  for (std::size_t column = 0; column < columns_.size(); ++column) {
    const std::string_view cell = table_.cells()[column];
    const std::optional<std::size_t>& index = columns_[column];
    if (cell.empty()) continue;
    index ? fields_.set(*index, cell) : others.add(table_.names()[column], cell);
  }
  return {};
}

}  // namespace troupe::detection
