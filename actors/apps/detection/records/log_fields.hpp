#pragma once

#include <troupe/error.hpp>

#include <span>

#include "actors/apps/detection/records/logged_values.hpp"

namespace troupe::detection {

/// The names that Zeek and Suricata give to the values that we use.
inline constexpr auto log_field_names =
    std::to_array<std::string_view>({"ts",
                                     "id.orig_h",
                                     "id.orig_p",
                                     "id.resp_h",
                                     "id.resp_p",
                                     "proto",
                                     "ip_proto",
                                     "service",
                                     "duration",
                                     "orig_bytes",
                                     "resp_bytes",
                                     "conn_state",
                                     "history",
                                     "orig_pkts",
                                     "resp_pkts",
                                     "orig_ip_bytes",
                                     "resp_ip_bytes",
                                     "query",
                                     "qtype",
                                     "rcode",
                                     "answers",
                                     "rtt",
                                     "event_type",
                                     "timestamp",
                                     "src_ip",
                                     "src_port",
                                     "dest_ip",
                                     "dest_port",
                                     "icmp_type",
                                     "icmp_code",
                                     "app_proto",
                                     "flow.start",
                                     "flow.end",
                                     "flow.pkts_toserver",
                                     "flow.pkts_toclient",
                                     "flow.bytes_toserver",
                                     "flow.bytes_toclient",
                                     "tcp.tcp_flags_ts",
                                     "tcp.tcp_flags_tc",
                                     "dns.type",
                                     "dns.rrname",
                                     "dns.rrtype",
                                     "server_name",
                                     "host",
                                     "uri",
                                     "tls.sni",
                                     "http.hostname",
                                     "http.url",
                                     "@timestamp",
                                     "event.start",
                                     "event.duration",
                                     "message",
                                     "direction",
                                     "alert.signature_id",
                                     "alert.signature",
                                     "alert.category",
                                     "alert.severity",
                                     "alert.source.ip",
                                     "alert.metadata.signature_severity",
                                     "note",
                                     "msg",
                                     "src",
                                     "dst",
                                     "method",
                                     "user_agent",
                                     "referrer",
                                     "resp_mime_types",
                                     "version",
                                     "ssl_history",
                                     "subject",
                                     "issuer",
                                     "cert_chain_fps",
                                     "cert_chain_fuids",
                                     "is_orig",
                                     "mime_type",
                                     "id",
                                     "fingerprint",
                                     "certificate.subject",
                                     "certificate.issuer",
                                     "http.http_method",
                                     "http.http_user_agent",
                                     "http.http_refer",
                                     "http.http_content_type",
                                     "tls.version",
                                     "tls.subject",
                                     "tls.issuerdn",
                                     "fileinfo.magic",
                                     "dns.rdata",
                                     "dns.answers.rdata",
                                     "dns.grouped.A",
                                     "dns.grouped.AAAA"});

/// What may stand before a name. Zeek's plugin for Kafka wraps a record in the name of its log, Splunk in
/// "result" or "event", and Elasticsearch in "_source".
inline constexpr auto log_wrappers =
    std::to_array<std::string_view>({"", "conn.", "dns.", "ssl.", "http.", "notice.", "files.",
                                     "x509.", "result.", "event.", "_source."});

/// One of these names. Any other does not compile.
struct log_field_id {
  // NOLINTNEXTLINE(google-explicit-constructor): callers write the name
  consteval log_field_id(const char* name) {
    while (log_field_names.at(index) != name) ++index;
  }

  std::size_t index = 0;
};

/// What a line has beside the values that were read. It keeps its memory from line to line.
class other_fields {
 public:
  static constexpr std::string_view unknown_names = "fields that vary and were not read";
  static constexpr std::string_view unknown_marks = "values without a known meaning";

  struct field {
    std::string_view kind;
    std::string name;
    std::string value;
  };

  void clear() { size_ = 0; }
  void add(std::string_view name, std::string_view value, std::string_view kind = unknown_names);
  void remove_if(bool (*is_known)(std::string_view name));
  [[nodiscard]] std::span<const field> fields() const { return std::span(slots_).first(size_); }

 private:
  std::vector<field> slots_;
  std::size_t size_ = 0;
};

/// The values of one line of a log, whether it has tabs or is JSON. An absent value is an empty text. The
/// functions that convert a value remember the first that is invalid.
class log_fields {
 public:
  [[nodiscard]] static std::optional<std::size_t> index_of(const std::string& name);

  void clear();
  void set(std::size_t index, std::string_view value) { values_.at(index) = value; }
  /// Takes the time and the duration from the fields of a shipper, if the record has none of its own.
  void adopt_shipped_times();
  /// Nested names are joined by dots, and the items of an array by commas.
  [[nodiscard]] error read_json(std::string_view line, other_fields& others);

  [[nodiscard]] std::string_view text(log_field_id field) const { return values_[field.index]; }
  [[nodiscard]] bool has(log_field_id field) const { return !text(field).empty(); }
  // These two are required.
  [[nodiscard]] address host(log_field_id field);
  [[nodiscard]] traffic_time time(log_field_id field);
  // These are 0 if they are absent.
  [[nodiscard]] traffic_time interval(log_field_id field);
  [[nodiscard]] std::uint16_t word(log_field_id field);

  [[nodiscard]] float count(log_field_id field);
  [[nodiscard]] std::optional<std::uint8_t> byte(log_field_id field, int base = 10);

  void reject(log_field_id field, std::string_view expected);
  [[nodiscard]] const error& problem() const noexcept { return problem_; }
  /// It converts the values, and outlasts `clear`.
  [[nodiscard]] logged_values& reader() { return reader_; }
  [[nodiscard]] const logged_values& reader() const { return reader_; }

 private:
  std::array<std::string, log_field_names.size()> values_;
  error problem_;
  logged_values reader_;
};

}  // namespace troupe::detection
