// The few facts that are read from payloads. Each payload may be cut, or be anything else.
#pragma once

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Reads a DNS query (RFC 1035, 4.1) that had `wire_bytes` before it was cut.
[[nodiscard]] std::optional<dns_question> read_dns_query(std::string_view message,
                                                         std::size_t wire_bytes);
/// Adds the code and the number of answers, if `response` belongs to `query`.
void read_dns_response(std::string_view query, std::string_view response, dns_question& question);

/// Returns the server name of a TLS ClientHello (RFC 6066, 3), or an empty text.
[[nodiscard]] std::string_view read_server_name(std::string_view payload);

/// Returns the target of an HTTP/1 request as it was sent, or an empty text.
[[nodiscard]] std::string_view read_http_target(std::string_view payload);
/// Returns the value of its header Host if all of it is there, or an empty text.
[[nodiscard]] std::string_view read_http_host(std::string_view request);

enum class login_reply : std::uint8_t { none, rejected, accepted };

/// Recognises the replies of FTP, SMTP, POP3, IMAP, Telnet, HTTP, SIP, MySQL and PostgreSQL.
[[nodiscard]] login_reply read_login_reply(std::string_view payload);

}  // namespace troupe::detection
