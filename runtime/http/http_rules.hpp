#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>
#include <troupe/support/token_file.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

// Reads and writes the small texts of HTTP: queries, ids, addresses and secrets.

/// Returns `nullopt` if a percent sign lacks its two digits.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text, char for_plus);

/// Decodes the parameters of a query string (application/x-www-form-urlencoded). Returns `nullopt`
/// if a percent sign is not followed by two hexadecimal digits.
[[nodiscard]] std::optional<http_fields> parse_query(std::string_view query);

/// Returns the trace id of a `traceparent` header (W3C Trace Context, section 3.2). Returns an
/// empty id for an invalid header, as the specification requires.
[[nodiscard]] trace_id parse_traceparent(std::string_view header);

/// Returns the `traceparent` header of a response. If the request has no span on this node, its id
/// stands for one: `00-<trace>-<request>-01`.
[[nodiscard]] std::string traceparent_of(const trace_id& trace, request_id request);

/// Parses a decimal number without a sign. Anything else gives an empty id, and the node then
/// assigns one.
[[nodiscard]] request_id parse_request_id(std::string_view header);

/// Reads the headers X-Routing-Key and Troupe-Priority. A caller that is too long is cut, because the
/// client has not chosen its name.
[[nodiscard]] result<call_attributes> parse_attributes(const http_request& head,
                                                       std::string_view caller);

/// The kind of a numeric IPv4 or IPv6 address. Host names are `invalid`.
enum class address_kind : std::uint8_t { invalid, loopback, other };
[[nodiscard]] address_kind kind_of_address(const std::string& address);

/// Returns "127.0.0.1:8080" or "[::1]:8080".
[[nodiscard]] std::string format_address(const std::string& address, std::uint16_t port);

/// Reads a file of at most 1 MiB. `key` is the configuration key that names it, for the error.
[[nodiscard]] result<std::string> read_small_file(const std::string& file, const std::string& key);

/// The time that this takes does not depend on where the two differ.
[[nodiscard]] bool constant_time_equal(std::string_view candidate, std::string_view token) noexcept;

}  // namespace troupe::http
