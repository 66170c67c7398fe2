#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/membership/failure_detector.hpp"

namespace troupe::cluster {

/// What this node hears from a member over their link.
struct contact {
  // differs from that in the record until a successor has taken over the name
  std::uint64_t node_id = 0;
  failure_detector detector;
  wire::Heartbeat heartbeat = {};  // the latest one
  bool is_overdue = false;
};

/// One node of the cluster. Only `record` is shared with others.
struct member {
  wire::Member record;
  time_point since;  // when it got its state or its incarnation
  bool is_self = false;
  std::optional<contact> link = {};
  bool is_suspect = false;
  bool was_voter = false;  // for this node, before its present record
  std::optional<time_point> accused_since = {};  // since when a majority suspects it
  // See `membership::tenure_end`: for how long it vouches for this node, and this node for it.
  time_point vouches_until = time_point::min();
  time_point promised_until = time_point::min();

  [[nodiscard]] voter_id id() const { return {record.node_id(), record.incarnation()}; }
  [[nodiscard]] const std::string& name() const { return record.name(); }
  [[nodiscard]] bool is_up() const { return record.state() == wire::Member::UP; }
  [[nodiscard]] bool has_left() const { return record.state() == wire::Member::LEFT; }
  /// Whether it is down or has left.
  [[nodiscard]] bool is_gone() const { return record.state() >= wire::Member::DOWN; }
  /// Whether it is another member that is down, and a majority may not know that.
  [[nodiscard]] bool is_unconfirmed() const {
    return !is_self && record.state() == wire::Member::DOWN && record.unconfirmed();
  }
  [[nodiscard]] bool is_voter() const { return is_up() || (was_voter && is_unconfirmed()); }
  [[nodiscard]] bool is_reachable() const {
    return is_self || (link && !link->is_overdue && link->node_id == record.node_id());
  }
  /// Whether its last heartbeat said that it does not hear `other`.
  [[nodiscard]] bool suspects(const member& other) const;
};

/// Whether the name begins with a letter or digit, has only these and `-_.:`, and at most 255 of them.
[[nodiscard]] bool is_member_name(std::string_view name);
inline constexpr std::size_t max_record_bytes = 60U << 10U;  // 256 of them fit into one message.
/// Whether a record from another node can be stored and shown.
[[nodiscard]] bool is_valid(const wire::Member& record);
/// Whether `a` has joined before `b`. It is a total order that wrong clocks do not disturb.
[[nodiscard]] bool is_older(const wire::Member& a, const wire::Member& b);

/// The records of all members, this node included. Of two records with one name, the greater one by
/// (incarnation, state, confirmation, node id, revision) counts. So tables that have seen the same records are equal,
/// in whatever order these came.
class member_table {
 public:
  /// A member that is gone is remembered for this long, so that late gossip does not bring it back.
  static constexpr duration retention = std::chrono::minutes(10);
  static constexpr std::size_t max_gone = 128;

  member_table(cluster_context& context, wire::Member self);

  /// Takes the record of another node, if it is newer and there is room.
  void merge(const wire::Member& record);
  void replace_self(wire::Member record) { store(*self_, std::move(record)); }
  void forget_gone_members();

  [[nodiscard]] const member& self() const noexcept { return *self_; }
  [[nodiscard]] member* find(const std::string& name);
  [[nodiscard]] std::map<std::string, member>& all() noexcept { return members_; }
  /// The number of members that are not gone, and a hash of their records.
  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] std::uint64_t digest() const noexcept { return digest_; }
  /// Grows with each change of a record.
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }
  void add_to(wire::View& view, const member& listed) const;

  /// Gets the present and the next record of another member whose state or incarnation changes. It must not use the table.
  std::function<void(const wire::Member&, const wire::Member&)> on_new_phase = {};

 private:
  member& add(const std::string& name);
  void store(member& target, wire::Member record);

  cluster_context& context_;
  std::map<std::string, member> members_;
  member* self_;
  std::size_t size_ = 0;
  std::uint64_t digest_ = 0;
  std::uint64_t version_ = 0;
};

}  // namespace troupe::cluster
