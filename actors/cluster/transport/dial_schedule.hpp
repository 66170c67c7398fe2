#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/membership/former_members.hpp"
#include "actors/cluster/membership/member_table.hpp"

namespace troupe::cluster {

/// Decides when to connect to which address. A node connects to each member to which it has no link, also
/// to those that are down and to former ones, and to each seed behind which it knows no linked member. So the
/// sides of a partition find each other again however long it has lasted.
class dial_schedule {
 public:
  /// The pause doubles up to this many intervals, and half of it is random.
  static constexpr int max_pause_intervals = 5;

  dial_schedule(cluster_context& context, member_table& members)
      : context_(context), members_(members) {}

  /// Numeric addresses with their ports. They change when DNS does.
  void set_seeds(const std::vector<std::string>& addresses);
  /// Returns the addresses to which to connect now. None is returned again before `ended` was called.
  [[nodiscard]] std::vector<std::string> take_due();
  /// The member with this name listens at the address.
  void identified(const std::string& address, const std::string& name);
  /// The handshake is over. Returns whether a failure should be logged, which gets rarer with each.
  bool ended(const std::string& address);

  [[nodiscard]] former_members& former() noexcept { return former_; }

  /// Whether there are seeds, and all have turned out to be this node.
  [[nodiscard]] bool is_own_only_seed() const;
  /// Whether more than half of the seeds are this node or linked to it.
  [[nodiscard]] bool reaches_most_seeds() const;

 private:
  struct attempts {
    std::optional<time_point> next;  // `nullopt` while one is under way
    std::uint32_t count = 0;
  };

  void update_addresses();

  cluster_context& context_;
  member_table& members_;
  // the names of their members by address; empty if unknown
  std::map<std::string, std::string> seeds_;
  std::map<std::string, attempts> attempts_;
  former_members former_;
};

}  // namespace troupe::cluster
