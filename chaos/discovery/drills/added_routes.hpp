#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "chaos/discovery/drills/node_session.hpp"

namespace troupe::chaos {

/// A request that has reached its handler. The drill responds to it.
struct held_request {
  http_request request;
  http_responder respond;
};

/// The routes that a drill adds to a node, as an embedding program would, and their clients. Routes
/// cannot be removed, so their paths are random.
class added_routes {
 public:
  explicit added_routes(node_session& node)
      : node_(node), prefix_(concat({"/drill-", std::to_string(node.rng()), "._~/"})) {}
  ~added_routes() { record_->requests.clear(); }
  added_routes(const added_routes&) = delete;
  added_routes& operator=(const added_routes&) = delete;

  /// A valid route with a new path. It takes a body from anybody, and its handler holds the request.
  [[nodiscard]] http_route new_route(http_executor executor = http_executor::work) {
    return {.method = "POST",
            .path = prefix_ + std::to_string(++last_number_),
            .name = "drill",
            .description = "Belongs to a drill.",
            .access = http_access::anybody,
            .executor = executor,
            .request_body = {http_content{}},
            .handler =
                [record = record_](http_request request, http_responder respond) {
                  record->requests.push_back({std::move(request), std::move(respond)});
                },
            .on_overload = [record = record_] { ++record->overloads; }};
  }
  /// Returns the method and the path, for `http_text`.
  std::string add(const http_route& route) const {
    node_.node().core().add_route(route);
    return concat({route.method, " ", route.path});
  }

  /// Connects and sends these bytes, and lets the server react.
  socket_ptr open(std::string_view bytes, const std::string& address = "10.0.0.1") {
    sockets_.push_back(node_.open(bytes, address));
    node_.wait(0s);
    return sockets_.back();
  }
  void write(const socket_ptr& socket, std::string_view bytes) const {
    node_.node().port().write(socket, bytes);
    node_.wait(0s);
  }
  void leave(const socket_ptr& socket) const {
    node_.node().port().leave(socket);
    node_.wait(0s);
  }
  /// The statuses that a client has got so far, and how its connection is: "100 200 open".
  [[nodiscard]] std::string outcome_of(const socket_ptr& socket) const {
    node_.wait(0s);
    std::string out;
    for (const auto& response : socket->responses)
      out += std::to_string(http_reply(response.bytes).status) + " ";
    return out + (socket->is_closed ? "closed" : socket->ended ? "ended" : "open");
  }
  /// All clients leave. The server must then hold nothing.
  void leave_all() {
    for (const auto& socket : std::exchange(sockets_, {})) leave(socket);
    const auto left = node_.node().port().count();
    node_.expect(record_->requests.empty(), "no handler gets a request that it should not get");
    node_.expect(left.connections == 0 && left.held.slots == 0 && left.held.body_bytes == 0,
                 "the server holds nothing when all clients have left");
  }

  /// Throws unless exactly one request has reached a handler since the last call.
  [[nodiscard]] held_request take() const {
    node_.wait(0s);
    node_.expect_equal(static_cast<double>(record_->requests.size()), 1,
                       "the number of new requests at handlers");
    auto out = std::move(record_->requests.front());
    record_->requests.clear();
    return out;
  }
  /// How often `on_overload` was called since the last call.
  [[nodiscard]] int take_overloads() const { return std::exchange(record_->overloads, 0); }

  /// Reloads the node with its own settings and this change.
  void configure(const std::function<void(http_section&)>& change = [](http_section&) {}) const {
    auto wanted = node_.settings;
    change(wanted.http);
    node_.expect(static_cast<bool>(node_.reload(wanted)), "a reload of the server succeeds");
  }

 private:
  struct handler_record {
    std::deque<held_request> requests;
    int overloads = 0;
  };

  node_session& node_;
  const std::string prefix_;
  const std::shared_ptr<handler_record> record_ = std::make_shared<handler_record>();
  std::vector<socket_ptr> sockets_;
  int last_number_ = 0;
};

/// Collects the lines that a node logs while it exists.
class log_watch {
 public:
  explicit log_watch(const node_session& node)
      : disk_(dynamic_cast<modelled_disk&>(node.node().disk())), previous_(disk_.on_line) {
    disk_.on_line = [this](log_level level, std::string_view event,
                           std::span<const log_field> fields) {
      previous_(level, event, fields);
      auto& text = lines_[std::string(event)];
      text += level >= log_level::warn ? "!" : "";
      for (const auto& field : fields) text += concat({field.key, "=", field.value, " "});
      text += ";";
    };
  }
  ~log_watch() { disk_.on_line = previous_; }
  log_watch(const log_watch&) = delete;
  log_watch& operator=(const log_watch&) = delete;

  /// Returns the new lines of this event as "key=value key=value ;". Warnings and errors begin with "!".
  std::string take(const std::string& event) { return std::exchange(lines_[event], {}); }

 private:
  modelled_disk& disk_;
  const decltype(modelled_disk::on_line) previous_;
  std::map<std::string, std::string> lines_;  // by event
};

}  // namespace troupe::chaos
