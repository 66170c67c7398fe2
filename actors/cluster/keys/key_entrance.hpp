#pragma once

#include <unordered_map>

#include "actors/cluster/keys/key_table.hpp"

namespace troupe::cluster {

/// Brings the calls of other nodes to the keys in memory of one service, in their order. Most enter the mailbox of their key.
/// Those that need the cluster's queue, or that the mailbox leaves to it, take all later ones along until they have ended.
class key_entrance {
 public:
  key_entrance(cluster_context& context, key_table& keys) : context_(context), keys_(keys) {}

  /// Sets `arriving.queued` itself.
  void submit(arriving_call&& arriving, reply_callback done);
  /// Null unless the key has unfinished calls.
  [[nodiscard]] queued_calls queued_at(const std::string& key) const;

 private:
  struct open_calls {
    std::atomic<std::uint32_t> queued = 0;
    std::uint32_t in_mailbox = 0;  // or on their way to it or back
  };
  using entry = std::pair<const std::string, std::shared_ptr<open_calls>>;

  void enqueue(entry& key, arriving_call&& arriving, reply_callback done);
  void forget_if_idle(const entry& key);

  cluster_context& context_;
  key_table& keys_;
  std::unordered_map<std::string, std::shared_ptr<open_calls>> open_;
};

}  // namespace troupe::cluster
