#pragma once

// Another HTTP server as a service of the node. Link the target troupe::http_client. docs/guides/http-client.md is the guide.
//
//   troupe::http_client rates = troupe::add_http_client(node, "rates", {.url = "https://rates.example/v1"});
//
//   const troupe::http_request request{.path = "/latest", .parameters = {{"base", "EUR"}}};
//   troupe::result<troupe::http_response> response = co_await rates.call(request);

#include <troupe/group.hpp>
#include <troupe/http.hpp>

#include <cstdint>
#include <string>

namespace troupe {

struct http_client_options {
  std::string url;           // http:// or https://, without user, password or query
  http_fields headers = {};  // of each request that has none of the same name
  std::string ca_file = {};  // in PEM; empty: the certificates of the system
  std::string certificate_file =
      {};  // These two are for servers that ask for the client's certificate.
  std::string key_file = {};
  std::uint64_t max_response_bytes = 16U << 20U;  // after decompression; more is `too_large`
  bool passes_trace = true;                       // as the headers traceparent and tracestate
  // Status 429 is the error `rate_limited`, and 5xx is `unavailable`, which the breaker counts. If this is false,
  // they are responses like the others.
  bool fails_by_status = true;
  // Each worker has one thread and up to `concurrent` connections. A call is sent once.
  service_options service = {};
};

/// Of a request it uses method (else GET), path, parameters, headers and body. The path is added to the URL.
/// Path and parameters are plain text, which the client encodes. A part such as {id} of the path stands for
/// its entry in `path_parameters`, which stays one part whatever it contains.
using http_client = service<http_request, http_response>;

/// Throws like `group::add`. In a simulation, `simulation::serve` answers in place of the server.
http_client add_http_client(group& parent, const std::string& name, http_client_options options);

}  // namespace troupe
