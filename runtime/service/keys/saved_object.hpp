#pragma once

#include <troupe/keyed.hpp>

#include <memory>
#include <optional>
#include <string>

#include "runtime/shared/spin_lock.hpp"

// The rules for the object of an entity with `save`. All of them run code of the program.

namespace troupe::detail {

/// The turns of one version of a service share it, and mark the objects that they make with it. Thread-safe.
class key_origin {
 public:
  /// Whether a new entity with this key would begin with these bytes again. An id or a time from a constructor would not.
  [[nodiscard]] bool begins_with(const keyed_factory& make, const std::string& key,
                                 const std::string& bytes);

 private:
  struct beginning {
    std::string key;
    std::string bytes;
  };

  spin_lock lock_;
  std::shared_ptr<const beginning> first_;
  bool varies_ = false;
};

/// The deleter of such an object.
struct worker_owner {
  std::shared_ptr<any_keyed_worker> worker;
  std::shared_ptr<key_origin> origin;
  // What it saved before its first request, if that is not the bytes of its entity, and until a request changes it.
  std::unique_ptr<const std::string> first_state = {};
  bool has_saved = false;

  void operator()(any_keyed_worker* address);
};

/// Precedes each request that may change the state. `bytes` are those of the entity.
void note_first_state(worker_owner& object, const std::optional<std::string>& bytes);
/// Whether it saves what it did before the request.
[[nodiscard]] bool is_unchanged(const worker_owner& object,
                                const std::optional<std::string>& bytes);
/// Takes back what a refused request has changed. After false, the object must not be used again.
[[nodiscard]] bool undo_changes(const worker_owner& object, const std::string& bytes) noexcept;

[[nodiscard]] bool are_same_timers(const key_timers& first, const key_timers& second);
/// For a request that has changed its entity although it has released it.
[[nodiscard]] error change_after_release();

}  // namespace troupe::detail
