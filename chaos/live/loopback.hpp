#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "chaos/live/event_loop.hpp"

namespace troupe::chaos {

/// The sockets of a live run, and its clock. All callbacks run in `run_until`, beside the actions of the loop.
/// Only `call_at` is thread-safe.
class loopback final : public run_clock {
 public:
  /// How long the next bytes, or the end, of one direction of a connection take. `nullopt` holds them back, as TCP
  /// does during a partition, and asks again.
  using transit = std::function<std::optional<duration>(bool is_reply)>;

  struct address {
    std::string host;        // an IP address, or the path of a Unix socket
    std::uint16_t port = 0;  // 0: that of the relay
  };

  /// One that `listen` has accepted. It lasts until its client closes it.
  class connection : public interface {
   public:
    virtual void send(const std::string& bytes) = 0;
    virtual void close() = 0;
    /// The client of a Unix socket.
    [[nodiscard]] virtual pid_t process() = 0;
  };
  /// Is called when bytes have come, and erases those that it has used.
  using receiver = std::function<void(const std::shared_ptr<connection>&, std::string& unread)>;

  explicit loopback(event_loop& loop);
  ~loopback() override;

  [[nodiscard]] time_point now() const noexcept override { return loop_.now(); }
  [[nodiscard]] bool is_virtual() const noexcept override { return false; }
  void call_at(time_point time, std::function<void()> action) override {
    loop_.call_at(time, std::move(action));
  }
  void run_until(time_point end) override;

  /// Sends the bytes to a port of 127.0.0.1. `done` gets all that has come when the connection ends.
  void exchange(std::uint16_t port, std::string bytes, std::function<void(std::string)> done);
  /// Listens on a free port of 127.0.0.1, which it returns, and passes each connection on to the target.
  [[nodiscard]] std::uint16_t relay(const address& target,
                                    std::function<transit(std::uint32_t client_inode)> on_accept);
  /// Listens on a free port of 127.0.0.1, which it returns.
  [[nodiscard]] std::uint16_t listen(receiver receive);
  /// Listens on a Unix socket with this abstract name, for processes of the same user.
  void listen(const std::string& name, receiver receive);

 private:
  struct sockets;

  event_loop& loop_;
  std::unique_ptr<sockets> sockets_;
};

[[nodiscard]] bool owns_socket(pid_t process, std::uint32_t inode);

}  // namespace troupe::chaos
