#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "actors/cluster/membership/service_directory.hpp"

namespace troupe::cluster {

/// Which keys belong to this node. Unlike a `service_placement`, it stays valid when records change.
class key_ownership {
 public:
  key_ownership() = default;
  explicit key_ownership(std::span<const provider> owners);
  [[nodiscard]] bool includes(std::string_view key) const;

 private:
  struct weight {
    std::uint64_t name_hash = 0;
    std::uint32_t capacity = 0;
    bool is_self = false;
  };
  std::vector<weight> owners_;
};

/// Decides which keys in the memory of this node take messages and run their timers.
///
/// Once the other members have settled, all own keys do. Until then a key must have the only copy of its state, or be *clear*:
/// the others have said that they lack it. A key is *doubtful* from a handover on that may have left a newer copy elsewhere.
class key_admission {
 public:
  static constexpr std::size_t max_wanted_keys = 1024;
  static constexpr std::size_t max_clear_keys = 16'384;

  struct rules {
    key_ownership own = {};
    bool is_settled = false;
    bool notes_begun = false;  // for `absences`
    bool is_paused = false;    // The node has no tenure, so it admits no key.
  };

  /// No key is clear afterwards.
  void set_rules(rules next);
  /// For a message. One that `may_begin` is noted if its key has no state. A key that needs to be clear becomes wanted.
  [[nodiscard]] bool admit(const std::string& key, bool has_state, bool may_begin);
  [[nodiscard]] bool owns(std::string_view key) const { return rules_.own.includes(key); }
  [[nodiscard]] bool is_settled() const noexcept { return rules_.is_settled; }

  void mark_as_clear(const std::string& key);
  [[nodiscard]] bool is_clear(const std::string& key) const { return clear_.contains(key); }
  [[nodiscard]] bool has_wanted() const noexcept { return !wanted_.empty(); }
  [[nodiscard]] std::set<std::string> take_wanted() { return std::exchange(wanted_, {}); }
  [[nodiscard]] std::vector<std::string> take_begun() { return std::exchange(begun_, {}); }

  /// The key takes no message until `end_handover`. Returns whether it was doubtful before.
  bool begin_handover(const std::string& key);
  void end_handover(const std::string& key, bool has_moved);
  [[nodiscard]] bool is_on_its_way(const std::string& key) const { return leaving_.contains(key); }
  void note_arrival(const std::string& key, bool is_doubtful);
  [[nodiscard]] const std::set<std::string>& doubtful() const noexcept { return doubtful_; }

  /// A handover may come again until the others have settled, and must not bring back a state that has ended meanwhile.
  /// So the versions of a key go on counting from those of its earlier lives.
  void note_end(const std::string& key, std::uint64_t version);
  [[nodiscard]] std::uint64_t first_version(const std::string& key) const;

 private:
  rules rules_;
  std::set<std::string> clear_;
  std::set<std::string> wanted_;
  std::set<std::string> doubtful_;
  std::set<std::string> leaving_;
  std::map<std::string, std::uint64_t> first_versions_;
  std::vector<std::string> begun_;
};

}  // namespace troupe::cluster
