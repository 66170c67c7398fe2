// What runtime/include/troupe/http.hpp and docs/http.md promise to a program that adds routes.

#include <troupe/support/hex.hpp>

#include <algorithm>
#include <stdexcept>

#include "chaos/operations/added_routes.hpp"
#include "chaos/operations/drills.hpp"

namespace troupe::chaos {

namespace {

class route_drill {
 public:
  explicit route_drill(node_session& node) : node_(node), routes_(node), log_(node) {}

  void play() {
    check_definitions();
    for (int round = 0; round < 4; ++round) check_pipeline();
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

 private:
  static constexpr duration tick_time = 100ms;  // The server looks at its time limits this often.
  static constexpr duration handler_time = 300ms;
  static constexpr duration request_time = 500ms;
  static constexpr duration idle_time = 700ms;

  /// The phase in which a client or a handler stops making progress.
  enum class stall { idle, reading, handling, extended, writing, reused, pipelined, lingering };

  void expect_outcome(const socket_ptr& socket, std::string_view expected,
                      std::string_view subject) {
    node_.expect_equal(routes_.outcome_of(socket), expected, concat({"the outcome of ", subject}));
  }

  /// Returns what the client gets if the handler responds like this.
  http_reply exchange(const http_response& response, const std::string& headers = "") {
    const auto socket = routes_.open(http_text(work_, headers));
    routes_.take().respond(response);
    auto reply = node_.reply_on(socket);
    routes_.leave_all();
    return reply;
  }

  void check_definitions() {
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
    node_.expect(
        paths.at(path).contains("put") && paths.at(path).at("post").contains("requestBody"),
        "the OpenAPI document describes added routes");
    for (const auto* alias : {"/healthz", "/livez", "/ready", "/readyz"}) {
      node_.expect_equal(node_.page(concat({"GET ", alias})).at("status").get<std::string>(),
                         alias[1] == 'r' ? "ready" : "live", concat({"the status of ", alias}));
    }
    node_.expect_equal(node_.call("GET /v1/chaos").status, 403, "the status of /v1/chaos");
  }

  [[nodiscard]] std::string random_bytes(std::uint64_t max_size) {
    std::string out(node_.rng.below(max_size + 1), '\0');
    for (auto& byte : out) byte = static_cast<char>(node_.rng());
    return out;
  }

  [[nodiscard]] static std::string percent_encoded(const std::string& text) {
    std::string out;
    for (const char byte : text)
      out += concat({"%", hex_number(static_cast<std::uint8_t>(byte), 2)});
    return out;
  }

  /// The trailer looks like a header, and must not become one.
  [[nodiscard]] std::string in_random_chunks(std::string_view body) {
    std::string out;
    while (!body.empty()) {
      const auto chunk = body.substr(0, 1 + node_.rng.below(40));
      out += concat({hex_number(chunk.size(), 2), node_.rng.chance(0.2) ? ";a=b" : "", "\r\n",
                     chunk, "\r\n"});
      body.remove_prefix(chunk.size());
    }
    return out + (node_.rng.chance(0.5) ? "0\r\nX-Trailer: 1\r\n\r\n" : "0\r\n\r\n");
  }

  /// Sends three random requests in random pieces. The handler must get one after another, unchanged.
  void check_pipeline() {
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
      bytes += node_.rng.chance(0.5)
                   ? http_text(target, header, sent.body)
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
    const bool leaves = node_.rng.chance(0.5) && route.executor != http_executor::work;
    if (leaves) routes_.leave(socket);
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
      node_.expect(
          reply.body == sent.body &&
              reply.header("X-Request-Id") == std::to_string(sent.id.value) &&
              reply.header("traceparent") == concat({"00-", to_string(request.trace), "-",
                                                     hex_number(sent.id.value, 16), "-01"}),
          "a client gets the response and the ids of its request");
    }
    expect_outcome(socket, leaves ? "200 200 200 closed" : "200 200 200 open", "a pipeline");
    routes_.leave_all();
  }

  // The rules are those of W3C Trace Context.
  void check_traces() {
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
  void check_rejected_heads() {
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
      expect_outcome(routes_.open(http_text(line, "Connection: close\r\n") + next),
                     status + " ended", "a rejected last request");
    }
    routes_.leave_all();
  }

  void check_framing() {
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

  void check_responses() {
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
    const std::vector<std::pair<duration, std::string>> pauses{
        {0s, "1"}, {2s, "2"}, {2s + 1ns, "3"}};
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
      node_.expect(reply.status == status && described.at("what") == "a \"text\"" &&
                       described.at("code").get<std::string>() == to_string(code),
                   concat({"the error ", to_string(code), " has its status, code and text"}));
    }
  }

  void check_failing_handlers() {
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

  void check_compression() {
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

  void check_departures() {
    for (const bool resets : {false, true}) {
      const auto socket = routes_.open(http_text(work_, "", "body"));
      {
        const auto held = routes_.take();
        resets ? node_.node().port().abort(socket) : routes_.leave(socket);
        node_.wait(1ms);
        const auto used = node_.node().port().count().held;
        node_.expect(held.request.stop.stop_requested() && used.slots == 1 && used.body_bytes == 4,
                     "a request whose client has left is asked to stop, and keeps its slot");
      }
      expect_outcome(socket, "499 closed", "a request whose client has left");
    }
    node_.expect(log_.take("http_handler_failed").empty() && routes_.take_overloads() == 0,
                 "a handler may drop a request for which nobody waits");
    const auto cancelled = node_.metrics().sum("troupe_http_requests_total", "status=\"499\"");
    node_.node().port().abort(routes_.open(http_text(work_, "Content-Length: 1\r\n")));
    node_.wait(0s);
    node_.expect_equal(node_.metrics().sum("troupe_http_requests_total", "status=\"499\""),
                       cancelled + 1, "the count of cancelled requests after a broken upload");

    // The server sees the end of the input while it writes the first response.
    const auto slow = routes_.open(http_text(work_));
    slow->reads = false;
    routes_.take().respond({});
    node_.wait(0s);
    routes_.leave(slow);
    expect_outcome(slow, "200 open", "a response whose client has closed its sending side");
    slow->reads = true;
    routes_.write(slow, "");
    expect_outcome(slow, "200 closed", "a response that such a client has read");
    routes_.leave_all();
  }

  /// Passes through the phases of a connection, pauses in each, and returns in that of `position`.
  /// Returns the time at which the server has to end that phase.
  time_point advance_to(stall position, const socket_ptr& socket, const std::string& line,
                        std::optional<held_request>& held) {
    time_point due;
    const auto stays = [&](stall phase, duration limit) {
      due = node_.now() + limit;
      node_.wait(2 * tick_time);
      return phase == position;
    };
    const bool is_idle = stays(stall::idle, idle_time);
    routes_.write(socket, "\r\n");
    if (is_idle) return due;
    const std::string last = position == stall::lingering ? "Connection: close\r\n" : "";
    routes_.write(socket, http_text(line, last + "Content-Length: 2\r\n"));
    const bool is_reading = stays(stall::reading, request_time);
    routes_.write(socket, "a");
    if (is_reading) return due;
    routes_.write(socket, position == stall::pipelined ? "bGET" : "b");
    held = routes_.take();
    if (position == stall::extended) {
      held->respond.expire_at(held->request.received + 3 * handler_time);
      return node_.now() + 3 * handler_time;
    }
    if (stays(stall::handling, handler_time)) return due;
    socket->reads = false;
    held->respond({});
    if (stays(stall::writing, request_time)) return due;
    socket->reads = true;
    routes_.write(socket, "");
    stays(position, position == stall::reused      ? idle_time
                    : position == stall::pipelined ? request_time
                                                   : duration(1s));
    if (position == stall::lingering) routes_.write(socket, http_text(line));
    return due;
  }

  /// Each limit counts from the beginning of its own phase, and ends at the first tick that is not earlier.
  void check_time_limits() {
    routes_.configure([](http_section& limits) {
      limits.request_time = request_time;
      limits.idle_time = idle_time;
    });
    auto route = routes_.new_route();
    route.max_time = handler_time;
    const auto line = routes_.add(route);
    const std::vector<std::tuple<stall, std::string, std::string>> cases{
        {stall::idle, "open", "closed"},
        {stall::reading, "open", "408 ended"},
        {stall::handling, "open", "504 ended"},
        {stall::extended, "open", "504 ended"},
        {stall::writing, "200 open", "200 closed"},
        {stall::reused, "200 open", "200 closed"},
        {stall::pipelined, "200 open", "200 408 ended"},
        {stall::lingering, "200 ended", "200 closed"}};
    for (const auto& [position, before, after] : cases) {
      for (const duration offset : {0ns, 1ns}) {
        node_.wait(tick_time);  // The ticks end without connections, and begin with the next one.
        routes_.open("");
        node_.wait(offset);
        const auto socket = routes_.open("");
        std::optional<held_request> held;
        const auto due = advance_to(position, socket, line, held) - offset +
                         (offset > 0ns ? tick_time : duration{0});
        const auto phase = "phase " + std::to_string(static_cast<int>(position));
        node_.wait(due - node_.now() - 1ns);
        expect_outcome(socket, before, phase + " just before its limit");
        node_.wait(1ns);
        if (held) {
          node_.expect(held->request.stop.stop_requested() == after.starts_with("504"),
                       "a handler is asked to stop exactly if its time is over");
          held->respond({});
        }
        expect_outcome(socket, after, phase + " at its limit");
        routes_.leave_all();
      }
    }
    routes_.configure();
  }

  /// A stop waits for work for the drain time, and then for all handlers for 2 s.
  void check_stop() {
    auto endless = routes_.new_route();
    endless.max_time = duration::max();
    const auto line = routes_.add(endless);
    const auto working = routes_.open(http_text(line) + http_text("GET /livez"));
    const auto work = routes_.take();
    const auto watching =
        routes_.open(http_text(routes_.add(routes_.new_route(http_executor::status))));
    const auto watch = routes_.take();
    const auto uploading = routes_.open(http_text(line, "Content-Length: 1\r\n"));
    const auto idle = routes_.open("");
    const bool finishes = node_.rng.chance(0.5);
    node_.node().restart();
    node_.wait(finishes ? 3 * tick_time : node_.settings.node.drain_time - 1ns);
    routes_.write(uploading, "x");
    expect_outcome(uploading, "503 ended", "work that is complete after a stop has begun");
    expect_outcome(routes_.open(http_text("GET /livez")), "200 ended", "a probe during a stop");
    expect_outcome(idle, "open", "an idle connection while the node drains");
    finishes ? work.respond({}) : node_.wait(1ns);
    expect_outcome(idle, "closed", "an idle connection when the node has drained");
    node_.wait(2s - 1ns);
    expect_outcome(watching, "open", "a handler that may still respond during a stop");
    node_.wait(1ns);
    expect_outcome(watching, "503 ended", "a handler that a stop has given up");
    expect_outcome(working, finishes ? "200 closed" : "503 ended", "work during a stop");
    node_.expect(watch.request.stop.stop_requested(), "a stop asks handlers to stop");
    node_.wait_until([&] { return !node_.node().exists(); }, 1500ms, "a stop ends");
    node_.expect(!log_.take("node_stopping").empty() && log_.take("node_stopped") == ";" &&
                     log_.take("actors_left_behind").empty() && log_.take("node_dead").empty(),
                 "the log shows an orderly stop");
    watch.respond({});  // A responder may outlive its node.
    node_.wait_until([&] { return node_.node().is_up(); }, 5s, "a node starts again");
    node_.expect(!log_.take("http_listening").empty() && !log_.take("node_ready").empty() &&
                     log_.take("http_unencrypted").empty(),
                 "the log shows a start on loopback");
  }

  node_session& node_;
  added_routes routes_;
  log_watch log_;
  const std::string work_ = routes_.add(routes_.new_route());
};

}  // namespace

void drill_http_routes(node_session& node) { route_drill(node).play(); }

}  // namespace troupe::chaos
