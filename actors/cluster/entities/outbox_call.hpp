#pragma once

#include <span>
#include <string>

#include "actors/cluster/cluster_parts.hpp"

// How sends travel to their receiver, and what the reply means.

namespace troupe::cluster {

enum class receiver_kind : std::uint8_t {
  plain,      // It keeps nothing about the send.
  stored_key  // It commits a refusal, after which no other attempt at the send can run.
};

struct outbox_call {
  error problem = {};  // There is no call then.
  wire::Call call = {};
  receiver_kind receiver = receiver_kind::plain;
  duration deadline{0};   // of the receiving service
  std::size_t count = 1;  // of the sends that it brings
};

/// For the next sends of this key of this service to one receiver. It takes the first, and those behind it that fit.
[[nodiscard]] outbox_call make_outbox_call(const cluster_parts& parts, const std::string& service,
                                           const std::string& key,
                                           std::span<const wire::KeyTimers::Send* const> sends);
/// The name by which receivers know the outbox of the key with this lease.
[[nodiscard]] std::string outbox_name_of(const std::string& lease);

/// Whether the send shall become a dead letter.
[[nodiscard]] bool is_refusal_by(receiver_kind receiver, const error& problem);

}  // namespace troupe::cluster
