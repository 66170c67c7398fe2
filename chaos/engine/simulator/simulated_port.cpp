#include "chaos/engine/simulator/simulated_port.hpp"

#include <utility>

#include "runtime/http/handler_runner.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::chaos {

using http::connection_id;

class simulated_port::event_loop final : public http::server_io,
                                         public std::enable_shared_from_this<event_loop> {
 public:
  event_loop(simulated_port& port, const http::server_config& config,
             const http::http_server::dependencies& deps)
      : state({.io = *this,
               .routes = deps.routes,
               .metrics = deps.metrics,
               .log = http::access_log(deps.log),
               .assign_ids = deps.assign_ids,
               .settings = config.settings,
               .access = {config.settings, has_token_file(config) ? config.tokens : tokens()},
               .traces = deps.traces}),
        reads_token_files(has_token_file(config)),
        port_(port),
        handlers_(std::bind_front(&event_loop::post, this), deps.log) {}

  ~event_loop() override { reset_all(); }

  static bool has_token_file(const http::server_config& config) {
    return !config.settings.token_file.empty();
  }
  static http::token_set tokens() {
    http::token_set out;
    for (const auto* role : {"viewer", "operator", "admin"})
      out.add(role, {*http::role_named(role), role});
    return out;
  }

  socket_ptr accept(const std::string& address) {
    auto socket = std::make_shared<simulated_socket>();
    socket->id = ++last_id_;
    sockets_[socket->id] = socket;
    if (!std::exchange(is_ticking_, true)) tick();
    state.accepted(socket->id, address, now());
    return socket;
  }

  /// Reports later what the network can do for this connection.
  void poll(const socket_ptr& socket) {
    if (socket->is_closed) return;
    call_after(duration{0}, [this, socket] {
      while (!socket->is_closed && report_next(*socket)) {
      }
    });
  }

  void reset_all() {
    is_listening = false;
    is_reset_ = true;
    for (const auto& [id, socket] : sockets_) {
      socket->is_reset = socket->is_closed = true;
      report_end(*socket);
    }
  }

  [[nodiscard]] totals count() const {
    return {responses_, static_cast<double>(sockets_.size()), broken_, state.held()};
  }

  bool is_listening = true;
  http::server_state state;
  // A node that was started with a token file has the tokens of its files.
  const bool reads_token_files;

 private:
  [[nodiscard]] time_point now() const { return port_.thread_->now(); }

  // Nothing is called after the server has ended.
  void call_after(duration delay, std::function<void()> action) {
    port_.simulation_.call_after(delay, [weak = weak_from_this(), action = std::move(action)] {
      if (!weak.expired()) action();
    });
  }

  void report_end(simulated_socket& socket) {
    if (socket.on_end) port_.simulation_.call_after(duration{0}, std::exchange(socket.on_end, {}));
  }

  void tick() {
    call_after(std::chrono::milliseconds(100), [this] {
      while (state.expire_next(now())) {
      }
      is_ticking_ = !sockets_.empty();
      if (is_ticking_) tick();
    });
  }

  // Only the handlers of these two executors never block.
  void post(http_executor executor, std::move_only_function<void()> work) {
    std::function<void()> task = copyable(std::move(work));
    if (executor == http_executor::event_loop || executor == http_executor::work)
      return call_after(duration{0}, std::move(task));
    port_.thread_->post([weak = weak_from_this(), task = std::move(task)] {
      if (!weak.expired()) task();
    });
  }

  bool report_next(simulated_socket& socket) {
    if (socket.is_broken) {
      // As with a real socket, only an operation that is under way fails.
      const bool was_sending = std::exchange(socket.is_sending, false);
      if (!std::exchange(socket.is_receiving, false) && !was_sending) return false;
      ++broken_;
      state.broken(socket.id, now());
    } else if (socket.reads && std::exchange(socket.is_sending, false)) {
      state.sent(socket.id, now());
    } else if (!socket.unread.empty() && std::exchange(socket.is_receiving, false)) {
      state.received(socket.id, std::exchange(socket.unread, {}), now());
    } else if (socket.has_left && std::exchange(socket.is_receiving, false)) {
      state.input_ended(socket.id, now());
    } else {
      return false;
    }
    return true;
  }

  void receive(connection_id id) override {
    sockets_.at(id)->is_receiving = true;
    poll(sockets_.at(id));
  }
  void send(connection_id id, std::string bytes) override {
    if (is_reset_) return;
    const auto& socket = sockets_.at(id);
    constexpr std::string_view version = "HTTP/1.1 ";  // The frames of HTTP/2 are not counted.
    const int status = bytes.starts_with(version) ? std::stoi(bytes.substr(version.size(), 3)) : 100;
    if (status != 100) ++responses_[status];
    socket->responses.push_back({std::move(bytes), port_.simulation_.now()});
    socket->is_sending = true;
    poll(socket);
  }
  void end_output(connection_id id) override {
    auto& ended = sockets_.at(id)->ended;
    if (!ended && !is_reset_) ended = port_.simulation_.now();
    report_end(*sockets_.at(id));
  }
  void close(connection_id id) override {
    end_output(id);
    sockets_.extract(id).mapped()->is_closed = true;
  }
  void execute(connection_id id, const http::route_ptr& route, http_request request) override {
    handlers_.run(
        route, std::move(request),
        {[this, id](const http_response& response) { state.responded(id, response, now()); },
         [this, id](time_point deadline) { state.expire_at(id, deadline, now()); },
         [this, id](http::response_piece&& piece) {
           state.streamed(id, std::move(piece), now());
         }});
  }

  simulated_port& port_;
  std::map<connection_id, socket_ptr> sockets_;
  std::map<int, double> responses_;
  double broken_ = 0;
  connection_id last_id_ = 0;
  bool is_ticking_ = false;
  bool is_reset_ = false;
  http::handler_runner handlers_;
};

/// What the node sees. It stops in the same steps as the server with sockets, but has no handover.
class simulated_port::server final : public http::http_server {
 public:
  server(std::shared_ptr<event_loop> loop, const thread_clock& clock)
      : loop_(std::move(loop)), clock_(clock) {}

  [[nodiscard]] std::uint16_t port() const noexcept override { return 0; }
  void configure(const http::server_config& config) override {
    loop_->state.configure(config.settings,
                           loop_->reads_token_files ? config.tokens : event_loop::tokens());
  }
  void drain(time_point until) override {
    loop_->state.drain();
    static_cast<void>(clock_.prepare_wait([this] { return loop_->state.open_work() == 0; }, until));
  }
  void stop(duration timeout) override {
    if (!loop_) return;
    const auto has_ended = [this] { return loop_->state.connections() == 0; };
    loop_->is_listening = false;
    loop_->state.stop(clock_.now());
    static_cast<void>(clock_.prepare_wait(has_ended, clock_.now() + timeout));
    loop_->state.abandon_handlers(clock_.now());
    static_cast<void>(clock_.prepare_wait(has_ended, clock_.now() + http::connection::linger_time));
    loop_.reset();
  }

 private:
  std::shared_ptr<event_loop> loop_;
  const thread_clock& clock_;
};

http::server_factory simulated_port::server_factory() {
  return [this](const http::server_config& config, const http::http_server::dependencies& deps) {
    auto loop = std::make_shared<event_loop>(*this, config, deps);
    loop_ = loop;
    return result<std::unique_ptr<http::http_server>>(
        std::unique_ptr<http::http_server>(std::make_unique<server>(std::move(loop), *thread_)));
  };
}

socket_ptr simulated_port::connect(const std::string& address) {
  const auto loop = loop_.lock();
  return loop && loop->is_listening ? loop->accept(address) : nullptr;
}

void simulated_port::write(const socket_ptr& socket, std::string_view bytes) {
  socket->unread += bytes;
  if (const auto loop = loop_.lock()) loop->poll(socket);
}

void simulated_port::leave(const socket_ptr& socket) {
  socket->has_left = true;
  write(socket, {});
}

void simulated_port::abort(const socket_ptr& socket) {
  socket->is_broken = true;
  leave(socket);
}

void simulated_port::reset_all() {
  if (const auto loop = loop_.lock()) loop->reset_all();
}

simulated_port::totals simulated_port::count() const {
  const auto loop = loop_.lock();
  return loop ? loop->count() : totals{};
}

}  // namespace troupe::chaos
