// What docs/reference/http.md promises.

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/drills/visitors.hpp"

namespace troupe::chaos {

namespace {

constexpr duration tick = 100ms;  // The server looks at its time limits this often.

void leave_all(const node_session& node, const std::vector<socket_ptr>& sockets) {
  for (const auto& socket : sockets) node.node().port().leave(socket);
  node.wait(50ms);
  node.expect_equal(node.node().port().count().connections, 0,
                    "the number of connections when all clients have left");
  const auto held = node.node().port().count().held;
  node.expect(held.slots == 0 && held.body_bytes == 0,
              "no request holds a slot or memory when all clients have left");
}

void change_limits(const node_session& node, const std::function<void(http_section&)>& change) {
  auto wanted = node.settings;
  change(wanted.http);
  node.expect(static_cast<bool>(node.reload(wanted)), "a reload of the limits succeeds");
}

void check_expectation(node_session& node) {
  const auto request = discovery_text(node.rng, "", "Expect: 100-continue\r\n");
  const auto head_end = request.find("\r\n\r\n") + 4;
  const auto socket = node.open(request.substr(0, head_end));
  node.expect_equal(node.reply_on(socket).status, 100, "the status before the body");
  node.node().port().write(socket, request.substr(head_end, 1));
  node.wait(1ms);
  node.node().port().write(socket, request.substr(head_end + 1));
  node.expect_equal(node.reply_on(socket, 1).status, 200, "the status after the body");
  leave_all(node, {socket});
}

void check_leaving_clients(node_session& node) {
  const auto gone = node.open(discovery_text(node.rng));
  const auto waiting = node.open(discovery_text(node.rng, "", "Connection: close\r\n"));
  const auto broken = node.open("GET /livez HTTP/1.1\r\nHo");
  node.wait(node.stage_cost / 2);
  leave_all(node, {gone, waiting, broken});
  node.expect_equal(node.reply_on(gone).status, 499, "the status for a client that has left");
  node.expect_equal(node.reply_on(waiting).status, 200,
                    "the status for a client that has only closed its sending side");
  node.expect_equal(node.reply_on(broken).status, 400, "the status of a request that breaks off");
}

/// Each client breaks its connection in another phase.
void check_broken_connections(node_session& node) {
  const auto reading =
      node.open("POST /v1/discover HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{");
  const auto handling = node.open(discovery_text(node.rng));
  const auto writing = node.open(http_text("GET /livez"));
  writing->reads = false;
  const auto idle = node.open("");
  node.wait(node.stage_cost / 2);
  for (const auto& socket : {reading, handling, writing, idle}) node.node().port().abort(socket);
  leave_all(node, {});
}

void check_time_limits(node_session& node) {
  const duration request_time = 100ms * node.rng.between(3, 9);
  const duration idle_time = 100ms * node.rng.between(11, 19);
  change_limits(node, [&](http_section& limits) {
    limits.request_time = request_time;
    limits.idle_time = idle_time;
  });
  const auto timeouts = node.metrics().sum("troupe_http_dropped_connections_total", "timeout");
  const auto begin = node.now();
  const auto idle = node.open("");
  const auto reused = node.open("");
  const auto slow = node.open("GET /livez HTTP/1.1\r\n");
  const auto deaf = node.open(http_text("GET /livez"));
  deaf->reads = false;
  const auto lingering = node.open(http_text("GET /livez", "Connection: close\r\n"));
  node.wait(200ms);
  node.node().port().write(slow, "A: b\r\n");
  node.node().port().write(reused, http_text("GET /livez"));
  node.wait(idle_time + 2 * tick);
  const auto ends_after = [&](const socket_ptr& socket, duration time) {
    return socket->ended && *socket->ended >= begin + time && *socket->ended <= begin + time + tick;
  };
  node.expect(ends_after(idle, idle_time) && ends_after(reused, 200ms + idle_time),
              "an idle connection ends after its time");
  node.expect(ends_after(slow, request_time) && node.reply_on(slow).status == 408,
              "a slow request ends after its time, however it goes on");
  node.expect(ends_after(deaf, request_time), "a response that is not read ends after its time");
  node.expect(lingering->is_closed, "a connection that has had its last response is closed");
  leave_all(node, {slow});
  node.expect_equal(
      node.metrics().sum("troupe_http_dropped_connections_total", "timeout") - timeouts, 2,
      "the count of timeouts");
}

void check_request_limits(node_session& node) {
  const bool has_proxy = node.rng.chance(0.5);
  change_limits(node, [&](http_section& limits) {
    if (has_proxy) limits.client_header = "X-Client";
    limits.max_requests = 3;
    limits.client_requests = 2;
  });
  const auto failed = node.metrics().sum("troupe_requests_total", "failed");
  for (int round = 0; round < 2; ++round) {
    std::vector<socket_ptr> sockets;
    for (const auto* address : {"10.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.2"}) {
      const auto header = concat({"X-Client: ", has_proxy ? address : "anybody", "\r\n"});
      sockets.push_back(
          node.open(discovery_text(node.rng, "", header), has_proxy ? "10.0.0.8" : address));
    }
    node.wait(0s);
    node.expect_equal(node.call("GET /v1/breakers").status, 200,
                      "the status of a page while work is at its limit");
    if (round == 0) node.node().port().leave(sockets[0]);
    std::string statuses;
    for (const auto& socket : sockets)
      statuses += std::to_string(node.reply_on(socket).status) + " ";
    node.expect_equal(statuses, round == 0 ? "499 200 429 200 503 " : "200 200 429 200 503 ",
                      "the list of statuses at the limits of requests");
    leave_all(node, sockets);
  }
  node.expect_equal(node.metrics().sum("troupe_requests_total", "failed") - failed, 4,
                    "the count of requests that the server has rejected");
}

void check_connection_limits(node_session& node) {
  change_limits(node, [](http_section& limits) {
    limits.max_connections = 16;
    limits.client_connections = 5;
  });
  node.expect_equal(node.metrics().sum("troupe_http_max_connections"), 16,
                    "troupe_http_max_connections");
  const auto working = node.open(discovery_text(node.rng), "10.0.0.9");
  std::vector<socket_ptr> sockets;
  const auto connect = [&](int count, const std::string& address) {
    for (int number = 0; number < count; ++number) {
      node.wait(1us);
      sockets.push_back(node.open("", address));
    }
    std::string closed;
    for (std::size_t index = 0; index < sockets.size(); ++index)
      closed += sockets[index]->is_closed ? std::to_string(index) + " " : "";
    return closed;
  };
  connect(5, "10.0.0.1");
  node.expect_equal(connect(5, "10.0.0.2"), "",
                    "the list of connections that are closed below the limits");
  node.expect_equal(connect(1, "10.0.0.2"), "5 ",
                    "the list of connections that are closed at the limit of a client");
  node.expect_equal(connect(5, "10.0.0.3"), "5 ",
                    "the list of connections that are closed at the total limit");
  node.expect_equal(connect(1, "10.0.0.4"), "0 5 ",
                    "the list of connections that are closed above the total limit");
  node.expect_equal(node.reply_on(working).status, 200,
                    "the status of a request at its handler while connections are closed");
  sockets.push_back(working);
  leave_all(node, sockets);
}

void check_byte_limits(node_session& node) {
  constexpr std::size_t kib = 1024;
  change_limits(node, [](http_section& limits) {
    limits.buffer_bytes = 1024 * kib;
    limits.body_limit_bytes = 512 * kib;
  });
  const auto begin_upload = [&](std::size_t announced, std::size_t sent) {
    const auto length = concat(
        {"Content-Type: application/json\r\nContent-Length: ", std::to_string(announced), "\r\n"});
    auto socket = node.open(http_text("POST /v1/discover", length) + std::string(sent, ' '));
    node.wait(1ms);
    return socket;
  };
  const auto too_large = begin_upload(512 * kib + 1, 0);
  node.expect_equal(node.reply_on(too_large).status, 413, "the status of a body above its limit");
  const auto small = begin_upload(512 * kib, 300 * kib);
  const auto large = begin_upload(512 * kib, 500 * kib);
  node.expect(small->responses.empty() && large->responses.empty(),
              "uploads within the limits are left alone");
  node.expect(node.metrics().sum("troupe_http_buffered_bytes") >= 800 * kib,
              "the metrics count the bytes of uploads");
  const auto third = begin_upload(512 * kib, 300 * kib);
  node.expect(small->responses.empty() && third->responses.empty() && !large->responses.empty(),
              "the largest upload is ended at the limit of the buffers");
  node.expect_equal(node.reply_on(large).status, 503, "the status of the largest upload");
  leave_all(node, {too_large, small, large, third});
}

}  // namespace

void drill_http_requests(node_session& node) {
  for (const auto& sent : http_cases(node.rng)) {
    const auto cut = node.rng.below(sent.bytes.size());
    const auto socket = node.open(sent.bytes.substr(0, cut));
    node.wait(1ms);
    node.node().port().write(socket, sent.bytes.substr(cut));
    node.wait(20ms);
    const auto problem = compare_responses(sent, *socket, false);
    node.expect(problem.empty(),
                concat({"'", sent.name, "' is served as documented: it ", problem}));
    node.expect(sent.closes || !socket->ended,
                concat({"the connection of '", sent.name, "' stays open"}));
    leave_all(node, {socket});
  }
  check_expectation(node);
  check_leaving_clients(node);
  check_broken_connections(node);
}

void drill_http_limits(node_session& node) {
  check_time_limits(node);
  check_request_limits(node);
  check_connection_limits(node);
  check_byte_limits(node);
  check_connection_history(node);
}

}  // namespace troupe::chaos
