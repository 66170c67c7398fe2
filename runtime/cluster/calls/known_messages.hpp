#pragma once

#include <troupe/codec.hpp>
#include <troupe/published.hpp>
#include <troupe/service.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "actors/cluster/membership/member_table.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// The kinds of messages that the services of the members take. During a deploy they differ, and a message of a kind that
/// this node lacks must wait for a member that has it.
class known_messages {
 public:
  /// Only the cluster's actor calls it.
  void update(member_table& members);

  /// Thread-safe. Decodes a request to a service of this node. The error is `unavailable` if the request must wait.
  [[nodiscard]] detail::any_result decode_request(const std::string& service,
                                                  const detail::codec& type,
                                                  std::string_view bytes) const;

 private:
  published<std::set<std::pair<std::string, std::string>>> names_;  // each after its service
  std::optional<std::uint64_t> version_;                            // of the table
};

/// For an error of `decode_request`.
[[nodiscard]] wire::Reply reply_to_unreadable(const error& problem);

}  // namespace troupe::cluster
