#pragma once

#include <array>
#include <atomic>
#include <mutex>

#include "runtime/drivers/cluster/cluster_client.hpp"

namespace troupe::cluster {

/// The shards of a service with keys in memory. A caller on this node takes its key out of a shard, calls the service,
/// and the response puts the new state back. Nothing is encoded but that state, and the cluster's actor hears only of
/// what needs it: timers, failures, erased keys and requests from other nodes. Thread-safe.
///
/// A call waits here only behind others that end by its own deadline, and only if it can neither be cancelled nor close
/// a circle of keys. Otherwise it makes a detour through the cluster's actor, and later calls follow it to keep their order.
class direct_keys final : public key_shards, public std::enable_shared_from_this<direct_keys> {
 public:
  using callback = std::function<void(detail::any_result)>;
  using target_ptr = std::shared_ptr<const cluster_client::target>;

  direct_keys(std::shared_ptr<detail::routed_service_client> runners, const keyed_options& settings)
      : key_shards(shard_count),
        runners_(std::move(runners)),
        max_keys_(settings.max_keys),
        has_idle_time_(settings.idle_time > duration{0}) {}

  /// Brings the call to its key, on any node.
  void send(const target_ptr& target, const std::string& key, detail::outgoing_request request,
            callback done);

  std::int64_t count_keys(std::int64_t added) override { return size_ += added; }

 private:
  static constexpr std::size_t shard_count = 16;
  using call_ptr = std::shared_ptr<direct_call>;
  enum class admission : std::uint8_t { begins, waits, detour, other_node };

  /// What is left to do when the lock has been released.
  struct succession {
    call_ptr next = {};
    std::list<call_ptr> misrouted = {};
    bool needs_table = false;
  };
  // They are mutexes because callers cannot wait for a message.
  struct alignas(detail::cache_line_bytes) shard_lock : std::recursive_mutex {};

  void lock(std::size_t index) override { locks_[index].lock(); }
  void unlock(std::size_t index) override { locks_[index].unlock(); }

  [[nodiscard]] admission admit(const call_ptr& call);
  [[nodiscard]] std::shared_ptr<key_entry> find_or_add(const access& shard, const std::string& key);
  void run(const call_ptr& call);
  void finish(direct_call& call, detail::any_result response);
  [[nodiscard]] succession end_turn(direct_call& call, key_state* changed, error& problem);
  void pass_on(const succession& steps);
  void detour(direct_call& call);

  std::array<shard_lock, shard_count> locks_;
  std::array<std::atomic<std::uint32_t>, 4096> detours_ =
      {};  // those that are open, by the hashes of their keys
  const std::shared_ptr<detail::routed_service_client> runners_;
  std::atomic<std::int64_t> size_ = 0;
  const std::uint32_t max_keys_;
  const bool has_idle_time_;
};

}  // namespace troupe::cluster
