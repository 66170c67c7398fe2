#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/result.hpp>

#include <array>
#include <cstdint>
#include <functional>

namespace troupe {

struct stage_job;
struct stage_response;

/// The versions of models from the registry that answer one request. They stay loaded while it exists.
struct detail::chosen_models {
  /// The service of one version, which has workers and a breaker of its own.
  struct branch {
    // Calls the function exactly once, on any thread. It is empty for the configured model.
    std::function<void(stage_job, std::function<void(result<stage_response>)>)> send = {};
    bool is_active = false;  // Otherwise its times say nothing about later requests.
  };

  std::array<branch, all_stages.size()> stages = {};
  std::uint64_t fingerprint = 0;  // part of the key in caches

  [[nodiscard]] const branch& of(stage_id stage) const {
    return stages[static_cast<std::size_t>(stage)];
  }
};

}  // namespace troupe
