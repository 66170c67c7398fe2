#pragma once

#include <troupe/interface.hpp>
#include <troupe/rng.hpp>

#include <list>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "chaos/engine/network/event_queue.hpp"

namespace troupe::chaos {

/// The process that listens on a host.
class socket_owner : public interface {
 public:
  virtual void accepted(std::uint64_t socket, const std::string& address) = 0;
  virtual void received(std::uint64_t socket, std::string bytes) = 0;
  virtual void closed(std::uint64_t socket) = 0;
};

/// TCP between numbered hosts, as Linux has it: bytes arrive in order, a lost segment holds up those behind
/// it and is sent again after 200 ms, then 400 ms and so on, and a lost SYN after a second.
class simulated_network {
 public:
  simulated_network(timeline& events, std::uint64_t seed) : events_(events), random_(seed) {}

  [[nodiscard]] static std::string address_of(std::size_t host);

  void attach(std::size_t host, socket_owner& owner) { owners_[host] = &owner; }
  /// The process has ended, and the kernel closes its sockets.
  void detach(std::size_t host);

  [[nodiscard]] std::uint64_t connect(std::size_t host, const std::string& address);
  void send(std::uint64_t socket, std::string_view bytes);
  void close(std::uint64_t socket);

  /// Drops all packets in one direction. The other one stalls 200 ms later, for want of acknowledgements.
  void cut(std::size_t from, std::size_t to) { cuts_.try_emplace({from, to}, events_.now()); }
  void heal() { cuts_.clear(); }

  /// Returns the further delay of a segment, or `nullopt` if it is lost. It may be empty.
  std::function<std::optional<duration>(std::size_t from, std::size_t to)> transit;
  double loss = 0;  // the fraction of segments that are lost
  duration max_latency = std::chrono::milliseconds(1);
  std::uint64_t sent_segments = 0;
  std::uint64_t sent_bytes = 0;

 private:
  /// The two ends of a connection have ids that differ in their last bit.
  struct socket_state {
    std::size_t host = 0;
    std::size_t peer_host = 0;
    std::list<std::optional<std::string>> unsent = {};  // `nullopt` ends the connection
    bool is_closed = false;
  };

  void try_connect(std::uint64_t socket);
  void enqueue(std::uint64_t socket, std::optional<std::string> segment);
  void transmit(std::uint64_t socket, duration timeout);
  void deliver(std::uint64_t socket);
  [[nodiscard]] std::optional<duration> pass(std::size_t from, std::size_t to);
  [[nodiscard]] duration latency() { return random_.between(max_latency / 10, max_latency); }

  timeline& events_;
  rng random_;
  std::map<std::size_t, socket_owner*> owners_;
  std::unordered_map<std::uint64_t, socket_state> sockets_;
  std::map<std::pair<std::size_t, std::size_t>, time_point> cuts_;
  std::uint64_t last_socket_ = 0;
};

}  // namespace troupe::chaos
