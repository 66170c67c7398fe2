#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include <troupe/error.hpp>

namespace troupe::cluster {

/// The keys whose calls wait for their next attempt. All calls to one key share a pause, so that they go on in their order.
class paused_keys {
 public:
  struct pause {
    time_point end = time_point::min();
    error reason = {};
    std::size_t calls = 0;
  };
  using place = std::optional<std::map<std::pair<std::string, std::string>, pause>::iterator>;

  /// Null if no call of this key waits. A pause that has ended stays until its calls have gone on.
  [[nodiscard]] const pause* find(const std::string& service, const std::string& key) const {
    if (pauses_.empty()) return nullptr;
    const auto found = pauses_.find({service, key});
    return found != pauses_.end() ? &found->second : nullptr;
  }
  /// Adds a call to the pause of its key. A new one has ended, until its first call says otherwise.
  [[nodiscard]] place join(const std::string& service, const std::string& key) {
    const auto found = pauses_.try_emplace({service, key}).first;
    ++found->second.calls;
    return found;
  }
  void leave(place& joined) {
    if (joined && --(*joined)->second.calls == 0) pauses_.erase(*joined);
    joined.reset();
  }

 private:
  std::map<std::pair<std::string, std::string>, pause> pauses_;
};

}  // namespace troupe::cluster
