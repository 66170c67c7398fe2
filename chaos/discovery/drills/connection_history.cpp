// Random clients, handlers and reloads, compared with a model of the connections in docs/reference/http.md.

#include <algorithm>
#include <list>

#include "chaos/discovery/drills/added_routes.hpp"
#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

class connection_history {
 public:
  explicit connection_history(node_session& node) : node_(node), routes_(node) {
    auto route = routes_.new_route();
    route.max_time = handler_time;
    counted_line_ = routes_.add(route);
    route.method = "PUT";
    route.on_overload = nullptr;
    uncounted_line_ = routes_.add(route);
  }

  void play() {
    // The ticks of the server end without connections. All times of the history then fall on its ticks.
    node_.wait(tick_time);
    reload();
    const auto earlier = read_counts();
    const double connect_probability = node_.rng.chance(0.5) ? 0.2 : 0.4;
    for (int step = 1; step <= 400; ++step) {
      if (clients_.empty() || node_.rng.chance(connect_probability))
        connect();
      else if (node_.rng.chance(0.03))
        reload();
      else if (node_.rng.chance(0.1))
        tick();
      else
        advance(any_client());
      compare();
      if (step % 100 != 0) continue;
      const auto later = read_counts();
      node_.expect_equal(later.evictions - earlier.evictions, counts_.evictions,
                         "the count of evictions");
      node_.expect_equal(later.timeouts - earlier.timeouts, counts_.timeouts,
                         "the count of timeouts");
    }
    for (auto& each : clients_) {
      if (each.held) each.held->respond({});
      node_.node().port().abort(each.socket);
    }
    routes_.leave_all();
    routes_.configure();
  }

 private:
  static constexpr duration tick_time = 100ms;
  static constexpr duration handler_time = 1500ms;

  enum class phase { idle, reading, handling, writing, lingering, closed };

  struct client {
    socket_ptr socket;
    std::string address;
    phase state = phase::idle;
    time_point since = {};
    time_point due = {};
    std::string statuses = {};
    std::string name = {};  // by which its request counts against http.client_requests
    std::size_t head_bytes = 0;
    std::optional<held_request> held = {};
    bool keeps_alive = false;
    bool counts_overload = false;
    bool has_left = false;
  };

  struct dropped_counts {
    double evictions = 0;
    double timeouts = 0;
  };

  /// Also compares the gauges. A request for /metrics would be one more connection.
  [[nodiscard]] dropped_counts read_counts() const {
    const metrics_page page(node_.node().core().node_metrics().text());
    std::size_t bytes = 0;
    for (const auto& each : clients_) {
      if (each.state == phase::reading) bytes += each.head_bytes + 1;
      if (each.state == phase::handling) bytes += 2;
      if (each.state == phase::writing) bytes += each.socket->responses.back().bytes.size();
    }
    node_.expect_equal(page.sum("troupe_http_buffered_bytes"), static_cast<double>(bytes),
                       "the number of buffered bytes");
    node_.expect_equal(page.sum("troupe_http_connections"), static_cast<double>(clients_.size()),
                       "the number of connections");
    return {page.sum("troupe_http_dropped_connections_total", "evicted"),
            page.sum("troupe_http_dropped_connections_total", "timeout")};
  }

  [[nodiscard]] client& any_client() {
    // The latest clients act more often, so that some of them come far.
    const auto range =
        node_.rng.chance(0.5) ? std::min<std::size_t>(clients_.size(), 3) : clients_.size();
    return *std::next(clients_.rbegin(), static_cast<std::ptrdiff_t>(node_.rng.below(range)));
  }

  /// New limits hold for what happens from now on. What is open keeps its slot and its time.
  void reload() {
    auto& rng = node_.rng;
    limits_.max_connections = rng.chance(0.5) ? 16 : 20;
    limits_.client_connections = rng.chance(0.3) ? 4 : rng.chance(0.5) ? 10 : 100;
    limits_.max_requests = static_cast<std::uint32_t>(rng.between(1, 5));
    limits_.client_requests = static_cast<std::uint32_t>(rng.between(1, 4));
    limits_.request_time = tick_time * rng.between(2, 12);
    limits_.idle_time = tick_time * rng.between(5, 20);
    limits_.client_header = rng.chance(0.3) ? "X-Client" : "";
    routes_.configure([&](http_section& wanted) { wanted = limits_; });
    // Requests at handlers may take a fifth of the connections.
    limits_.client_connections = std::min(limits_.client_connections, limits_.max_connections);
    limits_.max_requests = std::min(limits_.max_requests, limits_.max_connections / 5);
    limits_.client_requests =
        std::clamp(limits_.client_connections / 5, 1U, limits_.client_requests);
  }

  void enter(client& target, phase next) const {
    target.state = next;
    target.since = node_.now();
    target.due = target.since + (next == phase::idle        ? limits_.idle_time
                                 : next == phase::handling  ? handler_time
                                 : next == phase::lingering ? duration(1s)
                                                            : limits_.request_time);
  }
  void finish_writing(client& target) const {
    enter(target, target.has_left      ? phase::closed
                  : target.keeps_alive ? phase::idle
                                       : phase::lingering);
  }
  void respond(client& target, int status, bool may_keep_alive) const {
    target.statuses += std::to_string(status) + " ";
    target.keeps_alive = target.keeps_alive && may_keep_alive;
    target.socket->reads ? finish_writing(target) : enter(target, phase::writing);
  }

  void connect() {
    const auto address = "10.0.1." + std::to_string(node_.rng.below(3));
    enter(clients_.emplace_back(client{routes_.open("", address), address}), phase::idle);
    const bool is_address_full = std::ranges::count(clients_, address, &client::address) >
                                 static_cast<std::ptrdiff_t>(limits_.client_connections);
    if (!is_address_full && clients_.size() <= limits_.max_connections) return;
    client* victim = nullptr;
    for (auto& each : clients_) {
      if (each.state == phase::handling || (is_address_full && each.address != address)) continue;
      if (victim == nullptr || each.since < victim->since) victim = &each;
    }
    ++counts_.evictions;
    if (victim->state == phase::reading) reject(*victim, 503);
    victim->state = phase::closed;
  }

  void reject(client& target, int status) {
    overloads_ += target.counts_overload ? 1 : 0;
    respond(target, status, true);
  }

  void tick() {
    node_.wait(tick_time);
    for (auto& each : clients_) {
      if (each.due > node_.now()) continue;
      if (each.state == phase::reading || each.state == phase::writing) ++counts_.timeouts;
      if (each.state == phase::reading)
        respond(each, 408, false);
      else if (each.state == phase::handling)
        respond(each, 504, false);
      else
        each.state = phase::closed;
      if (!each.held) continue;
      node_.expect(each.held->request.stop.stop_requested(), "a late handler is asked to stop");
      std::exchange(each.held, std::nullopt)->respond({});
    }
  }

  void advance(client& target) {
    if (node_.rng.chance(0.1) && !target.has_left) return depart(target);
    if (target.state < phase::writing && !target.has_left)
      target.socket->reads = node_.rng.chance(0.7);
    switch (target.state) {
      case phase::idle: return begin_request(target);
      case phase::reading: return finish_request(target);
      case phase::handling: {
        // A client that has announced the end of the connection may close its sending side and still wait.
        const bool is_gone = target.has_left && target.keeps_alive;
        node_.expect(target.held->request.stop.stop_requested() == is_gone,
                     "a handler is asked to stop exactly if its client is gone");
        std::exchange(target.held, std::nullopt)->respond({});
        return respond(target, is_gone ? 499 : 200, true);
      }
      case phase::writing:
        target.socket->reads = true;
        routes_.write(target.socket, "");
        return finish_writing(target);
      case phase::lingering:
      case phase::closed: return routes_.write(target.socket, http_text(counted_line_));
    }
  }

  void depart(client& target) {
    target.has_left = true;
    if (target.state == phase::writing ||
        (target.state != phase::handling && node_.rng.chance(0.5))) {
      node_.node().port().abort(target.socket);
      target.state = phase::closed;
      return;
    }
    target.socket->reads = true;
    routes_.leave(target.socket);
    if (target.state == phase::reading) respond(target, 400, false);
    if (target.state != phase::handling) target.state = phase::closed;
  }

  void begin_request(client& target) {
    target.keeps_alive = node_.rng.chance(0.8);
    const std::string last = target.keeps_alive ? "" : "Connection: close\r\n";
    if (node_.rng.chance(0.15)) {
      const bool has_body = node_.rng.chance(0.3);
      routes_.write(target.socket, http_text("POST /nowhere", last, has_body ? "x" : ""));
      return respond(target, 404, !has_body);
    }
    target.counts_overload = node_.rng.chance(0.7);
    const std::string named = node_.rng.chance(0.5) ? "10.0.1.0" : "another";
    target.name = limits_.client_header.empty() ? target.address : named;
    const auto head = http_text(target.counts_overload ? counted_line_ : uncounted_line_,
                                concat({last, "X-Client: ", named, "\r\nContent-Length: 2\r\n"}));
    target.head_bytes = head.size();
    routes_.write(target.socket, head + "a");
    enter(target, phase::reading);
  }

  void finish_request(client& target) {
    routes_.write(target.socket, "b");
    std::uint32_t total = 0;
    std::uint32_t own = 0;
    for (const auto& each : clients_) {
      total += each.held ? 1U : 0U;
      own += each.held && each.name == target.name ? 1U : 0U;
    }
    if (own >= limits_.client_requests) return reject(target, 429);
    if (total >= limits_.max_requests) return reject(target, 503);
    target.held = routes_.take();
    enter(target, phase::handling);
  }

  void compare() {
    node_.wait(0s);
    std::uint64_t slots = 0;
    for (const auto& each : clients_) {
      slots += each.held ? 1U : 0U;
      const bool is_as_predicted =
          each.socket->responses.size() * 4 == each.statuses.size() &&
          each.socket->is_closed == (each.state == phase::closed) &&
          each.socket->ended.has_value() == (each.state >= phase::lingering);
      if (is_as_predicted && each.state != phase::closed) continue;
      node_.expect_equal(routes_.outcome_of(each.socket),
                         each.statuses + (each.state == phase::closed      ? "closed"
                                          : each.state == phase::lingering ? "ended"
                                                                           : "open"),
                         "the outcome of a connection in a random history");
    }
    clients_.remove_if([](const client& each) { return each.state == phase::closed; });
    const auto held = node_.node().port().count().held;
    node_.expect(held.slots == slots && held.body_bytes == 2 * slots,
                 "exactly the requests at handlers hold slots and memory");
    node_.expect_equal(routes_.take_overloads(), std::exchange(overloads_, 0),
                       "the number of overloads in a random history");
  }

  node_session& node_;
  added_routes routes_;
  std::string counted_line_;    // of a route with `on_overload`
  std::string uncounted_line_;  // of one without
  http_section limits_ = node_.settings.http;
  std::list<client> clients_;  // in the order in which they have connected
  dropped_counts counts_;
  int overloads_ = 0;
};

}  // namespace

void check_connection_history(node_session& node) { connection_history(node).play(); }

}  // namespace troupe::chaos
