#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "actors/cluster/calls/stream_ledger.hpp"

namespace troupe::cluster {

class link;

/// The `stream_ledger` of a stream that this node receives, and the way of its outcomes. It outlasts its link.
///
/// Thread-safe. It has a mutex because handlers cannot wait for a message. That is taken after the lock of an entity, and before
/// that of a link.
class served_stream : public std::enable_shared_from_this<served_stream> {
 public:
  enum class arrival : std::uint8_t { begun, late, invalid };

  /// Without a link, it is closed from the start.
  explicit served_stream(const std::shared_ptr<link>& way) : way_(way), is_closed_(!way) {}

  /// See `stream_ledger` for these. A frame is `late` once the stream is closed.
  [[nodiscard]] arrival begin_arrival(const wire::Sends& frame);
  void end_arrival(const wire::Sends& frame);
  /// Of the frames that are arriving.
  [[nodiscard]] std::size_t arriving_bytes() const noexcept { return arriving_bytes_; }
  [[nodiscard]] bool follows_returned(std::uint64_t receiver, std::uint64_t read_outcomes) const;
  /// `flush_soon` must follow, without the lock of an entity.
  void give_back(std::uint64_t number, std::uint64_t receiver);
  void flush_soon();
  void succeed(std::uint64_t first, std::size_t count);
  void fail(std::uint64_t number, const error& problem);

  /// For its link, before that writes.
  void write_outcomes(link& way);

  // These are for the cluster's actor.
  void close();
  /// Closes it too.
  [[nodiscard]] wire::StreamReport report(std::uint64_t read_outcomes);
  /// Tells the sender that its sends still wait. Returns false once the stream may be forgotten.
  [[nodiscard]] bool review(time_point now);
  [[nodiscard]] bool is_busy() const;

 private:
  template <class Change>
  void add_outcome(const Change& change);
  void write_up_to(std::uint64_t index, link& way);

  const std::weak_ptr<link> way_;
  std::atomic<std::size_t> arriving_bytes_ = 0;
  std::atomic<bool> has_returned_ = false;
  std::atomic<bool> has_unwritten_ = false;  // and no job of the actor will write it

  mutable std::mutex lock_;
  stream_ledger ledger_;
  std::uint64_t written_ = 0;  // an index of outcomes
  std::uint64_t sealed_ = 0;
  std::uint64_t served_ = 0;  // since the last write
  bool is_closed_;
  bool has_news_ = true;  // since the last review
  time_point last_news_;
};

/// The streams that one incarnation of the cluster's actor receives. Thread-safe.
class served_streams {
 public:
  /// Null if the stream is known already, or if there are too many.
  [[nodiscard]] std::shared_ptr<served_stream> open(std::uint64_t id,
                                                    const std::shared_ptr<link>& way);
  /// Executes SETTLE_STREAM.
  [[nodiscard]] wire::Reply settle(const wire::StreamQuestion& question);
  [[nodiscard]] bool contains(std::uint64_t id) const;
  void review(time_point now);
  [[nodiscard]] bool is_busy() const;

 private:
  using stream_map = std::map<std::uint64_t, std::shared_ptr<served_stream>>;

  [[nodiscard]] stream_map all() const;

  mutable std::mutex lock_;  // a leaf
  stream_map by_id_;
};

}  // namespace troupe::cluster
