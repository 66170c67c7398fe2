// The functions of the public interface (runtime/include/troupe/http.hpp).

#include <troupe/http.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/http/idempotency_key.hpp"
#include "runtime/telemetry/json_text.hpp"

namespace troupe {

std::optional<std::string_view> http_request::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (key.size() == name.size() && equal_ignoring_case(key, name)) return value;
  }
  return std::nullopt;
}

std::optional<std::string_view> http_request::parameter(std::string_view name) const {
  for (const auto& [key, value] : parameters) {
    if (key == name) return value;
  }
  return std::nullopt;
}

std::optional<std::string_view> http_request::path_parameter(std::string_view name) const {
  for (const auto& [key, value] : path_parameters) {
    if (key == name) return value;
  }
  return std::nullopt;
}

call_attributes http_request::idempotent_attributes() const {
  call_attributes out = attributes;
  http::add_idempotency_key(*this, out);
  return out;
}

int http_status_of(errc code) noexcept {
  switch (code) {
    case errc::none: return 200;
    // The request was valid. It may succeed later or on another node.
    case errc::overloaded:
    case errc::unavailable:
    case errc::stopping: return 503;
    case errc::rate_limited: return 429;
    case errc::deadline_exceeded: return 504;
    case errc::cancelled:
      // This is nginx's "client closed request": nobody reads the response.
      return 499;
    // The client has to change the request.
    case errc::bad_input: return 400;
    case errc::too_large: return 413;
    case errc::poisoned: return 422;
    case errc::fenced: return 409;
    // The node itself failed.
    case errc::crashed:
    case errc::bad_config:
    case errc::statistics_failed:
    case errc::grammar_failed:
    case errc::parser_failed:
    case errc::classifier_failed:
    case errc::validator_failed:
    case errc::internal: break;
  }
  return 500;
}

namespace {

// The text without what it quotes of an exception, or of other callers' keys.
// The first two leads are for errors from members of 0.7, which mark no text.
std::string text_for_outside(const error& error) {
  if (error.code == errc::crashed || error.code == errc::poisoned)
    return "the handler has failed; the log says why";
  std::string_view text = error.text;
  for (const std::string_view lead :
       {"_proto threw:", "the last worker ended:", "these keys wait for each other:"}) {
    if (const auto offset = text.find(lead); offset != std::string_view::npos)
      text = text.substr(0, offset + lead.size() - 1);
  }
  return public_part(text);
}

class ended_http_stream final : public http_stream {
 public:
  void write(std::string /*bytes*/, std::move_only_function<void(bool)> sent) override {
    if (sent) sent(false);
  }
  void finish() override {}
};

}  // namespace

std::shared_ptr<http_stream> http_responder::stream(const http_response& head) const {
  if (auto body = exchange_->stream(head)) return body;
  exchange_->respond(error_response({errc::internal, "this caller cannot take a stream"}));
  return std::make_shared<ended_http_stream>();
}

http_response error_response(const error& error) {
  const std::string text = text_for_outside(error);
  std::string json = R"({"error":{"code":)";
  telemetry::append_json(json, to_string(error.code));
  json += ",\"what\":";
  telemetry::append_json(json, text);
  json += "}}\n";
  // See "Error Handling" in draft-ietf-httpapi-idempotency-key-header.
  return {
      .status = is_caused_by(failure_cause::reused_key, error) ? 422 : http_status_of(error.code),
      .body = std::move(json),
      .retry_after = error.retry_after,
      .hidden_reason = text == error.text ? "" : error.text};
}

http_response order_error_response(error reason, const http_request& request) {
  if (request.is_from_operator()) reason.text = unmarked(reason.text);
  return error_response(reason);
}

http_response call_error_response(const error& error) {
  http_response response = error_response(error);
  if (!error.may_have_run) response.headers.emplace_back("Troupe-May-Have-Run", "false");
  return response;
}

std::string_view to_string(http_access access) noexcept {
  switch (access) {
    case http_access::anybody: return "anybody";
    case http_access::local: return "local";
    case http_access::viewer: return "viewer";
    case http_access::operator_: return "operator";
    case http_access::admin: break;
  }
  return "admin";
}

}  // namespace troupe
