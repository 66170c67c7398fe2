#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/codec.hpp>
#include <troupe/ids.hpp>
#include <troupe/worker.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace troupe::detail {

/// A request with an idempotency key.
struct remembered_request {
  /// Runs code of the program, and passes on its exception. So does `set_response`.
  [[nodiscard]] static remembered_request of(const call_attributes& attributes,
                                             const any_value& request, const codec& type,
                                             time_point now);
  void set_response(const any_value& value, const codec& type);
  [[nodiscard]] std::size_t bytes() const noexcept;

  std::string key;                 // with its `idempotency_scope`
  std::uint64_t request_hash = 0;  // 0 if requests of its type cannot be compared
  time_point arrival;
  bool has_succeeded = false;  // Otherwise it still runs.
  // After a success it has one of these two, unless the response was too large or cannot be copied.
  std::optional<std::string> encoded = {};
  any_value response = {};
};

/// The requests that the entities of one class in the memory of a node have executed, so that one which comes again gets its
/// first response. They outlast the state of their entity.
///
/// Each is kept for `max_age`. To make room, one may be forgotten after its `min_age`. Without room, new ones are rejected.
///
/// Thread-safe. It has a mutex because the turns of all threads share it. No other lock is taken under that.
class remembered_requests {
 public:
  static constexpr duration usual_min_age = std::chrono::minutes(10);
  static constexpr duration max_age = std::chrono::hours(24);
  static constexpr std::size_t max_response_bytes = std::size_t{16} << 10U;
  static constexpr std::uint64_t usual_bytes = std::uint64_t{16} << 20U;
  /// All entities together have room for so many that are full.
  static constexpr std::uint64_t full_entities = 16;

  /// `max_bytes` is for one entity.
  explicit remembered_requests(std::optional<std::uint64_t> max_bytes,
                               duration min_age = usual_min_age) noexcept;

  /// Returns `nullopt` if the request may run. Otherwise the result is its response.
  [[nodiscard]] std::optional<any_result> find(const std::string& entity,
                                               const remembered_request& request,
                                               bool accepts_changed, const codec& response);
  /// Follows `find`. It replaces a request with the same key that still runs, and runs no code of the program.
  void add(const std::string& entity, const remembered_request& request);
  /// For one that was added, and has failed.
  void forget(const std::string& entity, const remembered_request& request);

  /// For an entity that moves, the oldest first. They have only `encoded` responses.
  [[nodiscard]] std::vector<remembered_request> successes_of(const std::string& entity) const;

 private:
  struct entry;
  using age_list = std::list<entry*>;
  struct entity_requests;
  using entity_map = std::map<std::string, entity_requests>;

  struct entry {
    remembered_request request;
    entity_map::iterator owner = {};
    age_list::iterator among_all = {};
    age_list::iterator among_own = {};
  };
  struct entity_requests {
    std::map<std::string, entry> by_key;
    age_list by_age;
    std::uint64_t bytes = 0;
  };

  // These need the lock. Responses must end without it, so they go to `ended`.
  [[nodiscard]] entry* entry_of(const std::string& entity, const std::string& key);
  [[nodiscard]] bool make_room(const std::string& entity, time_point now,
                               std::vector<any_value>& ended);
  [[nodiscard]] any_value remove(entry& removed);

  const std::uint64_t max_bytes_;
  const duration min_age_;
  mutable std::mutex lock_;
  entity_map entities_;
  age_list by_age_;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::detail
