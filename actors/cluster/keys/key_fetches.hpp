#pragma once

#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Lets a key in memory begin before the other members have settled. It asks each of them for that key alone. One that has
/// the key hands it over ahead of the rest, and if none has it, the key is *clear*.
class key_fetches {
 public:
  key_fetches(cluster_parts parts, std::string service)
      : parts_(parts), service_(std::move(service)) {}

  /// For a key that this node owns. Unless it is clear, this asks for it, and its caller must try again.
  [[nodiscard]] bool is_clear(const std::string& key);
  /// To be called when the placement has changed or settled.
  void reset();

 private:
  void ask(const std::string& key, const service_placement& placement);

  cluster_parts parts_;
  const std::string service_;
  std::set<std::string> open_;
  std::set<std::string> clear_;
  std::uint64_t resets_ = 0;
};

}  // namespace troupe::cluster
