#pragma once

#include <map>
#include <string>

#include "actors/cluster/key_table.hpp"
#include "actors/cluster/singleton.hpp"

namespace troupe::cluster {

/// Offers the services of this node to the cluster, and brings calls to them.
class incoming_calls {
 public:
  static constexpr std::size_t max_key_bytes = 512;

  explicit incoming_calls(cluster_parts parts) : parts_(parts), slots_(parts.context.settings) {}

  void offer(wire::Offer added, const key_limits& limits = {});
  void withdraw(const std::string& service);
  /// Puts the id of the store into the record of this node, so that a wrong store is noticed.
  void announce_store();

  /// May call `done` before it returns.
  void serve(wire::Call&& call, const std::stop_token& cancel, reply_callback done);
  /// See `key_table::attend`.
  void attend(const std::string& service, const std::shared_ptr<key_entry>& key);
  /// To be called after records have changed.
  void apply_placement();
  void tick();

  [[nodiscard]] std::size_t size() const noexcept { return slots_.size(); }
  [[nodiscard]] std::size_t keys() const;
  /// By service.
  [[nodiscard]] std::map<std::string, std::vector<key_report>> worst_keys(std::size_t count) const;
  /// Whether the node has no lease and no key that another node can take.
  [[nodiscard]] bool has_handed_over() const;

 private:
  [[nodiscard]] std::optional<wire::Reply> check(const wire::Call& call);
  void identify_store();

  cluster_parts parts_;
  call_slots slots_;
  resilience::retry_budget budget_{call_retry_budget};
  // These stay when their service is withdrawn, because callbacks may still refer to them.
  std::map<std::string, key_table> key_tables_;
  std::map<std::string, singleton> singletons_;
  std::optional<time_point> next_identification_;  // `nullopt` until the store is needed
};

}  // namespace troupe::cluster
