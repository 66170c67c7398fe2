#pragma once

#include <troupe/grpc.hpp>

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "runtime/http/handler_runner.hpp"
#include "tests/runtime/http/simulated_server.hpp"

namespace troupe::http {

/// The decisions of a server and its handlers in virtual time. It throws if the server breaks a rule of
/// `server_io`. The token of each role is the name of the role.
///
/// Of the methods of the service `t`, Echo and Chat (a stream) repeat their messages, and Hold, HoldStream
/// and Watch (a stream on the executor `status`) put their calls into `held`. Order is for operators.
class simulated_grpc : public server_io {
 public:
  struct peer {
    std::string unread;  // what the client has sent and the server has not asked for
    std::string output;  // what it has taken from the network
    std::string in_flight;
    bool reads = true;
    bool has_left = false;
    bool is_receiving = false;
    bool is_output_ended = false;
    bool is_closed = false;
  };

  simulated_grpc() : simulated_grpc(loop_membership{}) {}
  explicit simulated_grpc(loop_membership joined) : membership(std::move(joined)) {
    const auto echo = [](const grpc_call_ptr& call) { call->reply(call->request().body); };
    const auto hold = [this](const grpc_call_ptr& call) { held.push_back(call); };
    add({.name = "t/Echo", .handler = echo});
    add({.name = "t/Chat", .streams_requests = true, .handler = chat});
    add({.name = "t/Hold", .max_time = duration::max(), .handler = hold});
    add({.name = "t/HoldStream",
         .streams_requests = true,
         .max_time = std::chrono::hours(1),
         .handler = hold});
    add({.name = "t/Watch",
         .executor = http_executor::status,
         .streams_requests = true,
         .handler = hold});
    require(!routes.add(grpc_route({.name = "t/Order", .handler = echo})), "the method is valid");
    require(!routes.add({.path = "/live",
                         .name = "live",
                         .description = "",
                         .access = http_access::anybody,
                         .executor = http_executor::event_loop,
                         .handler = [](const auto&, const auto& respond) { respond({}); }}),
            "the route is valid");
    configure();
  }

  /// Adds a method that needs no token.
  void add(grpc_method method) {
    method.access = http_access::local;
    method.on_overload = [this] { ++overloads; };
    require(!routes.add(grpc_route(std::move(method))), "the method is valid");
  }

  /// Makes changes of `settings` count.
  void configure() {
    token_set tokens;
    for (const auto* role : {"viewer", "operator"}) tokens.add(role, {*role_named(role), role});
    state.configure(settings, tokens);
  }

  connection_id connect(std::string_view bytes = {}) {
    const connection_id id = peers.size() + 1;
    peers[id] = {};
    state.accepted(id, "10.0.0.1", now);
    write(id, bytes);
    return id;
  }
  void write(connection_id id, std::string_view bytes) {
    peers.at(id).unread += bytes;
    settle();
  }
  void advance(duration time) {
    now += time;
    while (state.expire_next(now)) settle();
    settle();
  }
  /// Runs all handlers, and reports everything that the network can do now.
  void settle() {
    for (bool moved = true; std::exchange(moved, false);) {
      for (auto& [id, client] : peers) moved = (!client.is_closed && step(id, client)) || moved;
      for (; !tasks_.empty(); tasks_.pop_front()) {
        std::exchange(tasks_.front(), {})();
        moved = true;
      }
    }
  }
  /// Lets all time limits pass. Then nothing may be left.
  void require_rest() {
    for (auto& [id, client] : peers) client.has_left = true;
    for (int round = 0; round < 4; ++round) advance(std::chrono::hours(1));
    require(state.connections() == 0, "no connection is left");
    require(state.held().slots == 0 && state.held().body_bytes == 0, "no slot is left");
    require(metrics.buffered_bytes.Value() == 0, "no bytes are left");
    for (const auto& call : held) require(call->methods().empty(), "every call is over");
  }

  time_point now{std::chrono::hours(1)};
  http_section settings;
  std::map<connection_id, peer> peers;
  int overloads = 0;
  route_table routes;
  telemetry::metrics registry;
  http_metrics metrics{registry};
  std::shared_ptr<telemetry::memory_log> log = std::make_shared<telemetry::memory_log>();
  std::vector<grpc_call_ptr> held;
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
  static void chat(const grpc_call_ptr& call) {
    call->read([call](const std::optional<std::string>& message) {
      message ? call->write(*message, [call] { chat(call); }) : call->finish();
    });
  }

  bool step(connection_id id, peer& client) {
    if (client.reads && !client.in_flight.empty()) {
      client.output += std::exchange(client.in_flight, {});
      state.sent(id, now);
    } else if (!client.unread.empty() && std::exchange(client.is_receiving, false)) {
      const std::string piece = client.unread.substr(0, 16384);
      client.unread.erase(0, piece.size());
      state.received(id, piece, now);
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
    require(!open_peer(id).is_output_ended, "nothing follows the end of the output");
    open_peer(id).in_flight += bytes;
  }
  void end_output(connection_id id) override { open_peer(id).is_output_ended = true; }
  void close(connection_id id) override { open_peer(id).is_closed = true; }
  void execute(connection_id id, const route_ptr& route, http_request request) override {
    require(request.body.size() <= settings.body_limit_bytes, "no handler gets too large a body");
    require(route->access != http_access::operator_ || request.user == "operator",
            "only operators give orders");
    handlers_.run(
        route, std::move(request),
        {[this, id](const http_response& response) { state.responded(id, response, now); },
         [this, id](time_point deadline) { state.expire_at(id, deadline, now); },
         [this, id](response_piece&& piece) { state.streamed(id, std::move(piece), now); }});
  }

  std::deque<std::move_only_function<void()>> tasks_;
  // The last member, so that no task is posted while the others end.
  handler_runner handlers_{[this](http_executor, std::move_only_function<void()> task) {
                             tasks_.push_back(std::move(task));
                           },
                           logger(log)};
};

}  // namespace troupe::http
