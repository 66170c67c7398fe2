#pragma once

#include <troupe/options.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// The keys or options of one service that say how many workers it has. 0 means that one is not set.
struct worker_counts {
  std::uint32_t workers = 0;
  std::uint32_t min_workers = 0;
  std::uint32_t max_workers = 0;  // With it, the number follows the load.

  friend bool operator==(const worker_counts&, const worker_counts&) = default;
};

[[nodiscard]] bool is_worker_count(const service_setting& setting);

/// The last setting of each key counts. Returns `bad_config` with the origin of a value that is not allowed.
[[nodiscard]] result<worker_counts> worker_counts_of(const std::vector<service_setting>& settings,
                                                     const std::string& service);

/// The program's `own` numbers with the keys that are set. Returns `bad_config` if the bounds cannot hold.
[[nodiscard]] result<worker_counts> override_counts(worker_counts own, const worker_counts& keys);

/// One line for each key that differs: "services.pricing.workers: 2 -> 4".
[[nodiscard]] std::vector<std::string> describe_changes(const std::string& service,
                                                        const worker_counts& before,
                                                        const worker_counts& after);

}  // namespace troupe
