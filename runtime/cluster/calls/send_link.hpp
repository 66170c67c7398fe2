#pragma once

// What the `send_order` knows of the links and the node.

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/result.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "actors/cluster/calls/send_stream.hpp"

namespace troupe::cluster {

/// Each connection has one stream of sends in each direction.
struct stream_name {
  std::uint64_t id = 0;
  // Of its receiver.
  std::string member = {};
  std::uint64_t node_id = 0;
};

/// The sending end of a stream. Thread-safe.
class send_link : public interface {
 public:
  struct position {
    std::uint64_t number = 0;
    std::uint64_t read_outcomes = 0;  // see `Sends`
  };

  [[nodiscard]] virtual const stream_name& own_stream() const = 0;
  /// False once it is closed, while too much waits for the peer, and for a payload that may exceed a limit.
  [[nodiscard]] virtual bool takes_send(std::size_t payload_bytes) const = 0;
  /// `flush_soon` must follow.
  virtual void add_send(const std::shared_ptr<const send_kind>& kind, const streamed_send& send,
                        position place) = 0;
  /// A small frame that `is_alone` is written at once. Others wait for the thread of the link, so that they share a system call.
  virtual void flush_soon(bool is_alone, std::size_t bytes) = 0;
};

/// Where sends go. It does not change.
class send_routes : public interface {
 public:
  struct stream_route {
    std::shared_ptr<send_link> way = {};
    bool repeats_lost_sends = false;
  };

  /// Null unless a link leads to the only receiver, and that takes a stream.
  [[nodiscard]] virtual const stream_route* find_stream(const wire::Call& call,
                                                        const std::string& key) const = 0;
  /// Whether several members take the messages of this service.
  [[nodiscard]] virtual bool is_balanced(const std::string& service) const = 0;
};

/// Thread-safe.
class sending_node : public interface {
 public:
  [[nodiscard]] virtual time_point now() const = 0;
  /// The cluster's actor is to call `send_order::take_work`.
  virtual void wake_actor() = 0;
  virtual void count_losses(const std::string& service, const error& reason, std::size_t count) = 0;
  /// The node begins to have open sends, or has none any more. The second may follow the next call of the first.
  virtual void begin_sending() = 0;
  virtual void end_sending() = 0;
};

}  // namespace troupe::cluster
