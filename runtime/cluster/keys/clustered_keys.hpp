#pragma once

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/service/keys/key_setup.hpp"

namespace troupe::cluster {

/// Where the keys of a service in the memory of this node meet the cluster's actor, over all its incarnations.
/// Thread-safe. It has a mutex because the end of a turn cannot wait for a message.
class clustered_keys final : public detail::key_cluster {
 public:
  explicit clustered_keys(cluster_section settings) : settings_(std::move(settings)) {}

  [[nodiscard]] error check(const key_state& changed) override;
  void report(const std::string& key, const error& problem) override;
  void report_timers(const std::string& key, duration first_delay) override;
  /// They have no timers yet.
  [[nodiscard]] std::map<std::string, key_news> take_news();
  /// `wake` is called on any thread, and once between two calls of `take_news`. See `key_lender::call_at_urgent_news`.
  void call_at_urgent_news(std::function<void()> wake);
  void note_begun(const std::string& key);
  [[nodiscard]] std::vector<std::string> take_begun();

  void set_ownership(const key_ownership& own);
  [[nodiscard]] bool is_own(std::string_view key) const override;

 private:
  const cluster_section settings_;
  mutable std::mutex lock_;
  std::map<std::string, key_news> news_;
  std::function<void()> wake_;
  bool has_woken_ = false;
  std::vector<std::string> begun_;
  std::optional<key_ownership> own_;
};

/// For one incarnation of the cluster's actor.
[[nodiscard]] std::unique_ptr<key_lender> make_key_lender(const local_service& service,
                                                          caf::actor_addr actor);

/// Null unless the request holds a key of the cluster.
[[nodiscard]] std::unique_ptr<wire::KeyHold> key_hold_of(const detail::keyed_request& request);

}  // namespace troupe::cluster
