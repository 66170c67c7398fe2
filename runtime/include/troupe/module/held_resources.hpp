#pragma once

#include <troupe/interface.hpp>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// What an actor holds on behalf of requests: open requests, permits, places in queues. An actor for
/// which no request is open must hold nothing. Otherwise it has forgotten to release something, and
/// will run out of it one day.
class held_resources {
 public:
  struct entry {
    std::string name;  // "worker slots"
    std::uint64_t count = 0;

    friend bool operator==(const entry&, const entry&) = default;
  };

  /// Has no effect if the count is 0.
  void add(std::string name, std::uint64_t count) {
    if (count > 0) entries_.push_back({std::move(name), count});
  }

  [[nodiscard]] const std::vector<entry>& entries() const noexcept { return entries_; }

 private:
  std::vector<entry> entries_;
};

/// The interface of actors for `held_by`.
class resource_holder : public interface {
 public:
  /// False for actors that never hold anything. It may be called from any thread.
  [[nodiscard]] virtual bool reports_held() const noexcept = 0;
  [[nodiscard]] virtual held_resources held() const = 0;
};

}  // namespace troupe
