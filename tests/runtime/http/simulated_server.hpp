#pragma once

#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/http/server_state.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/http/raw_client.hpp"

namespace troupe::http {

inline void require(bool holds, const char* rule) {
  if (!holds) throw std::logic_error(rule);
}

/// Makes a simulated server one of several event loops. See `server_context`.
struct loop_membership {
  std::shared_ptr<loop_group> group = std::make_shared<loop_group>(1);
  std::size_t loop = 0;
  std::function<void(std::size_t, loop_task)> post_to_loop = {};
};

/// The decisions of a server in virtual time. The test plays the clients, the network and the handlers.
/// It throws if the server breaks a rule of `server_io`.
///
/// The routes are GET /live (event loop), GET /metrics, POST /work (with a body, 30 s) and
/// POST /order (for operators). The token of each role is the name of the role.
class simulated_server : public server_io {
 public:
  struct peer {
    std::string unread;               // what the client has sent and the server has not asked for
    std::vector<std::string> output;  // one entry for each response
    std::optional<http_request> at_handler;
    bool reads = true;  // false: the client takes nothing from the network
    bool has_left = false;
    bool is_receiving = false;
    bool is_sending = false;
    bool is_output_ended = false;
    bool is_closed = false;
  };

  simulated_server() : simulated_server(loop_membership{}) {}
  explicit simulated_server(loop_membership joined) : membership(std::move(joined)) {
    const auto add = [this](const char* method, const char* path, http_access access,
                            http_executor executor) {
      http_route route{.method = method,
                       .path = path,
                       .name = path + 1,
                       .description = "",
                       .access = access,
                       .executor = executor,
                       .max_time = std::chrono::seconds(30),
                       .handler = [](auto, auto) {},
                       .on_overload = [this] { ++overloads; }};
      if (executor == http_executor::work) route.request_body = {{}};
      route.parameters = {{.name = "mode", .description = "", .choices = {"on", "off"}}};
      require(!routes.add(route), "the route is valid");
    };
    add("GET", "/live", http_access::anybody, http_executor::event_loop);
    add("GET", "/metrics", http_access::local, http_executor::metrics);
    add("POST", "/work", http_access::local, http_executor::work);
    add("POST", "/order", http_access::operator_, http_executor::control);
    configure();
  }

  /// Makes changes of `settings` count.
  void configure() {
    token_set tokens;
    for (const auto* role : {"viewer", "operator", "admin"})
      tokens.add(role, {*role_named(role), role});
    state.configure(settings, tokens);
  }

  connection_id connect(std::string_view bytes = {}, const std::string& address = "10.0.0.1") {
    const connection_id id = peers.size() + 1;
    peers[id] = {};
    state.accepted(id, address, now);
    write(id, bytes);
    return id;
  }
  void write(connection_id id, std::string_view bytes) {
    if (!peers.at(id).has_left) peers.at(id).unread += bytes;
    settle();
  }
  void leave(connection_id id) {
    peers.at(id).has_left = true;
    settle();
  }
  /// Lets the handler respond, if there is one. Without a body it repeats that of the request.
  void finish(connection_id id, http_response response = {}) {
    const auto request = std::exchange(peers.at(id).at_handler, std::nullopt);
    if (!request) return;
    if (response.body.empty()) response.body = request->body;
    state.responded(id, std::move(response), now);
    settle();
  }
  void advance(duration time) {
    now += time;
    while (state.expire_next(now)) settle();
    settle();
  }
  /// The status is 0 if there is none.
  raw_response last_response(connection_id id) {
    const auto& output = peers.at(id).output;
    return output.empty() ? raw_response{} : parse_response(output.back());
  }
  /// Plays one request on a new connection.
  raw_response call(std::string_view request, http_response response = {}) {
    const auto id = connect(request);
    finish(id, std::move(response));
    leave(id);
    return last_response(id);
  }

  /// Reports everything that the network can do now.
  void settle() {
    for (bool moved = true; std::exchange(moved, false);) {
      for (auto& [id, client] : peers) moved = (!client.is_closed && step(id, client)) || moved;
    }
  }

  time_point now{std::chrono::hours(1)};
  http_section settings;
  std::map<connection_id, peer> peers;
  int overloads = 0;
  route_table routes;
  telemetry::metrics registry;
  http_metrics metrics{registry};
  std::shared_ptr<telemetry::memory_log> log = std::make_shared<telemetry::memory_log>();
  loop_membership membership;
  server_state state{{.io = *this,
                      .routes = routes,
                      .metrics = metrics,
                      .log = access_log(logger(log)),
                      .assign_ids = [](request_id& id, trace_id&) { id = id ? id : request_id{7}; },
                      .settings = settings,
                      .access = {settings, {}},
                      .group = membership.group,
                      .loop = membership.loop,
                      .post_to_loop = membership.post_to_loop}};

 private:
  bool step(connection_id id, peer& client) {
    if (client.reads && std::exchange(client.is_sending, false)) {
      state.sent(id, now);
    } else if (!client.unread.empty() && std::exchange(client.is_receiving, false)) {
      state.received(id, std::exchange(client.unread, {}), now);
    } else if (client.has_left && std::exchange(client.is_receiving, false)) {
      state.input_ended(id, now);
    } else {
      return false;
    }
    return true;
  }

  peer& open_peer(connection_id id) {
    require(!peers.at(id).is_closed, "a closed connection is not used");
    return peers.at(id);
  }
  void receive(connection_id id) override { open_peer(id).is_receiving = true; }
  void send(connection_id id, std::string bytes) override {
    require(last_response(id).header("Connection") != "close", "nothing follows the last response");
    open_peer(id).output.push_back(std::move(bytes));
    open_peer(id).is_sending = true;
  }
  void end_output(connection_id id) override { open_peer(id).is_output_ended = true; }
  void close(connection_id id) override { open_peer(id).is_closed = true; }
  void execute(connection_id id, const route_ptr& route, http_request request) override {
    require(!open_peer(id).at_handler, "a connection has one request at a time");
    require(request.body.size() <= settings.body_limit_bytes, "no handler gets too large a body");
    const auto token = request.header("Authorization").value_or("");
    require(route->access != http_access::operator_ || token.ends_with(" operator") ||
                token.ends_with(" admin"),
            "only operators give orders");
    open_peer(id).at_handler = std::move(request);
  }
};

/// The head of a request, such as `head("GET /live")`.
inline std::string head(const std::string& line, const std::string& headers = "") {
  return line + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n";
}

inline std::string work(const std::string& body, const std::string& headers = "") {
  return head("POST /work", headers + "Content-Length: " + std::to_string(body.size()) + "\r\n") +
         body;
}

/// Lets all handlers respond and all time limits pass. Then nothing may be left.
inline void require_rest(simulated_server& server) {
  for (int round = 0; round < 4; ++round) server.advance(std::chrono::hours(1));
  for (const auto& [id, client] : server.peers) {
    server.finish(id);
    require(client.is_closed, "every connection ends");
  }
  require(server.state.connections() == 0 && server.metrics.connections.Value() == 0,
          "no connection is left");
  require(server.state.open_work() == 0, "no slot is left");
  require(server.metrics.buffered_bytes.Value() == 0, "no bytes are left");
}

}  // namespace troupe::http
