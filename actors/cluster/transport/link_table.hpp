#pragma once

#include <troupe/resilience/token_bucket.hpp>

#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "actors/cluster/transport/dial_schedule.hpp"
#include "actors/cluster/transport/handshake.hpp"

namespace troupe::cluster {

class link_listener : public interface {
 public:
  virtual void link_up(const wire::Hello& hello) = 0;
  /// Frames that were sent to the member may have been lost.
  virtual void link_down(const std::string& name) = 0;
  virtual void receive(const std::string& name, wire::Frame&& frame) = 0;
};

/// The connections of a node. After its handshake, a connection is the only link to its member.
///
///   dialed   --Hello--> awaiting_welcome --Welcome--> linked
///   accepted --Hello--------------------------------> linked
class link_table {
 public:
  static constexpr int handshake_intervals = 10;
  // A new connection is faster than TCP's growing pauses between retransmissions.
  static constexpr int idle_intervals = 15;
  /// Beyond this many accepted connections without a handshake, the oldest is closed.
  static constexpr std::size_t max_unidentified = 256;

  link_table(cluster_context& context, member_table& members, link_listener& listener);

  void accepted(connection_id id, std::string address);
  void received(connection_id id, wire::Frame&& frame);
  void closed(connection_id id, const std::string& reason);
  /// The host has answered that nothing listens on the port. It precedes `closed`.
  void refused(connection_id id);
  /// Counts and logs the objection, sends it to the peer, and closes the connection.
  void reject(connection_id id, const objection& reason);
  /// Ends what has taken too long. `stall` is the time for which this node did not run.
  void tick(duration stall);
  void connect();
  void disconnect(const std::string& name);

  /// Returns `unavailable` without a link, and else what `link_stream::send` does.
  error send(const std::string& name, const wire::Frame& frame);

  [[nodiscard]] dial_schedule& schedule() noexcept { return schedule_; }
  [[nodiscard]] std::size_t connections() const noexcept { return connections_.size(); }
  /// Whether all that was sent is on its way, and no peer has a link of which this node does not know yet.
  [[nodiscard]] bool is_quiet() const;
  [[nodiscard]] link_traffic traffic(const std::string& name) const;
  /// `nullopt` without a link.
  [[nodiscard]] std::optional<connection_id> link_to(const std::string& name) const;

 private:
  enum class phase : std::uint8_t { dialed, accepted, awaiting_welcome, linked };
  struct connection {
    connection_id id = 0;
    phase state = phase::dialed;
    bool is_outgoing = false;
    std::string address;
    time_point opened;
    time_point last_input = opened;  // Input counts only after the handshake.
    wire::Hello hello = {};          // that of the peer
  };

  void handle_hello(connection& source);
  void establish(connection& link);
  void write(const connection& target, const wire::Frame& frame);
  void end(connection_id id, const std::string& reason);
  [[nodiscard]] connection* find(connection_id id);

  cluster_context& context_;
  member_table& members_;
  link_listener& listener_;
  dial_schedule schedule_;
  std::map<connection_id, connection> connections_;
  std::unordered_map<std::string, connection*> by_name_;  // those whose Hello has arrived
  std::set<connection_id> unidentified_;                  // Ids grow, so the first is the oldest.
  std::map<rejection, resilience::token_bucket> log_limits_;
};

}  // namespace troupe::cluster
