#pragma once

#include <troupe/log.hpp>
#include <troupe/module/running_actors.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "messages/discovery/warming.hpp"
#include "runtime/apps/discovery/node_directory.hpp"
#include "runtime/apps/discovery/warming_status.hpp"

namespace troupe::detail {

class request_memo;

/// The operations on the whole cache of a node: invalidating, reading, saving and warming it.
/// Thread-safe.
class node_cache {
 public:
  /// `has_source`: the tree warms the cache when it starts.
  node_cache(const cache_section& settings, bool has_source, const running_actors& tree,
             std::shared_ptr<node_directory> directory, logger log);

  /// Removes the answers of this model version from memory and from the shared store. `nullopt`
  /// means all versions.
  void invalidate(std::optional<std::uint64_t> model_version);
  /// The same, but it waits for the shared store, and returns an error unless that has confirmed it.
  [[nodiscard]] error invalidate_and_wait(std::optional<std::uint64_t> model_version);

  /// What the HTTP route remembers of repeated requests. Null without a process cache.
  [[nodiscard]] const std::shared_ptr<request_memo>& memo() const noexcept { return memo_; }

  /// One page of cache entries, beginning with entry number `from`, in the format of
  /// `saved_page.hpp`. Entries that were used most recently come first.
  [[nodiscard]] result<std::string> page(std::uint64_t from) const;

  /// Writes all entries to the configured file, if there is one. Only for the thread that stops the
  /// node. `was_ready`: the node was ready until then.
  void save(bool was_ready) const;

  /// The tree starts and warms the cache, if a source is configured.
  void begin_warming(time_point now);
  /// Returns the function that the tree calls when the warming has ended. It stays valid after this
  /// object is destroyed, because an actor that a stop left behind may call it then.
  [[nodiscard]] std::function<void(const warm_counts&, const error&)> warming_reporter() const;
  /// Whether clients should wait with their requests until the cache is warm.
  [[nodiscard]] bool delays_readiness(time_point now) const;
  /// See `warming_status::problem`. `nullopt` if nothing warms the cache.
  [[nodiscard]] std::optional<error> warming_problem(time_point now) const;

 private:
  [[nodiscard]] result<std::string> read(std::uint64_t from) const;

  cache_section settings_;
  bool is_warmed_;
  const running_actors& tree_;
  std::shared_ptr<node_directory> directory_;
  logger log_;
  std::shared_ptr<request_memo> memo_;
  std::shared_ptr<warming_status> warming_ = std::make_shared<warming_status>();
};

}  // namespace troupe::detail
