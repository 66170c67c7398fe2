#include "actors/apps/detection/rules/condition_text.hpp"

#include <re2/re2.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <map>

#include "actors/apps/detection/base/feature.hpp"

namespace troupe::detection {
namespace {

// The labels of the shipped classifier (config/models/classifier.md), and then other names in logs.
constexpr std::string_view usual_protocols =
    "alicloud amongus avast bacnet bfcp bfd bgp bjnp beckhoffads bittorrent c1222 cpha "
    "cloudflarewarp collectd dcerpc dhcp dhcpv6 dicom dnp3 dns dnscrypt dtls dingtalk discord "
    "doip dropbox elasticsearch epicgames ethereum ethernetip fins fix flute ftp gtp gnutella "
    "haproxy hsrp http http2 iec60870 ieee-c37118 imap ipsec irc javarmi kafka kerberos kismet "
    "ldap ldp lisp llmnr mdns mms mqtt memcached merakicloud mining modbus mongodb mysql nat-pmp "
    "nats nfs ntp nano netbios neteasegames netflow oicq opc-ua ookla openvpn openwire oracle "
    "pfcp pop3 pptp ptpv2 postgresql quic rdp rip rmcp rtcp rtmp rtp rtsp rx radius radmin raknet "
    "redis ripeatlas roughtime s7comm s7commplus sd-rtn sip slp smb smtp snmp socks someip ssdp "
    "ssh stun saiasbus spotify steam syslog tds tftp tls trdp teamspeak telnet tencentgames "
    "threema thrift tocaboca tuyalp ubntac2 uftp ultrasurf vnc whatsapp wireguard worldofwarcraft "
    "xmpp xiaomi yojimbo zep zoom sflow "
    "bittorrent-dht dce_rpc enip ftp-data geneve gssapi ike krb krb5 ntlm pgsql rfb statsd vxlan "
    "websocket";

bool has_open_quote(std::string_view operand) {
  const bool is_opened = operand.starts_with('"') || operand.starts_with('\'');
  return is_opened && without_quotes(operand).size() == operand.size();
}

// Finds what is left of a second condition that did not divide the text, as `and (port = 53`.
bool has_further_condition(std::string_view operand) {
  static const RE2 joint(
      R"((?i)(?:\s(?:and|or)\s|&&|\s\|\|\s|,\s)[\s(]*(?:not\s+)?([a-z_]\w*)(\s+(?:not\s+)?(?:[=!]=|[<>]=?|contains|contains_hex|matches)\s|\s*[=!<>]|\s+(?:not\s+)?in\s))",
      RE2::Latin1);
  re2::StringPiece rest(operand.data(), operand.size());
  for (std::string subject, sign; RE2::FindAndConsume(&rest, joint, &subject, &sign);) {
    const bool is_spaced = sign.starts_with(' ') && sign.ends_with(' ') && !sign.ends_with("in ");
    if (is_spaced || !operations_of(tables::lower_case(subject)).empty()) return true;
  }
  return false;
}

bool is_like_domain(std::string_view text) {
  return std::ranges::all_of(as_bytes(text), [](std::uint8_t byte) {
    return std::isalnum(byte) != 0 || byte == '.' || byte == '-' || byte == '_';
  });
}

// The quotes around `"a" or "b"` look like those of one text.
bool has_joined_texts(std::string_view operand) {
  static const RE2 joined(R"((?i)^(?:"[^"]+"|'[^']+')\s+(?:and|or|&&|\|\|)\s)", RE2::Latin1);
  return RE2::PartialMatch(re2::StringPiece(operand.data(), operand.size()), joined);
}

// Other tools write bytes so: \x00, \r\n, or |0d 0a|.
bool has_spelled_bytes(std::string_view text) {
  static const RE2 bytes(R"(\\x[[:xdigit:]]{2}|\\r\\n|\|[[:xdigit:]]{2}(?: [[:xdigit:]]{2})*\|)",
                         RE2::Latin1);
  return RE2::PartialMatch(re2::StringPiece(text.data(), text.size()), bytes);
}

// In a class or an alternative, these characters do not keep a pattern from matching.
bool fits_no_domain(std::string_view pattern) {
  return pattern.find_first_of("[|") == pattern.npos &&
         (pattern.find_first_of(" /") != pattern.npos || pattern.find("\\\\") != pattern.npos);
}

// A pattern sees the name of the application alone.
std::optional<std::string> doubt_about_protocol_text(const comparison& test) {
  RE2::Options options(RE2::Latin1);
  options.set_log_errors(false);
  options.set_case_sensitive(false);
  options.set_literal(test.operation == "contains");
  const RE2 pattern(std::string(without_quotes(test.operand)), options);
  for (std::string_view names = usual_protocols; !names.empty();)
    if (RE2::PartialMatch(std::string(take_until(names, ' ')), pattern)) return std::nullopt;
  return "fits no usual name of a protocol; for tcp, udp and icmp, use `==` or `in`";
}

}  // namespace

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text = trimmed(text.substr(std::min(text.size(), part.size() + 1)));
  return trimmed(part);
}

std::string_view without_quotes(std::string_view text) {
  const bool is_quoted =
      text.size() > 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

std::string_view operations_of(std::string_view subject) {
  using tables::is_among;
  if (is_among(subject, "source target")) return "== != in";
  if (is_among(subject, "protocol domain")) return "== != in contains matches";
  if (is_among(subject, "request response payload")) return "contains contains_hex matches";
  if (find_feature(subject) || is_among(subject, "source_port target_port"))
    return "< <= > >= == != in";
  return {};
}

comparison::comparison(std::string_view text) : operand(trimmed(text)) {
  subject = take_until(operand, ' ');
  has_not = operand.starts_with("not ");
  if (has_not) take_until(operand, ' ');
  operation = take_until(operand, ' ');
}

bool comparison::is_complete() const {
  return !operand.empty() && tables::is_among(operation, operations_of(subject));
}

std::vector<std::vector<std::string_view>> split_condition(std::string_view text) {
  std::vector<std::vector<std::string_view>> alternatives(1);
  const char* begin = text.data();
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view before(begin, rest.data());
    const std::string word = tables::lower_case(take_until(rest, ' '));
    if (!tables::is_among(word, "and && or ||") || !comparison(rest).is_complete()) continue;
    const comparison left(before);
    if (!left.is_complete() || has_open_quote(left.operand)) continue;
    alternatives.back().push_back(before);
    if (word == "or" || word == "||") alternatives.emplace_back();
    begin = rest.data();
  }
  alternatives.back().emplace_back(begin, text.data() + text.size());
  return alternatives;
}

std::vector<std::uint8_t> transports_named(std::string_view name) {
  static const std::map<std::string_view, std::vector<std::uint8_t>> transports{
      {"tcp", {ip_tcp}},     {"udp", {ip_udp}},      {"icmp", {ip_icmp, ip_icmp6}},
      {"icmp6", {ip_icmp6}}, {"icmpv6", {ip_icmp6}}, {"ipv6-icmp", {ip_icmp6}},
      {"igmp", {2}},         {"gre", {47}},          {"esp", {50}},
      {"sctp", {132}}};
  const auto number = parse_number<std::uint8_t>(name);
  if (number && *number != 0 && *number != 255) return {*number};  // These two stand for unknown.
  return transports.contains(name) ? transports.at(name) : std::vector<std::uint8_t>{};
}

std::optional<std::string> doubt_about_name(std::string_view subject, std::string_view name) {
  if (subject == "domain") {
    if (is_like_domain(name)) return std::nullopt;
    return "is no usual domain; write one bare name, in ASCII (xn--) and without a port or a path";
  }
  if (tables::is_among(name, usual_protocols) || !transports_named(name).empty())
    return std::nullopt;
  if (tables::is_among(name, "https ssl")) return "is no name of a protocol here; write tls";
  return "is no usual name of a protocol, so only a log or a classifier of your own can give it";
}

std::optional<std::string> doubt_about_text(const comparison& test) {
  constexpr std::size_t max_opening_bytes = 512;
  const std::string_view text = without_quotes(test.operand);
  if (text.size() == test.operand.size() && has_further_condition(text))
    return "is taken for one text, but seems to have a further condition; give that a dash of its "
           "own, or put the text in quotes";
  if (test.operand.starts_with("“") || test.operand.starts_with("‘") ||
      test.operand.starts_with("„"))
    return "has typographic quotes, which count as part of the text; write plain ones";
  if (has_joined_texts(test.operand))
    return "is taken for one text; write a whole condition on each side of `and` and `or`";
  if (test.subject == "protocol") return doubt_about_protocol_text(test);
  if (test.subject == "domain" && test.operation == "matches" && fits_no_domain(text))
    return "asks for a space, a slash or a backslash, which no usual domain has; write the bare "
           "pattern, with | between alternatives";
  if (test.operation != "contains") return std::nullopt;
  if (test.subject == "domain" && !is_like_domain(text))
    return "is part of no usual domain; use `in` for several names, and `matches` for a pattern";
  if (has_spelled_bytes(text))
    return "is searched for letter by letter; for bytes, use `contains_hex` or `matches`";
  if (text.size() > max_opening_bytes) return "is longer than the 512 bytes that a flow keeps";
  return std::nullopt;
}

}  // namespace troupe::detection
