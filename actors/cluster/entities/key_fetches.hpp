#pragma once

#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Lets a key in memory begin before the other members have settled. It asks each of them for that key alone. One that has
/// the key hands it over ahead of the rest, and if none has it, the key is *clear*.
class key_fetches {
 public:
  key_fetches(cluster_parts parts, std::string service,
              std::function<void(const std::string&)> on_clear)
      : parts_(parts), service_(std::move(service)), on_clear_(std::move(on_clear)) {}

  /// For a key that this node owns. It has no effect if too many questions are open, or if a member could not answer.
  void ask(const std::string& key);
  /// To be called when the placement has changed or settled.
  void reset();

 private:
  cluster_parts parts_;
  const std::string service_;
  const std::function<void(const std::string&)> on_clear_;
  std::set<std::string> open_;
  std::uint64_t resets_ = 0;
};

}  // namespace troupe::cluster
