#include "chaos/discovery/drills/route_drill.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::chaos {

void route_drill::play() {
  check_definitions();
  for (int round = 0; round < 4; ++round) check_pipeline();
  check_parameters();
  check_traces();
  check_rejected_heads();
  check_framing();
  check_responses();
  check_failing_handlers();
  check_compression();
  check_departures();
  check_time_limits();
  check_stop();
}

/// Returns what the client gets if the handler responds like this.
http_reply route_drill::exchange(const http_response& response, const std::string& headers) {
  const auto socket = routes_.open(http_text(work_, headers));
  routes_.take().respond(response);
  auto reply = node_.reply_on(socket);
  routes_.leave_all();
  return reply;
}

void route_drill::check_definitions() {
  const auto is_accepted = [&](const std::function<void(http_route&)>& change) {
    auto route = routes_.new_route();
    change(route);
    try {
      routes_.add(route);
      return true;
    } catch (const std::invalid_argument&) {
      return false;
    }
  };
  const auto path = work_.substr(work_.find('/'));
  const auto put_at_path = [&](http_route& route) {
    route.method = "PUT";
    route.path = path;
  };
  node_.expect(is_accepted([](auto& route) { route.max_time = 1ns; }) && is_accepted(put_at_path),
               "valid routes are accepted");
  node_.expect(!is_accepted([](auto& route) { route.max_time = 0ns; }) &&
                   !is_accepted([](auto& route) { route.method = "HEAD"; }) &&
                   !is_accepted([](auto& route) { route.path.erase(0, 1); }) &&
                   !is_accepted([](auto& route) { route.path += "%"; }) &&
                   !is_accepted([](auto& route) { route.name.clear(); }) &&
                   !is_accepted([](auto& route) { route.handler = nullptr; }) &&
                   !is_accepted([](auto& route) { route.request_body[0].schema = "None"; }) &&
                   !is_accepted([](auto& route) { route.schemas["Broken"] = "{"; }) &&
                   !is_accepted(put_at_path),
               "invalid routes are rejected");
  node_.expect_equal(node_.call("GET " + path).header("Allow"), "POST, PUT",
                     "the list of the methods of a path");
  const auto missing = node_.call("GET /nowhere").body;
  node_.expect(missing.find(path) != missing.npos && missing.find("/page/") == missing.npos,
               "the response for a missing path lists the routes without the files of the page");
  const auto paths = node_.page("GET /openapi.json").at("paths");
  node_.expect(paths.at(path).contains("put") && paths.at(path).at("post").contains("requestBody"),
               "the OpenAPI document describes added routes");
  for (const auto* alias : {"/healthz", "/livez", "/ready", "/readyz"}) {
    node_.expect_equal(node_.page(concat({"GET ", alias})).at("status").get<std::string>(),
                       alias[1] == 'r' ? "ready" : "live", concat({"the status of ", alias}));
  }
  auto fresh = routes_.new_route();
  fresh.name = "unused";
  routes_.add(fresh);
  const auto metrics = node_.call("GET /metrics").body;
  for (const auto* status : {"200", "429", "500", "503", "504"}) {
    node_.expect(
        metrics.find(concat({"{endpoint=\"unused\",status=\"", status, "\"} 0"})) != metrics.npos,
        "the series on which alerts depend exist before the first request");
  }
  node_.expect_equal(node_.call("GET /v1/chaos").status, 403, "the status of /v1/chaos");
}

void route_drill::check_responses() {
  const std::vector<std::pair<http_response, int>> cases{
      {{.status = 199}, 500},
      {{.status = 599, .body = "x"}, 599},
      {{.status = 600}, 500},
      {{.status = 204}, 204},
      {{.status = 304}, 304},
      {{.status = 204, .body = "x"}, 500},
      {{.status = 304, .body = "x"}, 500},
      {{.content_type = "a\r\nB: c"}, 500},
      {{.headers = {{"A", "b"}, {"C\n", "d"}}}, 500},
      {{.headers = {{"A", "b\r"}}}, 500},
      {{.headers = {{"content-length", "0"}}}, 500},
      {{.headers = {{"Transfer-Encoding", "chunked"}}}, 500}};
  for (const auto& [response, status] : cases) {
    const auto reply = exchange(response);
    node_.expect_equal(reply.status, status, "the status of a response at the edge of the rules");
    node_.expect(reply.header("Content-Length").empty() == (status == 204 || status == 304),
                 "only responses that may have a body have a length");
    node_.expect(log_.take("http_handler_failed").empty() == (status != 500),
                 "exactly the invalid responses are logged as defects");
  }
  const auto own = exchange({.status = 201, .content_type = "a/b", .headers = {{"A", "b"}}});
  node_.expect(own.head.starts_with("HTTP/1.1 201 Created\r\n") && own.header("A") == "b" &&
                   own.header("Content-Type") == "a/b" &&
                   own.header("X-Content-Type-Options") == "nosniff",
               "a response has the headers of its handler and those of the server");
  const std::vector<std::pair<duration, std::string>> pauses{{0s, "1"}, {2s, "2"}, {2s + 1ns, "3"}};
  for (const auto& [pause, seconds] : pauses) {
    node_.expect_equal(
        exchange(error_response({errc::rate_limited, "wait", pause})).header("Retry-After"),
        seconds, "Retry-After");
  }
  const std::vector<std::pair<errc, int>> statuses{
      {errc::unavailable, 503}, {errc::deadline_exceeded, 504}, {errc::poisoned, 422},
      {errc::fenced, 409},      {errc::too_large, 413},         {errc::crashed, 500}};
  for (const auto& [code, status] : statuses) {
    const auto reply = exchange(error_response({code, "a \"text\""}));
    const auto described = nlohmann::json::parse(reply.body).at("error");
    const bool is_hidden = code == errc::crashed || code == errc::poisoned;
    node_.expect(log_.take("http_call_failed").empty() != is_hidden, "hidden texts are logged");
    node_.expect(reply.status == status && (described.at("what") == "a \"text\"") != is_hidden &&
                     described.at("code").get<std::string>() == to_string(code),
                 concat({"the error ", to_string(code), " has its status, code and text"}));
  }
}

void route_drill::check_failing_handlers() {
  const auto expect_defect = [&](const socket_ptr& socket, std::string_view reason) {
    expect_outcome(socket, "500 open", "a handler with a defect");
    node_.expect(log_.take("http_handler_failed").find(reason) != std::string::npos &&
                     socket->responses[0].bytes.find(reason) == std::string::npos,
                 "the reason of a defect is in the log, and not in the response");
  };
  auto throwing = routes_.new_route(static_cast<http_executor>(node_.rng.below(5)));
  throwing.handler = [](const auto&, const auto&) { throw std::runtime_error("a secret"); };
  expect_defect(routes_.open(http_text(routes_.add(throwing))), "a secret");
  auto socket = routes_.open(http_text(work_));
  static_cast<void>(routes_.take());
  expect_defect(socket, "dropped");
  socket = routes_.open(http_text(work_));
  const auto resumed = routes_.take().respond;
  resumed.resume([] { throw 1; });
  expect_defect(socket, "no std::exception");

  // Whatever the handler of the first request does later must not reach the second one.
  socket = routes_.open(http_text(work_) + http_text(work_));
  const auto first = routes_.take();
  first.respond.resume([respond = first.respond] { respond({.status = 201}); });
  const auto second = routes_.take();
  first.respond({.status = 202});
  first.respond.expire_at(first.request.received);
  first.respond.resume([] { throw 1; });
  node_.wait(tick_time);
  expect_outcome(socket, "201 open", "a handler that responds twice");
  second.respond({});
  log_.take("http_handler_failed");
  node_.expect_equal(routes_.take_overloads(), 0, "the number of overloads of failing handlers");
  routes_.leave_all();
}

void route_drill::check_compression() {
  const http_response large{.body = std::string(1024, 'a')};
  const std::vector<std::pair<std::string, bool>> cases{
      {"gzip", true},      {"br;q=0, GZIP", true},  {"gzip;a=0;q=0.001", true},
      {"gzip;Q=0", false}, {"gzip;q=0.000", false}, {"br, deflate", false}};
  for (const auto& [encodings, compresses] : cases) {
    const auto reply = exchange(large, concat({"Accept-Encoding: ", encodings, "\r\n"}));
    // The format ends with the size of the original (RFC 1952).
    node_.expect(compresses ? reply.body.starts_with("\x1f\x8b") &&
                                  reply.body.ends_with(std::string_view("\0\4\0\0", 4)) &&
                                  reply.header("Content-Encoding") == "gzip" &&
                                  reply.header("Vary") == "Accept-Encoding"
                            : reply.body == large.body,
                 "a response is compressed as its client accepts it: " + encodings);
  }
  const std::string accepts = "Accept-Encoding: gzip\r\n";
  node_.expect(
      exchange({.body = large.body.substr(1)}, accepts).body.size() == 1023 &&
          exchange({.body = large.body, .headers = {{"Content-Encoding", "br"}}}, accepts).body ==
              large.body,
      "small and encoded responses are not compressed");
  const auto twice = routes_.open(http_text(work_, accepts));
  const auto respond = routes_.take().respond;
  respond(large);
  respond({.status = 202});
  expect_outcome(twice, "200 open", "a second response while the first is compressed");
  const auto socket =
      routes_.open(http_text(routes_.add(routes_.new_route(http_executor::event_loop)), accepts));
  routes_.take().respond(large);
  node_.expect(node_.reply_on(socket).body == large.body, "the event loop compresses nothing");
  routes_.leave_all();
}

void drill_http_routes(node_session& node) {
  check_http_inputs(node);
  check_http_transfers(node);
  route_drill(node).play();
}

}  // namespace troupe::chaos
