#pragma once

#include <algorithm>

#include "actors/cluster/calls/open_call.hpp"

namespace troupe::cluster {

[[nodiscard]] bool recognizes_retries(const wire::Offer& offer);

/// Numbers the calls of this node to stored keys, so that a repeated one has one effect. See `kept_requests`.
class call_sequences {
 public:
  call_sequences(const cluster_context& context, membership& members)
      : context_(context), members_(members) {}

  /// To be called before each attempt.
  void assign(open_call& open, const wire::Offer& offer);
  void release(open_call& open);
  /// For the first attempt at `count` sends in one call. Their numbers follow that of the call, and count as open until `release`.
  [[nodiscard]] sequence_set::iterator reserve(wire::Call& call, std::size_t count);
  void release(sequence_set::iterator reserved) { open_sequences_.erase(reserved); }
  /// For a later attempt at one of those, which has its number. It does nothing for any other call.
  void adopt(open_call& open);
  /// Whether it is a send that is repeated after this unconfirmed commit or lost link, without using an attempt.
  [[nodiscard]] bool outlasts_loss(open_call& open, const error& loss) const;
  /// Later calls get numbers above this watermark of a key.
  void pass(std::uint64_t watermark) { last_sequence_ = std::max(last_sequence_, watermark); }

 private:
  [[nodiscard]] sequence_set::iterator add(wire::Call& call, std::uint64_t sequence);

  const cluster_context& context_;
  membership& members_;
  std::uint64_t last_sequence_ = 0;
  sequence_set open_sequences_;
};

}  // namespace troupe::cluster
