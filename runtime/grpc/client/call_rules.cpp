#include "runtime/grpc/client/call_rules.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/failure_rules.hpp"
#include "runtime/grpc/grpc_wire.hpp"

namespace troupe::grpc_client {
namespace {

constexpr std::size_t max_request_metadata_bytes = 16U << 10U;
constexpr std::size_t max_status_bytes = 2048;

std::optional<std::string_view> field(const http_fields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &http_fields::value_type::first);
  if (found == fields.end()) return std::nullopt;
  return found->second;
}

bool is_method_name(std::string_view method) {
  const auto belongs = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '.' || c == '/';
  };
  return method.size() <= 1024 && std::ranges::all_of(method, belongs) &&
         std::ranges::count(method, '/') == 1 && !method.starts_with('/') && !method.ends_with('/');
}

std::string status_text(std::string_view header) {
  const std::string decoded = http::decode_grpc_message(header);
  std::string text;
  for (std::size_t offset = 0; offset < decoded.size() && text.size() < max_status_bytes;) {
    const std::size_t size = utf8_size(decoded, offset);
    text += size == 0 ? "?" : decoded.substr(offset, size);
    offset += std::max<std::size_t>(size, 1);
  }
  return text;
}

// A proxy has answered, or a server that lacks gRPC. The codes are those of gRPC's mapping from HTTP.
grpc_outcome foreign_response(std::string_view status) {
  const int number = parse_number<int>(status).value_or(0);
  grpc_outcome outcome =
      own_failure(errc::unavailable, concat({"the response has the HTTP status ",
                                             std::to_string(number), " and is none of gRPC"}));
  if (number == 429 || (number >= 502 && number <= 504)) return outcome;
  static const std::map<int, grpc_code> codes{{400, grpc_code::internal},
                                              {401, grpc_code::unauthenticated},
                                              {403, grpc_code::permission_denied},
                                              {404, grpc_code::unimplemented}};
  outcome.status.code = codes.contains(number) ? codes.at(number) : grpc_code::unknown;
  return outcome;
}

bool take_metadata(const http_fields& headers, http_fields& metadata) {
  return std::ranges::all_of(headers, [&metadata](const auto& header) {
    const auto& [name, value] = header;
    const bool is_of_protocol = name == ":status" || name == "content-type" ||
                                name == "grpc-status" || name == "grpc-message" ||
                                name == "grpc-encoding" || name == "grpc-accept-encoding";
    return is_of_protocol || http::add_grpc_metadata(metadata, name, value);
  });
}

result<std::string> only_message(const raw_response& response, std::uint64_t max_bytes) {
  http::grpc_frame_reader reader;
  reader.add(response.body);
  result<std::optional<http::grpc_frame>> next = reader.next(max_bytes, http::grpc_encoding::gzip);
  if (!next) return next.error();
  std::optional<http::grpc_frame> frame = *std::move(next);
  if (!frame) return error{errc::internal, "the message of the response is missing or cut off"};
  if (reader.unread_bytes() > 0)
    return error{errc::internal, "the response has more than one message; is the method unary?"};
  if (frame->encoding == http::grpc_encoding::gzip &&
      field(response.headers, "grpc-encoding") != "gzip")
    return error{errc::internal, "the response is compressed, but not with gzip"};
  return http::grpc_unpack(*std::move(frame), max_bytes);
}

duration pushback_in(const http_fields& trailers) {
  const auto text = field(trailers, "grpc-retry-pushback-ms");
  if (!text) return duration{0};
  return std::chrono::milliseconds(parse_number<std::int32_t>(*text).value_or(-1));
}

grpc_outcome complete_outcome(const raw_response& response, std::uint64_t max_message_bytes) {
  const http_fields& first = response.headers.empty() ? response.trailers : response.headers;
  const std::string_view http_status = field(first, ":status").value_or("");
  const auto status = field(response.trailers, "grpc-status");
  const grpc_code code = http::parse_grpc_code(status.value_or(""));
  const bool is_grpc =
      http_status == "200" && http::is_grpc_content_type(field(first, "content-type").value_or(""));
  if (!is_grpc && (!status || code == grpc_code::ok)) return foreign_response(http_status);
  if (!status) return own_failure(errc::internal, "the response ends without a status");
  grpc_outcome outcome{
      .status = {code, status_text(field(response.trailers, "grpc-message").value_or(""))},
      .retry_after = pushback_in(response.trailers)};
  if (!take_metadata(response.headers, outcome.headers) ||
      !take_metadata(response.trailers, outcome.trailers))
    return own_failure(errc::internal, "binary metadata of the response is not in base64");
  if (code != grpc_code::ok) return outcome;
  result<std::string> message = only_message(response, max_message_bytes);
  if (!message) {
    const error& problem = message.error();
    return own_failure(problem.code == errc::too_large ? problem.code : errc::internal,
                       problem.text);
  }
  outcome.message = *std::move(message);
  return outcome;
}

errc errc_of(grpc_code code) {
  switch (code) {
    case grpc_code::ok: return errc::none;
    case grpc_code::invalid_argument:
    case grpc_code::not_found:
    case grpc_code::already_exists:
    case grpc_code::permission_denied:
    case grpc_code::failed_precondition:
    case grpc_code::aborted:
    case grpc_code::out_of_range:
    case grpc_code::unauthenticated: return errc::bad_input;
    case grpc_code::deadline_exceeded: return errc::deadline_exceeded;
    case grpc_code::resource_exhausted: return errc::rate_limited;
    case grpc_code::unimplemented: return errc::bad_config;
    case grpc_code::cancelled:  // by the server, while the caller still waits
    case grpc_code::unavailable: return errc::unavailable;
    case grpc_code::unknown:
    case grpc_code::internal:
    case grpc_code::data_loss: break;
  }
  return errc::internal;
}

}  // namespace

result<server_address> parse_address(std::string_view url) {
  const error wrong{errc::bad_config,
                    "expected an address such as https://example.org:50051, without user or path"};
  const bool uses_tls = url.starts_with("https://");
  if (!uses_tls && !url.starts_with("http://")) return wrong;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  std::string_view host = url;
  std::string_view port = uses_tls ? "443" : "80";
  if (const std::size_t colon = url.rfind(':'); colon != url.npos && !url.ends_with(']')) {
    host = url.substr(0, colon);
    port = url.substr(colon + 1);
  }
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (has_brackets) host = host.substr(1, host.size() - 2);
  const auto belongs_to_host = [has_brackets](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || (has_brackets && c == ':');
  };
  const std::uint16_t number = parse_number<std::uint16_t>(port).value_or(0);
  if (host.empty() || !std::ranges::all_of(host, belongs_to_host) || number == 0) return wrong;
  return server_address{
      .uses_tls = uses_tls, .authority = std::string(url), .name = {std::string(host), number}};
}

void add_missing(http_fields& metadata, const http_fields& defaults) {
  const http_fields own = metadata;
  std::ranges::copy_if(defaults, std::back_inserter(metadata),
                       [&own](const auto& entry) { return !field(own, entry.first); });
}

result<exchange> make_exchange(const grpc_target& target, std::string_view method,
                               std::string_view message, http_fields metadata) {
  const result<server_address> address = parse_address(target.url);
  if (!address) return error{errc::bad_config, concat({"url: ", address.error().text})};
  if (target.ping_after < duration{0})
    return error{errc::bad_config, "ping_after must not be negative"};
  if (std::min(target.ping_timeout, target.resolve_interval) < std::chrono::milliseconds(1))
    return error{errc::bad_config, "ping_timeout and resolve_interval must be at least 1 ms"};
  if (!is_method_name(method))
    return error{errc::bad_config, "the name of a method has the form package.Service/Method"};
  if (message.size() > INT32_MAX) return error{errc::too_large, "the request has 2 GiB or more"};
  add_missing(metadata, target.metadata);
  add_missing(metadata, {{"user-agent", "troupe"}});
  const result<http_fields> encoded = http::encode_grpc_metadata(metadata);
  if (!encoded) return encoded.error();
  http_fields headers{{":method", "POST"},
                      {":scheme", address->uses_tls ? "https" : "http"},
                      {":path", concat({"/", method})},
                      {":authority", address->authority},
                      {"te", "trailers"},
                      {"content-type", "application/grpc"},
                      {"grpc-accept-encoding", "gzip"}};
  if (target.uses_gzip) headers.emplace_back("grpc-encoding", "gzip");
  std::size_t bytes = 0;
  for (const auto& [name, value] : *encoded) {
    bytes += name.size() + value.size() + field_overhead;
    headers.emplace_back(name, value);
  }
  if (bytes > max_request_metadata_bytes)
    return error{errc::too_large, "the metadata of the request is larger than 16 KiB"};
  return exchange{
      .headers = std::move(headers),
      .body = std::make_shared<const std::string>(http::grpc_pack(message, target.uses_gzip))};
}

void set_timeout(http_fields& headers, duration remaining) {
  std::erase_if(headers, [](const auto& header) { return header.first == "grpc-timeout"; });
  if (remaining <= std::chrono::years(1))
    headers.emplace_back("grpc-timeout", http::grpc_timeout_text(remaining));
}

std::uint64_t max_body_bytes(const grpc_target& target) {
  return std::uint64_t{target.max_response_bytes} + 5;
}

grpc_outcome own_failure(errc code, std::string text) {
  return {.status = {grpc_code_of(code), std::move(text)}, .failure = code};
}

grpc_outcome outcome_of(const raw_response& response, std::uint64_t max_message_bytes) {
  switch (response.end) {
    case exchange_end::complete: return complete_outcome(response, max_message_bytes);
    case exchange_end::too_large: return own_failure(errc::too_large, response.reason);
    case exchange_end::cancelled: return own_failure(errc::cancelled, "the call was cancelled");
    case exchange_end::expired:
      return own_failure(errc::deadline_exceeded, "the server did not respond in time");
    case exchange_end::reset:
    case exchange_end::broken:
    case exchange_end::unprocessed: break;
  }
  grpc_outcome outcome = own_failure(errc::unavailable, response.reason);
  outcome.is_unprocessed = response.end == exchange_end::unprocessed;
  outcome.retry_after = response.retry_after;
  if (response.end == exchange_end::reset)
    outcome.status.code =
        response.reset_code == NGHTTP2_CANCEL ? grpc_code::cancelled : grpc_code::internal;
  return outcome;
}

error error_of(std::string_view client, const grpc_outcome& outcome) {
  const auto& [code, message] = outcome.status;
  if (code == grpc_code::ok) return {};
  const duration retry_after = std::max(outcome.retry_after, duration{0});
  if (outcome.failure != errc::none)
    return {outcome.failure, concat({client, ": ", message}), retry_after};
  // These two are `bad_input`, but are about a conflict or the credentials, and not about the request.
  const bool may_pass = code == grpc_code::aborted || code == grpc_code::unauthenticated;
  return caused_by(
      may_pass ? failure_cause::server_state : failure_cause::unknown,
      {errc_of(code), concat({client, ": ", to_string(code), message.empty() ? "" : ": ", message}),
       retry_after});
}

bool may_repeat(const grpc_outcome& outcome, bool is_idempotent) {
  return outcome.is_unprocessed ||
         (is_idempotent && outcome.status.code == grpc_code::unavailable &&
          outcome.retry_after >= duration{0});
}

}  // namespace troupe::grpc_client
