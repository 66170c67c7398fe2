// Requests that arrive slowly or behind others, and what their responses consist of.

#include <tuple>

#include "chaos/discovery/drills/route_drill.hpp"

namespace troupe::chaos {

namespace {

class transfer_checks {
 public:
  explicit transfer_checks(node_session& node) : node_(node), routes_(node), log_(node) {}

  void play() {
    routes_.configure([](http_section& limits) { limits.request_time = request_time; });
    check_slow_requests();
    check_own_deadlines();
    check_responses_of_the_server();
    routes_.configure();
    check_bodies_in_pieces();
    check_pipelined_requests();
    check_broken_connections();
    check_response_heads();
    check_encodings();
    check_largest_sender();
    check_unsampled_orders();
    routes_.configure();
  }

 private:
  static constexpr duration tick_time = 100ms;  // The server looks at its time limits this often.
  static constexpr duration request_time = 700ms;
  static constexpr std::size_t kibibyte = 1024;

  void expect_outcome(const socket_ptr& socket, std::string_view expected,
                      std::string_view subject) {
    node_.expect_equal(routes_.outcome_of(socket), expected, concat({"the outcome of ", subject}));
  }

  http_reply exchange(const std::string& text, const http_response& response) {
    const auto socket = routes_.open(text);
    routes_.take().respond(response);
    auto reply = node_.reply_on(socket);
    routes_.leave_all();
    return reply;
  }

  /// Only 4 KiB of a body give a request more time: not its line, its head, status 100 or a chunk.
  void check_slow_requests() {
    const std::string chunked = "Transfer-Encoding: chunked\r\n\r\n";
    const std::string expectation = "Expect: 100-continue\r\n";
    const std::vector<std::pair<std::string, std::string>> cases{
        {"", ""},
        {"Content-Length: 9\r\n\r\n", ""},
        {"Content-Length: 900000\r\n\r\n" + std::string(4 * kibibyte - 1, 'a'), ""},
        {chunked + "1\r\na\r\n1\r\nb\r\n", ""},
        {chunked + "1\r\na\r\n0\r\nA: b\r\n", ""},
        {expectation + "Content-Length: 9\r\n\r\n", "100 "},
        {expectation + "Content-Length: 9\r\n\r\na", "100 "},
        {expectation + chunked, "100 "}};
    for (const auto& [rest, interim] : cases) {
      const auto socket = routes_.open("P");
      const auto due = node_.now() + request_time;
      node_.wait(2 * tick_time);
      routes_.write(socket, work_.substr(1) + " HTTP/1.1\r\nHost: localhost\r\n");
      node_.wait(2 * tick_time);
      routes_.write(socket, rest);
      node_.wait(due - node_.now() - 1ns);
      expect_outcome(socket, interim + "open", "a slow request just before its limit");
      node_.wait(tick_time + 1ns);
      expect_outcome(socket, interim + "408 ended", "a slow request after its limit");
      routes_.leave_all();
    }
    node_.expect_equal(routes_.take_overloads(), 0, "the number of overloads by slow requests");
  }

  /// The latest deadline of a handler counts, and only for its own request and phase.
  void check_own_deadlines() {
    for (const auto& [first, last] : {std::pair{200ms, 500ms}, std::pair{900ms, 300ms}}) {
      const auto socket = routes_.open(http_text(work_));
      const auto held = routes_.take();
      held.respond.expire_at(held.request.received + first);
      held.respond.expire_at(held.request.received + last);
      node_.wait(last - 1ns);
      expect_outcome(socket, "open", "a request before its latest deadline");
      node_.wait(tick_time + 1ns);
      expect_outcome(socket, "504 ended", "a request after its latest deadline");
      held.respond({});
      routes_.leave_all();
    }
    const auto socket = routes_.open(http_text(work_) + http_text(work_));
    socket->reads = false;
    const auto first = routes_.take();
    first.respond.expire_at(first.request.received + tick_time);
    first.respond({});
    node_.wait(3 * tick_time);
    socket->reads = true;
    routes_.write(socket, "");
    const auto second = routes_.take();
    node_.wait(request_time + tick_time);
    expect_outcome(socket, "200 open", "a request behind one with a deadline of its own");
    node_.expect(!first.request.stop.stop_requested() && !second.request.stop.stop_requested(),
                 "no handler is asked to stop while its client waits");
    second.respond({});
    routes_.leave_all();
  }

  /// A response that the server makes itself belongs to its request like that of a handler.
  void check_responses_of_the_server() {
    auto route = routes_.new_route();
    route.method = "GET";
    route.name = "late";
    route.max_time = tick_time;
    routes_.add(route);
    const std::string trace(32, 'a');
    const auto ids =
        concat({"X-Request-Id: 77\r\ntraceparent: 00-", trace, "-", trace.substr(16), "-01\r\n"});
    const std::vector<std::pair<std::string, int>> cases{{"", 504},
                                                         {"Content-Length: 1\r\n", 408},
                                                         {"Content-Length: 9000000000\r\n", 413},
                                                         {"Origin: null\r\n", 403}};
    for (const auto& [header, status] : cases) {
      const auto labels = concat({"endpoint=\"late\",status=\"", std::to_string(status), "\""});
      const auto earlier = node_.metrics().sum("troupe_http_requests_total", labels);
      const auto socket = routes_.open(http_text("HEAD " + route.path, ids + header));
      const auto held = status == 504 ? std::optional(routes_.take()) : std::nullopt;
      node_.wait(status == 408 ? request_time + tick_time : 2 * tick_time);
      const auto reply = node_.reply_on(socket);
      node_.expect(reply.status == status && reply.body.empty() &&
                       reply.header("X-Request-Id") == "77" &&
                       reply.header("traceparent").substr(3, 32) == trace,
                   "a rejection of HEAD has the ids of its request and no body: " + labels);
      if (held) held->respond({});
      routes_.leave_all();
      node_.expect_equal(node_.metrics().sum("troupe_http_requests_total", labels), earlier + 1,
                         "the count of responses with " + labels);
    }
    node_.expect_equal(routes_.take_overloads(), 0, "the number of overloads by rejected requests");
  }

  void check_bodies_in_pieces() {
    const auto socket = routes_.open("");
    std::string statuses;
    for (const std::string& body : {std::string("\r\n\r\na\r\n"), std::string(20'000, 'a')}) {
      routes_.write(socket, http_text(work_, concat({"Expect: 100-continue\r\nContent-Length: ",
                                                     std::to_string(body.size()), "\r\n"})));
      routes_.write(socket, body.substr(0, 2));
      routes_.write(socket, body.substr(2));
      const auto held = routes_.take();
      node_.expect(held.request.body == body, "line ends in a body are kept");
      held.respond({});
      statuses += "100 200 ";
      expect_outcome(socket, statuses + "open", "each request that waits for status 100");
    }
    routes_.leave_all();
  }

  /// The limits of a head hold for each request alone, whatever has arrived behind it.
  void check_pipelined_requests() {
    const auto large =
        http_text(work_, concat({"A: ", std::string(9000, 'a'), "\r\n"}), std::string(20'000, 'b'));
    const auto chunked = http_text(work_, "Transfer-Encoding: chunked\r\n") + "1\r\na\r\n0\r\n\r\n";
    const auto socket = routes_.open(concat({chunked, "\r\n\r\n\r\n", large, large, chunked}));
    for (const std::size_t size : {1U, 20'000U, 20'000U, 1U}) {
      const auto held = routes_.take();
      node_.expect(held.request.body.size() == size, "a pipelined request has its own body");
      held.respond({.status = size == 1 ? 500 : 503});
    }
    expect_outcome(socket, "500 503 503 500 open", "large pipelined requests that fail");
    routes_.leave_all();

    const auto next = http_text("GET /livez");
    routes_.open(http_text(work_, "", "abc") + next);
    const auto held = routes_.take();
    node_.expect_equal(node_.metrics().sum("troupe_http_buffered_bytes"),
                       static_cast<double>(3 + next.size()), "the number of pipelined bytes");
    held.respond({});
    routes_.leave_all();

    routes_.configure([](http_section& limits) { limits.client_requests = 1; });
    routes_.open(http_text(work_));
    const auto blocking = routes_.take();
    expect_outcome(routes_.open(http_text(work_, "", next) + chunked + next), "429 429 200 open",
                   "requests behind those for which there is no slot");
    node_.expect_equal(routes_.take_overloads(), 2, "the number of overloads in a pipeline");
    blocking.respond({});
    routes_.leave_all();
    routes_.configure();
  }

  /// A departure is noticed during any request of a connection, and half a body reaches no handler.
  void check_broken_connections() {
    const auto socket = routes_.open(http_text(work_));
    routes_.take().respond({});
    routes_.write(socket, http_text(work_));
    const auto held = routes_.take();
    routes_.leave(socket);
    node_.expect(held.request.stop.stop_requested(),
                 "the second request of a connection also learns that its client has left");
    held.respond({.status = 503});
    expect_outcome(socket, "200 499 closed", "a request that fails after its client has left");
    routes_.leave_all();

    const auto chunks =
        routes_.open(http_text(work_, "Transfer-Encoding: chunked\r\n") + "1\r\na\r\n1\r\nb\r\n");
    const auto half = routes_.open(http_text(work_, "Connection: close\r\nContent-Length: 2\r\n"));
    routes_.write(half, "a");
    routes_.leave_all();
    expect_outcome(chunks, "400 closed", "chunks without their end");
    expect_outcome(half, "400 closed", "half a body of a last request");
  }

  void check_response_heads() {
    const auto text = http_text(work_);
    const std::vector<std::tuple<int, duration, std::string>> pauses{
        {503, 2h, "7200"}, {503, 1500ms, "2"}, {429, 61s, "61"}, {503, -5s, "1"},
        {200, 5s, ""},     {500, 5s, ""},      {504, 5s, ""}};
    for (const auto& [status, pause, seconds] : pauses) {
      node_.expect_equal(
          exchange(text, {.status = status, .retry_after = pause}).header("Retry-After"), seconds,
          "Retry-After with status " + std::to_string(status));
    }
    const http_fields own{{"Link", "b"}, {"Empty", ""}, {"Link", "\xc3\xa4"}};
    for (const int status : {200, 202, 204, 302, 304, 404, 500}) {
      const auto reply = exchange(text, {.status = status, .headers = own});
      node_.expect(reply.head.ends_with("\r\nLink: b\r\nEmpty: \r\nLink: \xc3\xa4\r\n"),
                   "each header of a handler is sent, in its order");
      node_.expect_equal(reply.header("Content-Length"), status == 204 || status == 304 ? "" : "0",
                         "the length of an empty body");
      node_.expect(reply.header("Cache-Control") == "no-store" &&
                       reply.header("Content-Security-Policy") ==
                           "default-src 'self'; base-uri 'none'; form-action 'none'; "
                           "frame-ancestors 'none'" &&
                       reply.header("Cross-Origin-Resource-Policy") == "same-origin" &&
                       reply.header("Referrer-Policy") == "same-origin" &&
                       reply.header("X-Content-Type-Options") == "nosniff" &&
                       reply.header("Connection") == "keep-alive",
                   "a response has the headers of the server whatever its status is");
    }
    for (const auto& value : {std::string("a\nb"), std::string("a\0b", 3)}) {
      node_.expect_equal(
          exchange(text, {.status = 404, .headers = {{"A", value}, {"B", "b"}}}).status, 500,
          "the status of an error with a control character in a header");
    }
  }

  void check_encodings() {
    const http_response large{.body = std::string(2000, 'a')};
    const std::vector<std::pair<std::string, bool>> cases{
        {"gzip;q=1", true},           {"gzip;q=1.0", true},    {"gzip, br;q=0", true},
        {"deflate,gzip", true},       {"gzip;q=0, br", false}, {"gzip;q=0, *", false},
        {"br;q=1, gzip;q=0.", false}, {"identity", false},     {"gzipped", false}};
    for (const auto& [encodings, compresses] : cases) {
      const auto reply =
          exchange(http_text(work_, concat({"Accept-Encoding: ", encodings, "\r\n"})), large);
      node_.expect((reply.body != large.body) == compresses,
                   "a response is compressed as its client accepts it: " + encodings);
    }
    const auto reply = exchange(
        http_text(work_, "Accept-Encoding: gzip\r\n"),
        {.status = 201, .content_type = "a/b", .body = large.body, .headers = {{"A", "b"}}});
    node_.expect(reply.status == 201 && reply.header("Content-Type") == "a/b" &&
                     reply.header("A") == "b" && reply.header("Content-Encoding") == "gzip" &&
                     reply.header("Content-Length") == std::to_string(reply.body.size()),
                 "compression changes only the body and its length");
  }

  /// The upload that fills the buffers gives way itself if it is the largest, also if it is chunked.
  void check_largest_sender() {
    routes_.configure([](http_section& limits) {
      limits.buffer_bytes = 1024 * kibibyte;
      limits.body_limit_bytes = 512 * kibibyte;
    });
    const auto head = http_text(work_, "Content-Length: 524288\r\n");
    const auto first = routes_.open(head + std::string(300 * kibibyte, 'a'));
    const auto second = routes_.open(head + std::string(300 * kibibyte, 'a'));
    const auto largest = routes_.open(http_text(work_, "Transfer-Encoding: chunked\r\n") +
                                      "80000\r\n" + std::string(400 * kibibyte, 'a'));
    routes_.write(largest, std::string(30 * kibibyte, 'a'));
    expect_outcome(largest, "503 ended", "the largest upload that fills the buffers");
    routes_.write(largest, std::string(600 * kibibyte, 'a'));
    node_.expect(!first->ended && !second->ended && routes_.take_overloads() == 1,
                 "what arrives after the last response takes no buffers from others");
    routes_.leave_all();
  }

  void check_unsampled_orders() {
    routes_.configure([](http_section& limits) { limits.access_log_rate = 0; });
    for (const auto access : {http_access::viewer, http_access::operator_, http_access::admin}) {
      for (const auto executor : {http_executor::event_loop, http_executor::status,
                                  http_executor::control, http_executor::work}) {
        auto route = routes_.new_route(executor);
        route.method = node_.rng.chance(0.5) ? "GET" : "POST";
        route.access = access;
        const auto line = routes_.add(route);
        log_.take("http_request");
        exchange(http_text(line, "Authorization: Bearer admin\r\n"), {});
        const bool is_order = access != http_access::viewer && executor != http_executor::work;
        node_.expect(log_.take("http_request").empty() != is_order,
                     "with a rate of 0, exactly the orders of operators and admins are logged");
      }
    }
  }

  node_session& node_;
  added_routes routes_;
  log_watch log_;
  const std::string work_ = routes_.add(routes_.new_route());
};

}  // namespace

void check_http_transfers(node_session& node) { transfer_checks(node).play(); }

}  // namespace troupe::chaos
