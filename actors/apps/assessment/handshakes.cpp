#include "actors/apps/assessment/handshakes.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::assessment {
namespace {

// A handshake record up to the version of its hello: RFC 5246 section 7.4.1, RFC 6347 section 4.
constexpr std::string_view client_hello = R"(\x16\x03[\x00-\x03]..\x01\x00..)";
constexpr std::string_view server_hello = R"(\x16\x03[\x00-\x03]..\x02\x00..)";
constexpr std::string_view dtls_server_hello =
    R"(^\x16\xfe[\xfd\xff]\x00\x00.{8}\x02.{5}\x00\x00\x00...)";
constexpr std::string_view snmp_message = R"(^\x30(?:[\x00-\x7f]|\x81.|\x82..)\x02\x01)";
constexpr std::string_view smb_frame = R"(\x00[\x00\x01]..)";

struct version_rule {
  byte_pattern pattern;
  point weakness;
};

version_rule obsolete(std::string_view start, std::string_view version, severity level,
                      const char* field, const char* evidence) {
  return {
      byte_pattern(concat({start, version})),
      {.check = check_id::obsolete_version, .level = level, .field = field, .evidence = evidence}};
}

void assess_cipher(const byte_run& run, group_assessment& report) {
  static const byte_pattern session_length(
      concat({"(?:", server_hello, R"(\x03[\x00-\x03]|)", dtls_server_hello,
              R"(\xfe[\xfd\xff]).{32}([\x00-\x20]))"}));
  // The suites *_WITH_NULL_*, and those of TLS 1.3 that only check integrity.
  constexpr auto null_suites = std::to_array<std::size_t>(
      {0x01, 0x02, 0x3b, 0x2c, 0x2d, 0x2e, 0xb0, 0xb1,   0xc001, 0xc006, 0xc00b, 0xc010, 0xc015,
       0x1c, 0x82, 0x83, 0xb4, 0xb5, 0xb8, 0xb9, 0xc039, 0xc03a, 0xc03b, 0xc0b4, 0xc0b5});
  session_length.for_each(run.bytes, [&](std::string_view length) {
    const std::size_t suite =
        number_at(run.bytes, run.offset_of(length) + 1 + number_at(length, 0), 2);
    if (std::ranges::count(null_suites, suite) == 0) return;
    report.add({.level = severity::high,
                .field = "cipher suite of ServerHello",
                .evidence = "The server chose TLS with a null cipher."},
               run.packet_of(length));
  });
}

}  // namespace

std::optional<std::size_t> start_of_encryption(const byte_run& run) {
  static const byte_pattern ssh_or_dtls(
      R"(^(?:SSH-[12]\.\d+-|[\x14-\x17]\xfe[\xfd\xff]\x00[\x00-\x03]\x00\x00))");
  static const byte_pattern record(R"(^[\x14-\x17]\x03[\x00-\x03][\x00-\x48].)");
  static const byte_pattern hello(concat({"^(?:", client_hello, "|", server_hello, R"()\x03)"}));
  const std::string_view bytes = run.bytes;
  if (ssh_or_dtls.occurs_in(bytes)) return 0;
  // Without a handshake, the length of the first record must fit too. Each record ends in a long tag.
  const std::size_t end = 5 + number_at(bytes, 3, 2);
  if (record.occurs_in(bytes) && end > 20 && end <= bytes.size() &&
      (end == bytes.size() || record.occurs_in(bytes.substr(end))))
    return 0;
  const auto first = std::ranges::find_if(
      run.starts, [&](std::size_t start) { return hello.occurs_in(bytes.substr(start)); });
  return first == run.starts.end() ? std::nullopt : std::optional(*first);
}

void assess_versions(const byte_run& run, group_assessment& report) {
  using enum severity;
  static const std::array rules{
      obsolete(server_hello, R"((\x03\x00))", high, "version of ServerHello",
               "The server chose SSL 3.0."),
      obsolete(server_hello, R"((\x03\x01))", high, "version of ServerHello",
               "The server chose TLS 1.0."),
      obsolete(server_hello, R"((\x03\x02))", high, "version of ServerHello",
               "The server chose TLS 1.1."),
      obsolete(dtls_server_hello, R"((\xfe\xff))", high, "version of ServerHello",
               "The server chose DTLS 1.0."),
      obsolete(R"(^[\x80-\xbf].\x04\x00\x01)", R"((\x00\x02).{6}\x30\x82)", high,
               "version of ServerHello", "The server chose SSL 2.0."),
      obsolete(client_hello, R"((\x03[\x00-\x02]))", medium, "version of ClientHello",
               "The client offers nothing newer than TLS 1.1."),
      obsolete("^SSH-", R"((1\.\d)-)", high, "identification string",
               "One side speaks only SSH 1."),
      obsolete("^SSH-", R"((1\.99)-)", medium, "identification string",
               "One side also accepts SSH 1."),
      // Clients of SMB 2 may begin with the command NEGOTIATE (0x72) of SMB 1.
      obsolete(smb_frame, R"((\xffSMB)(?:[^\x72]|\x72\x00{4}[\x80-\xff].{22}[\x0d\x11]))", high,
               "SMB header", "SMB 1 is in use."),
      obsolete(smb_frame, R"((\xffSMB)\x72.{4}[\x00-\x7f])", low, "SMB header",
               "The client begins its negotiation in SMB 1."),
      obsolete(snmp_message, R"((\x00)\x04.{1,65}[\xa0-\xa4])", medium, "version of SNMP",
               "SNMPv1 is in use."),
      obsolete(snmp_message, R"((\x01)\x04.{1,65}[\xa0-\xa8])", medium, "version of SNMP",
               "SNMPv2c is in use."),
  };
  for (const version_rule& rule : rules)
    rule.pattern.for_each(run.bytes, [&](std::string_view version) {
      report.add(rule.weakness, run.packet_of(version));
    });
  static const byte_pattern current(
      concat({server_hello, R"(\x03\x03|)", dtls_server_hello, R"(\xfe\xfd|^SSH-2\.0-|)", smb_frame,
              R"([\xfd\xfe]SMB|)", snmp_message, R"(\x03\x30)"}));
  if (current.occurs_in(run.bytes))
    report.conclude(check_id::obsolete_version, check_status::not_seen,
                    "the versions in use are current, but the server may accept others");
  assess_cipher(run, report);
}

}  // namespace troupe::assessment
