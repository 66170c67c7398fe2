#include "runtime/modules/serving/model_responses.hpp"

#include <troupe/support/number_text.hpp>

#include <sstream>

namespace troupe::serving {
namespace {

constexpr const char* status_header = ":status";

const payload& as_payload(const detail::any_value& value) {
  return *static_cast<const payload*>(value.get());
}

// A service that returns its request has headers too, but no status.
bool is_reply(const payload& value) {
  return !value.headers.empty() && value.headers.contains(status_header);
}

std::string body_type_of(const payload& value) {
  if (is_reply(value) && !value.content_type.empty()) return value.content_type;
  return value.kind == payload::form::json ? json_type : bytes_type;
}

// The server checks the status and the headers. Troupe-Reply tells a client how much is the handler's own.
http_response reply_head_of(const payload& value, bool has_own_body) {
  http_response out{.content_type = has_own_body ? body_type_of(value) : "",
                    .headers = {{"Troupe-Reply", has_own_body ? "body" : "head"}}};
  if (!is_reply(value)) return out;
  out.status = parse_number<std::uint16_t>(value.headers.at(status_header)).value_or(0);
  for (const auto& [name, text] : value.headers) {
    if (name == "retry-after" && out.status == 429) {
      out.retry_after = std::chrono::seconds(parse_number<std::uint32_t>(text).value_or(0));
    } else if (name != status_header) {
      std::istringstream lines(text + '\n');
      for (std::string line; std::getline(lines, line);) out.headers.emplace_back(name, line);
    }
  }
  return out;
}

http_response whole_response_of(const payload& value, bool as_message) {
  const bool has_head = is_reply(value);
  http_response out =
      has_head ? reply_head_of(value, !as_message) : http_response{.content_type = {}};
  if (out.status == 204 || out.status == 304) return out;
  if (as_message) {
    out.content_type = message_type;
    out.body = value.SerializeAsString();
  } else if (has_head) {
    out.body = value.body;
  } else {
    out.content_type = value.kind == payload::form::bytes ? bytes_type : json_type;
    out.body = value.kind == payload::form::tensors ? "null" : value.body;
  }
  return out;
}

result<std::string> chunk_as_json(const detail::any_value& chunk) {
  const payload& value = as_payload(chunk);
  if (value.kind == payload::form::bytes || !value.tensors.empty())
    return error{errc::internal, "the chunks of this stream must be JSON"};
  return value.body;
}

std::optional<http_response> stream_head_of(const detail::any_value& first_chunk) {
  const payload& value = as_payload(first_chunk);
  const bool is_bytes = value.kind == payload::form::bytes;
  if (!is_bytes && !is_reply(value)) return std::nullopt;
  return reply_head_of(value, is_bytes || !value.content_type.empty());
}

}  // namespace

http_response response_of(const detail::any_result& outcome, bool as_message,
                          const call_receipt& receipt) {
  const payload* value = outcome ? &as_payload(*outcome) : nullptr;
  http_response out = value != nullptr
                          ? whole_response_of(*value, as_message || !value->tensors.empty())
                          : call_error_response(outcome.error());
  if (!receipt.version.empty()) out.headers.emplace_back("Troupe-Version", receipt.version);
  return out;
}

detail::chunk_format chunk_format_of(bool as_message, std::shared_ptr<call_receipt> receipt) {
  return {.type = &typeid(payload),
          .to_json = chunk_as_json,
          .whole =
              [as_message, kept = std::move(receipt)](const detail::any_result& outcome) {
                return response_of(outcome, as_message, *kept);
              },
          .own_head = stream_head_of,
          .to_bytes = [](const detail::any_value& chunk) { return as_payload(chunk).body; }};
}

}  // namespace troupe::serving
