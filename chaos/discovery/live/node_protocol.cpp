#include "chaos/discovery/live/node_protocol.hpp"

#include <troupe/support/json_limits.hpp>

#include <algorithm>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <sstream>

#include "messages/discovery.pb.h"
#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe::chaos {

namespace {

constexpr std::uint64_t max_node_response_bytes = 256U << 20U;

wire::discover_body to_discover_body(const discovery_request& request) {
  wire::discover_body out;
  out.name = request.input->name;
  out.mode = request.mode;
  out.deadline = request.budget;
  out.use_cache = request.use_cache;
  for (const auto& message : request.input->messages) {
    const auto bytes = request.input->payload(message);
    out.messages.push_back({.bytes = std::string(bytes.begin(), bytes.end()),
                            .dir = message.dir,
                            .seconds = std::chrono::duration<double>(message.since_start).count(),
                            .flow = message.flow});
  }
  return out;
}

errc code_named(const std::string& name) {
  for (int number = 1; number <= static_cast<int>(errc::internal); ++number) {
    const auto code = static_cast<errc>(number);
    if (to_string(code) == name) return code;
  }
  return errc::internal;
}

error error_of(const wire::Error& wire_error) {
  return {code_named(wire_error.code()), wire_error.what()};
}

error rejection_of(const http_response& response) {
  const auto body = check_json_limits(response.body, report_limits)
                        ? nlohmann::json()
                        : nlohmann::json::parse(response.body, nullptr, false);
  const auto text = [&](const char* name) -> std::string {
    const auto found = body.is_object() ? body.find("error") : body.end();
    if (found == body.end() || !found->is_object() || !found->contains(name)) return {};
    const auto& value = (*found)[name];
    return value.is_string() ? value.get<std::string>() : std::string();
  };
  return {code_named(text("code")), text("what")};
}

error error_of(const http_response& response, const wire::DiscoverResponse& decoded) {
  if (decoded.has_error()) return error_of(decoded.error());
  return {errc::internal, "HTTP status " + std::to_string(response.status) + " without a reason"};
}

discovery_result_ptr result_of(const wire::Result& wire_result, const discovery_request& request) {
  auto out = std::make_shared<discovery_result>();
  out->id = request.id;  // the connection identifies the request
  const bool same_input =
      wire_result.input_hash() == to_string(hash_of(*wire::group_of(to_discover_body(request))));
  if (same_input) out->input = hash_of(*request.input);
  out->mode = static_cast<quality_mode>(static_cast<int>(wire_result.mode()) - 1);
  out->in_time = wire_result.in_time();
  out->partial = wire_result.partial();
  out->from_cache = wire_result.from_cache();
  out->age = std::chrono::duration_cast<duration>(
      std::chrono::duration<double, std::milli>(wire_result.age_ms()));
  return out;
}

}  // namespace

void bypass_proxy() { ::setenv("no_proxy", "*", 1); }

result<http_response> get_page(const node_endpoint& node, const std::string& path,
                               duration timeout) {
  return http::blocking_client().send({.method = "GET",
                                       .url = node.url + path,
                                       .headers = node.headers,
                                       .timeout = timeout,
                                       .max_response_bytes = max_node_response_bytes});
}

void send_discovery(http::transfer_loop& client, const node_endpoint& node,
                    const discovery_request& request, duration timeout,
                    std::function<void(const result<http_response>&, time_point received)> done) {
  const std::string body = wire::encode_body(to_discover_body(request));
  http_fields headers = node.headers;
  for (const char* name : {"Content-Type", "Accept"})
    headers.emplace_back(name, "application/x-protobuf");
  headers.emplace_back("Accept-Encoding", "identity");
  client.start({.url = node.url + "/v1/discover",
                .headers = std::move(headers),
                .body = body,
                .timeout = timeout,
                .max_response_bytes = max_node_response_bytes},
               [done = std::move(done)](CURLcode code, http_response response) {
                 const time_point now = std::chrono::steady_clock::now();
                 if (code == CURLE_OK) return done(std::move(response), now);
                 const errc reason =
                     code == CURLE_OPERATION_TIMEDOUT ? errc::deadline_exceeded : errc::unavailable;
                 done(error{reason, curl_easy_strerror(code)}, now);
               });
}

discovery_outcome outcome_of(const result<http_response>& response,
                             const discovery_request& request) {
  if (!response) return error{errc::unavailable, response.error().text};
  // A JSON body is a rejection that was sent before the request was read.
  if (response->body.starts_with("{")) return rejection_of(*response);
  wire::DiscoverResponse decoded;
  if (!decoded.ParseFromString(response->body)) {
    return error{errc::internal, "the answer is no DiscoverResponse"};
  }
  if (decoded.results_size() != 1) return error_of(*response, decoded);
  const auto& outcome = decoded.results(0);
  if (!outcome.has_result()) return error_of(outcome.error());
  return result_of(outcome.result(), request);
}

void post_discovery(http::transfer_loop& client, event_loop& loop, const node_endpoint& node,
                    const discovery_request& request, outcome_callback done) {
  constexpr auto answer_limit = std::chrono::minutes(1);
  send_discovery(client, node, request, request.budget + answer_limit,
                 [&loop, request, done = std::move(done)](const result<http_response>& response,
                                                          time_point received) {
                   if (!response && response.error().code == errc::deadline_exceeded) return;
                   loop.post([done, request, response, received] {
                     done(outcome_of(response, request), received);
                   });
                 });
}

void count_jobs_at(const node_endpoint& node, duration timeout, open_jobs& jobs) {
  const result<http_response> page = get_page(node, "/metrics", timeout);
  if (page && page->status == 200) return count_jobs_in_page(page->body, jobs);
  jobs.known = false;
}

// A line looks like this: troupe_router_waiting{router="grammar"} 3
void count_jobs_in_page(const std::string& page, open_jobs& jobs) {
  std::istringstream lines(page);
  for (std::string line; std::getline(lines, line);) {
    const bool is_waiting = line.starts_with("troupe_router_waiting");
    if (!is_waiting && !line.starts_with("troupe_router_in_flight")) continue;
    const auto value = std::stod(line.substr(line.rfind(' ') + 1));
    (is_waiting ? jobs.waiting : jobs.in_flight) += value;
    if (!is_waiting) continue;
    const auto router = line.find('"') + 1;
    auto& max_queue = jobs.max_queues[line.substr(router, line.find('"', router) - router)];
    max_queue = std::max(max_queue, value);
  }
}

}  // namespace troupe::chaos
