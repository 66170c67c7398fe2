// How the server reads requests: pipelines, chunks, trace headers, and heads that it rejects.

#include <troupe/support/hex.hpp>

#include <algorithm>
#include <array>

#include "chaos/discovery/drills/route_drill.hpp"

namespace troupe::chaos {

std::string route_drill::random_bytes(std::uint64_t max_size) {
  std::string out(node_.rng.below(max_size + 1), '\0');
  for (auto& byte : out) byte = static_cast<char>(node_.rng());
  return out;
}

std::string route_drill::percent_encoded(const std::string& text) {
  std::string out;
  for (const char byte : text) out += concat({"%", hex_number(static_cast<std::uint8_t>(byte), 2)});
  return out;
}

/// The trailer looks like a header, and must not become one.
std::string route_drill::in_random_chunks(std::string_view body) {
  std::string out;
  while (!body.empty()) {
    const auto chunk = body.substr(0, 1 + node_.rng.below(40));
    out += concat(
        {hex_number(chunk.size(), 2), node_.rng.chance(0.2) ? ";a=b" : "", "\r\n", chunk, "\r\n"});
    body.remove_prefix(chunk.size());
  }
  return out + (node_.rng.chance(0.5) ? "0\r\nX-Trailer: 1\r\n\r\n" : "0\r\n\r\n");
}

/// Sends three random requests in random pieces. The handler must get one after another, unchanged.
void route_drill::check_pipeline() {
  auto route = routes_.new_route(static_cast<http_executor>(node_.rng.below(5)));
  route.parameters = {{"a", "Is random."}, {"b c", "Has spaces."}, {"d", "Is empty."}};
  const auto line = routes_.add(route);
  std::vector<http_request> requests(3);
  std::string bytes;
  for (auto& sent : requests) {
    sent.parameters = {{"a", random_bytes(5)}, {"d", ""}, {"b c", "x =y"}, {"a", "+"}};
    sent.body = random_bytes(100);
    sent.id = {1 + node_.rng.below(1'000'000)};
    const auto target =
        concat({line, "?a=", percent_encoded(sent.parameters[0].second), "&d&&b+c=x+=y&a=%2B"});
    const auto header = concat({"x-request-id: ", std::to_string(sent.id.value), "\r\n"});
    bytes += node_.rng.chance(0.5) ? http_text(target, header, sent.body)
                                   : http_text(target, header + "Transfer-Encoding: Chunked\r\n") +
                                         in_random_chunks(sent.body);
  }
  const auto socket = routes_.open("");
  const auto max_piece = node_.rng.chance(0.5) ? 4 : bytes.size();
  for (std::string_view left = bytes; !left.empty();) {
    const auto piece = left.substr(0, 1 + node_.rng.below(max_piece));
    routes_.write(socket, piece);
    left.remove_prefix(piece.size());
  }
  const bool client_leaves = node_.rng.chance(0.5) && route.executor != http_executor::work;
  if (client_leaves) routes_.leave(socket);
  for (const auto& sent : requests) {
    const auto [request, respond] = routes_.take();
    node_.expect(request.method == "POST" && request.path == route.path &&
                     request.parameters == sent.parameters && request.body == sent.body &&
                     request.parameter("a") == sent.parameters[0].second,
                 "a handler gets the request that its client has sent");
    node_.expect(request.id == sent.id && !request.header("X-Trailer") &&
                     request.header("HOST") == "localhost" && !request.stop.stop_requested(),
                 "a handler gets the headers of its request, and no trailers");
    node_.expect(request.received == node_.node().clock().at(node_.now()),
                 "a handler learns when its request was complete");
    respond({.body = sent.body});
    node_.wait(0s);
    const http_reply reply(socket->responses.at(socket->responses.size() - 1).bytes);
    node_.expect(reply.body == sent.body &&
                     reply.header("X-Request-Id") == std::to_string(sent.id.value) &&
                     reply.header("traceparent") == concat({"00-", to_string(request.trace), "-",
                                                            hex_number(sent.id.value, 16), "-01"}),
                 "a client gets the response and the ids of its request");
  }
  expect_outcome(socket, client_leaves ? "200 200 200 closed" : "200 200 200 open", "a pipeline");
  routes_.leave_all();
}

/// Each parameter of a random query is checked, wherever it stands and however often.
void route_drill::check_parameters() {
  auto route = routes_.new_route();
  route.parameters = {{.name = "free", .description = "Takes any value."},
                      {.name = "size", .description = "Is needed.", .required = true},
                      {.name = "form", .description = "Has choices.", .choices = {"a", "bc"}},
                      {.name = "unit", .description = "Is needed.", .required = true}};
  const auto path = route.path;
  routes_.add(route);
  route.method = "GET";
  routes_.add(route);
  const std::array<std::string, 9> parts{"free=x", "form=a", "form=bc", "_=1",   "Form=x",
                                         "form=b", "form",   "form=A",  "size=2"};
  for (int round = 0; round < 60; ++round) {
    const std::string method = std::array{"GET", "HEAD", "POST"}[node_.rng.below(3)];
    std::vector<std::string> query;
    for (const auto* required : {"size", "unit=m"}) {
      if (node_.rng.chance(0.9)) query.emplace_back(required);
    }
    for (auto left = node_.rng.below(4); left > 0; --left) {
      query.push_back(parts[node_.rng.below(parts.size())]);
      std::swap(query.back(), query[node_.rng.below(query.size())]);
    }
    const auto has = [&](std::initializer_list<std::string_view> wanted) {
      return std::ranges::find_first_of(query, wanted) != query.end();
    };
    const bool is_valid = has({"size", "size=2"}) && has({"unit=m"}) &&
                          !has({"form=b", "form", "form=A"}) &&
                          (method != "POST" || !has({"_=1", "Form=x"}));
    const auto line = concat({method, " ", path, "?", join(query, "&")});
    const auto socket = routes_.open(http_text(line));
    if (is_valid && socket->responses.empty()) routes_.take().respond({.body = "x"});
    expect_outcome(socket, is_valid ? "200 open" : "400 open", line);
    node_.expect(node_.reply_on(socket).body.empty() == (method == "HEAD"),
                 "exactly the responses to HEAD have no body");
    routes_.leave_all();
  }
}

// The rules are those of W3C Trace Context.
void route_drill::check_traces() {
  const std::string trace = "0123456789abcdeffedcba9876543210";
  const auto valid = concat({"00-", trace, "-f000000000000001-a1"});
  const auto changed = [&](std::size_t offset, std::string_view text) {
    return std::string(valid).replace(offset, text.size(), text);
  };
  std::vector<std::pair<std::string, bool>> cases{{valid, true},
                                                  {changed(0, "fe"), true},
                                                  {changed(0, "01") + "-later", true},
                                                  {changed(36, "0"), true},
                                                  {changed(51, "0"), true},
                                                  {changed(0, "01") + "later", false},
                                                  {valid + "-later", false},
                                                  {valid.substr(0, 54), false},
                                                  {changed(0, "ff"), false},
                                                  {changed(36, std::string(16, '0')), false}};
  for (const auto offset : {0U, 1U, 2U, 3U, 18U, 19U, 34U, 35U, 36U, 51U, 52U, 53U, 54U})
    cases.emplace_back(changed(offset, "A"), false);
  for (const auto& [header, is_valid] : cases) {
    const auto returned =
        exchange({}, concat({"traceparent: ", header, "\r\n"})).header("traceparent");
    node_.expect((returned.substr(3, 16) == trace.substr(0, 16)) == is_valid &&
                     (returned.substr(19, 16) == trace.substr(16)) == is_valid,
                 "a trace is continued exactly if its header is valid: " + header);
  }
}

/// The body of a rejected request is not read, so it must never be taken for the next request.
void route_drill::check_rejected_heads() {
  const auto next = http_text("GET /livez");
  const std::vector<std::pair<std::string, std::string>> rejections{
      {"POST /nowhere", "404"},
      {"POST /livez", "405"},
      {"POST /v1/cache/invalidate", "401"},
      {work_ + "?unknown", "400"}};
  for (const auto& [line, status] : rejections) {
    for (const std::string expectation : {"", "Expect: 100-Continue\r\n"}) {
      expect_outcome(routes_.open(http_text(line, expectation, next)), status + " ended",
                     "a rejected request with a body");
      expect_outcome(
          routes_.open(http_text(line, expectation + "Transfer-Encoding: chunked\r\n") + next),
          status + " ended", "a rejected request with chunks");
      expect_outcome(routes_.open(http_text(line, expectation + "Content-Length: 0\r\n") + next),
                     status + " 200 open", "a rejected request without a body");
    }
    expect_outcome(routes_.open(http_text(line, "Connection: close\r\n") + next), status + " ended",
                   "a rejected last request");
  }
  routes_.leave_all();
}

void route_drill::check_framing() {
  const std::string chunked = "Transfer-Encoding: chunked\r\n";
  const auto live = http_text("GET /livez");
  const auto long_line = routes_.open(http_text(work_, chunked) + "1;" + std::string(16382, 'a'));
  expect_outcome(long_line, "open", "the longest line before a chunk");
  routes_.write(long_line, "a");
  expect_outcome(long_line, "431 ended", "too long a line before a chunk");
  const std::vector<std::pair<std::string, std::string>> cases{
      {http_text(work_, "Transfer-Encoding: gzip\r\n" + chunked), "400 ended"},
      {http_text(work_, "Transfer-Encoding: gzip\r\nContent-Length: 0\r\n"), "400 ended"},
      {http_text("GET /livez", "A: b\r\n " + std::string(5000, 'c') + "\r\n"), "400 ended"},
      {http_text("GET /livez", "A: " + std::string(9000, 'c') + "\r\n") + live, "200 200 open"},
      {"GET /" + std::string(8187, 'a'), "open"},
      {"GET /" + std::string(8188, 'a'), "414 ended"},
      {"GET /livez HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" + live, "200 200 open"},
      {live + "GET\r\n\r\n" + live, "200 400 ended"}};
  for (const auto& [bytes, outcome] : cases)
    expect_outcome(routes_.open(bytes), outcome, bytes.substr(0, 100));
  const auto long_header = routes_.open("GET /livez HTTP/1.1\r\nHost: localhost\r\nA: ");
  routes_.write(long_header, std::string(9000, 'c'));
  routes_.write(long_header, "\r\nB: " + std::string(7000, 'c'));
  expect_outcome(long_header, "open", "a large head in pieces");
  routes_.write(long_header, std::string(400, 'c'));
  expect_outcome(long_header, "431 ended", "too large a head in pieces");

  const std::string expectation = "Expect: 100-continue\r\n";
  const auto eager = routes_.open(http_text(work_, expectation, "x"));
  routes_.take().respond({});
  routes_.write(eager, http_text(work_, "Content-Length: 1\r\n"));
  expect_outcome(eager, "200 open", "requests that do not wait for the status 100");
  routes_.leave_all();
}

}  // namespace troupe::chaos
