#pragma once

#include <atomic>
#include <span>
#include <string>

#include "runtime/http/transfer.hpp"
#include "runtime/modules/tracing/tracing_setup.hpp"

namespace troupe::tracing {

/// Posts batches to a collector, over one connection that it keeps. For one thread at a time, apart from
/// `give_up_at`.
class otlp_exporter {
 public:
  struct outcome {
    export_response response;
    std::string problem;  // for people, and without secrets; empty after a whole success
  };

  explicit otlp_exporter(exporter_setup setup) : setup_(std::move(setup)) {}

  /// Blocks for the timeout of the setup at most.
  [[nodiscard]] outcome send(std::span<const span> batch);
  /// Ends the request that is under way at this time, or up to a second later, and all later ones.
  void give_up_at(time_point time) noexcept { give_up_at_ = time; }
  [[nodiscard]] bool has_given_up() const noexcept {
    return std::chrono::steady_clock::now() >= give_up_at_.load();
  }

 private:
  const exporter_setup setup_;
  http::transfer connection_;
  std::atomic<time_point> give_up_at_ = time_point::max();
};

}  // namespace troupe::tracing
