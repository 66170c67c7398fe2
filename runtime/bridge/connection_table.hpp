#pragma once

#include <troupe/bridge.hpp>
#include <troupe/published.hpp>

#include <atomic>
#include <map>

#include "runtime/bridge/connection.hpp"

namespace troupe::bridge {

struct connection_settings {
  /// `owner` begins the names of the options in errors. Throws std::invalid_argument.
  connection_settings(const bridge_options& options, std::string_view owner);

  std::shared_ptr<SSL_CTX> tls;  // null: no TLS
  duration timeout;
  std::size_t message_limit_bytes;
  bool probes_peers = false;  // Its owner calls `probe`. Otherwise TCP has the timeout.
  logger log = {};
  std::function<void(const error&)> count_loss = [](const error& /*reason*/) {};
};

/// The open connections of an actor system, and what CAF does not report of them. Only `settings` and the counts are
/// thread-safe; the rest belongs to the I/O thread.
class connection_table {
 public:
  static constexpr unsigned probes_in_timeout = 10;

  explicit connection_table(connection_settings settings) : settings_(std::move(settings)) {}

  [[nodiscard]] const connection_settings& settings() const noexcept { return settings_; }
  [[nodiscard]] std::size_t size() const { return *size_.get(); }
  /// Blocks, and returns whether all have ended by then.
  [[nodiscard]] bool await_none(time_point until) const {
    return size_.wait_until(until, [](std::size_t open) { return open == 0; });
  }
  [[nodiscard]] std::size_t paused() const noexcept { return paused_; }

  /// Returns its id, which is above 0.
  [[nodiscard]] std::uint64_t add(connection& added);
  void remove(std::uint64_t id);
  /// The connection on which messages to the node leave, or null.
  [[nodiscard]] connection* route_to(const caf::node_id& node) const;
  void pause_if(const std::function<bool(std::uint64_t id)>& must_pause);
  /// Each connection sends its end behind its other bytes. Returns whether a peer has taken any since the last call.
  [[nodiscard]] bool end_writing();
  void close_all();

  /// Asks silent peers for a sign of life, and drops those that have given none for `probes_in_timeout` calls. Counting
  /// them, and not the time, keeps a pause of this process from being blamed on others.
  void probe();
  void drop(connection& dropped, std::string reason);
  /// It is empty unless this table has just dropped the connection of the node.
  [[nodiscard]] std::string reason_of_loss(const caf::node_id& node) const;

  /// The bytes that the broker is handling.
  struct frame {
    connection* source = nullptr;  // null between frames
    std::size_t bytes = 0;
    bool is_delivered = false;  // Further messages do not stem from it.
  };
  [[nodiscard]] frame& current_frame() noexcept { return frame_; }

 private:
  struct entry {
    connection* open = nullptr;
    unsigned missed_probes = 0;
  };

  /// Closing one may close others.
  [[nodiscard]] std::vector<caf::intrusive_ptr<connection>> all() const;

  const connection_settings settings_;
  std::map<std::uint64_t, entry> entries_;
  std::map<caf::node_id, std::string> losses_;
  frame frame_;
  std::uint64_t last_id_ = 0;
  published<std::size_t> size_;
  std::atomic<std::size_t> paused_ = 0;
};

}  // namespace troupe::bridge
