#pragma once

// Answers an HTTP request with the chunks of a call. docs/guides/streaming.md is the guide.

#include <troupe/http.hpp>
#include <troupe/stream.hpp>

#include <functional>
#include <string>
#include <utility>

namespace troupe {
namespace detail {

struct chunk_format {
  const std::type_info* type = nullptr;
  std::function<result<std::string>(const any_value&)> to_json = {};  // An empty text is not sent.
  // For a call without chunks, unless its response is such an empty text. May be empty.
  std::function<http_response(const any_result&)> whole = {};
  // The status and headers that the first chunk brings, if any. If they have a content type, the chunks are not
  // framed, but sent as `to_bytes` gives them. Both may be empty.
  std::function<std::optional<http_response>(const any_value&)> own_head = {};
  std::function<std::string(const any_value&)> to_bytes = {};
};

void respond_with_chunks(service_client& client, outgoing_request call, const http_request& request,
                         const http_responder& respond, chunk_format format);

}  // namespace detail

/// For the handler of a route: calls `target`, and sends its chunks as server-sent events if the client accepts
/// text/event-stream, and else as JSON lines. Does not block. A client that leaves cancels the call.
///
/// `max_time` is for the whole stream. `to_json` gets each chunk and the response, and must not block. An empty text
/// is not sent.
template <class Request, class Response>
void respond_streamed(const http_request& request, const http_responder& respond,
                      const service<Request, Response>& target,
                      std::type_identity_t<Request> content, time_limit max_time,
                      std::type_identity_t<std::function<std::string(const Response&)>> to_json) {
  call_attributes attributes = request.attributes;
  attributes.receipt = std::make_shared<call_receipt>();
  detail::respond_with_chunks(
      *target.client(),
      {.content = detail::to_any(std::move(content)),
       .deadline = detail::deadline_after(target.client()->now(), max_time),
       .id = request.id,
       .trace = request.trace,
       .attributes = detail::merged(
           target.attributes(), std::make_shared<const call_attributes>(std::move(attributes)))},
      request, respond,
      {&typeid(Response), [convert = std::move(to_json)](const detail::any_value& value) {
         return convert(*static_cast<const Response*>(value.get()));
       }});
}

}  // namespace troupe
