#pragma once

#include <troupe/result.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <unordered_map>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// What the receiver of one stream of sends knows of it: how far it has arrived, and the outcomes that its sender may lack.
/// Each send gets one outcome. These are gathered, sealed into numbered messages, and kept until the sender has read them.
///
/// After a send was returned, later ones to its receiver must be returned too, until the sender knows of the first.
class stream_ledger {
 public:
  /// Of the outcomes in one message. A failure counts as several.
  static constexpr std::size_t max_gathered = 1024;

  /// Takes a valid frame. Returns false, and changes nothing, if that breaks the protocol. Otherwise `end_arrival` must follow,
  /// once each of its sends has entered a mailbox or has its outcome.
  [[nodiscard]] bool begin_arrival(const wire::Sends& frame);
  void end_arrival(std::uint64_t read_outcomes);

  void succeed(std::uint64_t first, std::size_t count);
  void fail(std::uint64_t number, error problem);
  /// `receiver` is a hash.
  void give_back(std::uint64_t number, std::uint64_t receiver);
  /// For a send whose frame has had this `read_outcomes`.
  [[nodiscard]] bool follows_returned(std::uint64_t receiver, std::uint64_t read_outcomes) const;
  [[nodiscard]] bool has_returned() const noexcept { return !returned_.empty(); }

  /// Returns the index of the latest message.
  std::uint64_t seal();
  /// Null unless it is sealed and unread.
  [[nodiscard]] const wire::SendOutcomes* find(std::uint64_t index) const;
  /// It has the first unread messages, as many as a link takes.
  [[nodiscard]] wire::StreamReport report(std::uint64_t read_outcomes);

  [[nodiscard]] bool has_gathered() const noexcept { return weight_ > 0; }
  /// The sends without an outcome.
  [[nodiscard]] std::uint64_t open() const noexcept { return received_ - ended_; }

 private:
  struct sealed_outcomes {
    wire::SendOutcomes message;
    std::uint64_t ended = 0;  // sends of the stream, with its own
  };

  [[nodiscard]] std::uint64_t last_index() const noexcept { return read_ + unread_.size(); }
  void forget_read(std::uint64_t read_outcomes);
  void count_outcomes(std::size_t sends, std::size_t weight);

  std::uint64_t received_ = 0;
  std::uint64_t ended_ = 0;
  wire::SendOutcomes gathered_;
  std::size_t weight_ = 0;
  std::deque<sealed_outcomes> unread_;
  std::uint64_t read_ = 0;                         // the index before those
  std::uint64_t read_sends_ = 0;                   // that have their outcomes up to that
  std::map<std::uint64_t, std::size_t> arrivals_;  // by their `read_outcomes`
  std::unordered_map<std::uint64_t, std::uint64_t> returned_;  // the latest index, by receivers
  std::uint64_t reviewed_ = 0;                                 // No such index is this low.
};

}  // namespace troupe::cluster
