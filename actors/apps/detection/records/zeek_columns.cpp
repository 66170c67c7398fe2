#include "actors/apps/detection/records/zeek_columns.hpp"

#include <algorithm>
#include <unordered_set>

#include "actors/apps/detection/records/log_fields.hpp"

namespace troupe::detection {

// The VLANs and the addresses of the link are not among them, since they can tell hosts apart.
bool is_unneeded_zeek_column(std::string_view name) {
  // clang-format off
  static const std::unordered_set<std::string_view> names{
      // conn.log
      "local_orig", "local_resp", "missed_bytes", "tunnel_parents", "community_id",
      // dns.log
      "trans_id", "qclass", "qclass_name", "qtype_name", "rcode_name", "AA", "TC", "RD", "RA", "Z",
      "TTLs", "rejected", "opcode", "opcode_name",
      // http.log
      "trans_depth", "origin", "request_body_len", "response_body_len", "status_code", "status_msg",
      "info_code", "info_msg", "tags", "username", "password", "proxied", "orig_fuids",
      "orig_filenames", "orig_mime_types", "resp_fuids", "resp_filenames",
      // ssl.log
      "cipher", "curve", "resumed", "last_alert", "next_protocol", "established",
      "client_cert_chain_fps", "client_cert_chain_fuids", "client_subject", "client_issuer",
      "sni_matches_cert", "validation_status",
      // x509.log
      "certificate.version", "certificate.serial", "certificate.not_valid_before",
      "certificate.not_valid_after", "certificate.key_alg", "certificate.sig_alg",
      "certificate.key_type", "certificate.key_length", "certificate.exponent", "certificate.curve",
      "san.dns", "san.uri", "san.email", "san.ip", "basic_constraints.ca",
      "basic_constraints.path_len", "host_cert", "client_cert",
      // files.log
      "fuid", "source", "depth", "analyzers", "filename", "seen_bytes", "total_bytes",
      "missing_bytes", "overflow_bytes", "timedout", "parent_fuid", "md5", "sha1", "sha256",
      "extracted", "extracted_cutoff", "extracted_size",
      // notice.log
      "file_mime_type", "file_desc", "sub", "p", "n", "peer_descr", "actions", "email_dest",
      "suppress_for", "dropped", "remote_location.country_code", "remote_location.region",
      "remote_location.city", "remote_location.latitude", "remote_location.longitude"};
  // clang-format on
  return std::ranges::any_of(log_wrappers, [&](std::string_view wrapper) {
    return name.starts_with(wrapper) && names.contains(name.substr(wrapper.size()));
  });
}

}  // namespace troupe::detection
