#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/entities/key_memory.hpp"

namespace troupe::cluster {

/// Brings the keys in memory that belong to other nodes to their owners, in batches. A key leaves when it is idle, and stays
/// here until its new owner has confirmed it. One that this node itself will store leaves its place in the memory before.
class key_handovers {
 public:
  /// With this many keys that wait, it needs no more.
  static constexpr std::size_t enough_keys = 8192;

  /// `on_progress` is called after keys have moved.
  key_handovers(cluster_parts parts, std::string service, const std::unique_ptr<key_memory>& memory,
                std::function<void()> on_progress)
      : parts_(parts),
        service_(std::move(service)),
        memory_(memory),
        on_progress_(std::move(on_progress)) {}

  void add(std::string key) { leaving_.insert(std::move(key)); }
  void keep_if(const std::function<bool(const std::string&)>& still_leaves);
  /// The memory has lost all keys, so the replies that are still to come mean nothing.
  void reset();

  /// Sends as many as may be under way. With `needs_store`, only to members that store their keys.
  void send_next(bool needs_store);
  /// Sends one ahead of the rest.
  void send_first(const std::string& key, bool needs_store);

  [[nodiscard]] std::size_t size() const noexcept { return leaving_.size(); }

 private:
  struct batch {
    wire::Call call;
    std::vector<std::string> keys;
    std::size_t bytes = 0;
  };

  /// `nullopt` if the key must wait, or has nothing to hand over.
  [[nodiscard]] std::optional<wire::KeyHandover> read(const std::string& key, bool may_leave,
                                                      bool makes_room);
  void add_to_batch(const std::string& key, bool needs_store, std::vector<batch>& batches);
  void send(batch full);
  void finish(const std::vector<std::string>& keys, const wire::Reply& reply);

  cluster_parts parts_;
  const std::string service_;
  const std::unique_ptr<key_memory>& memory_;
  const std::function<void()> on_progress_;
  std::set<std::string> leaving_;
  std::map<std::string, key_record> displaced_;  // those of them that have left the memory
  std::size_t bytes_ = 0;                        // under way
  std::string last_key_;  // The keys take turns, so that one owner that fails holds up no other.
  std::uint64_t resets_ = 0;
};

}  // namespace troupe::cluster
