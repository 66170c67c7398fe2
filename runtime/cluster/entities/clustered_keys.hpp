#pragma once

#include "actors/cluster/entities/key_memory.hpp"
#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/cluster/membership/self_ejection.hpp"
#include "runtime/service/keys/key_setup.hpp"

namespace troupe::cluster {

/// Where the keys of a service in the memory of this node meet the cluster's actor, over all its incarnations.
/// Thread-safe. It has a mutex because a turn cannot wait for a message. That is taken after the locks of keys.
class clustered_keys final : public detail::key_cluster {
 public:
  using request_decoder = std::function<detail::any_result(const std::string&)>;

  clustered_keys(cluster_section settings, request_decoder decode_request,
                 std::optional<duration> give_up_after)
      : settings_(std::move(settings)),
        decode_request_(std::move(decode_request)),
        give_up_after_(give_up_after) {}

  [[nodiscard]] error check(const key_state& changed, bool is_stored) override;
  void note_failed_attempt(const std::string& key) override;
  void report(const std::string& key, const error& problem) override;
  void report_wait(const detail::entity_cell& cell, const detail::keyed_request& waiter) override;
  void report_wait(const detail::entity_cell& cell, const wire::KeyHold& waiter);
  [[nodiscard]] bool is_own(std::string_view key) const override;
  [[nodiscard]] detail::any_result decode_timer(const std::string& bytes) const override;
  [[nodiscard]] duration time_of_timer(duration service_deadline) const override;
  [[nodiscard]] bool fail_timer(const std::string& key, detail::key_timer& timer,
                                const error& problem, time_point now) override;
  void note_end(const std::string& key, std::uint64_t version) override;

  /// The rule of the `key_gate`.
  [[nodiscard]] bool admit(const detail::entity_cell& cell, bool may_begin);
  void set_rules(key_admission::rules next);
  void with_admission(const std::function<void(key_admission&)>& use);
  [[nodiscard]] std::map<std::string, key_news> take_news();
  /// Tells it of the latest success since the last time, and of the failures after that.
  void pass_outcomes(self_ejection& ejection);
  /// `wake` is called on any thread, and once between two calls of `take_news`. See `key_memory::call_at_urgent_news`.
  void call_at_urgent_news(std::function<void()> wake);

 private:
  /// Needs the lock.
  void wake();

  const cluster_section settings_;
  const request_decoder decode_request_;
  const std::optional<duration> give_up_after_;
  mutable std::mutex lock_;
  key_admission admission_;
  bool knows_owners_ = false;
  std::map<std::string, key_news> news_;
  std::atomic<bool> has_success_ = false;  // after all of `failed_keys_`
  bool had_success_ = false;               // before them
  std::set<std::uint64_t> failed_keys_;    // their hashes
  std::function<void()> wake_;
  bool has_woken_ = false;
};

/// Null unless the request holds a key of the cluster.
[[nodiscard]] std::unique_ptr<wire::KeyHold> key_hold_of(const detail::keyed_request& request);

}  // namespace troupe::cluster
