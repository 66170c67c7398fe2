#pragma once

#include <troupe/cluster_view.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/published.hpp>

#include <atomic>
#include <mutex>

#include "actors/modules/tracing/trace_baseline.hpp"
#include "runtime/modules/tracing/otlp.hpp"
#include "runtime/shared/optional_store.hpp"

namespace troupe::tracing {

/// Whether a member that should have traces is `missing`. One that is down or traces nothing may be so for ever.
[[nodiscard]] bool has_silent_member(const cluster_view& view,
                                     const std::vector<std::string>& missing);

/// The `trace_baseline` of a node: it feeds, encodes, saves and restores it. Thread-safe.
class node_baseline {
 public:
  /// Returns the spans of this last time.
  using span_source = std::function<span_set(duration last)>;

  explicit node_baseline(const module_context& node);

  void configure(const tracing_settings& settings) { accept_after_ = settings.accept_after; }

  /// One round, which blocks. Nothing is learned until the store has been read, since an incident may be open.
  void learn(const span_source& source);
  /// For a simulation, which has no worker for it and saves nothing.
  void learn_if_due(const span_source& source);
  /// Reads the store unless that is done. It blocks.
  void restore();
  [[nodiscard]] bool is_restored() const noexcept { return is_restored_; }

  /// Gives the spans what is older than they are.
  void attach_to(span_set& spans) const;

  [[nodiscard]] std::vector<personal_record> records_of(const data_subject& subject) const;
  void erase(const data_subject& subject);

 private:
  const module_context node_;
  const store::optional_store* const tables_;  // may be null
  const duration period_;
  std::atomic<duration> accept_after_;
  std::atomic<bool> is_restored_;
  time_point last_simulated_round_;
  // Of all changes, because an erasure must not return while a round still has older copies to write.
  std::mutex writer_lock_;
  published<trace_baseline> current_;
};

}  // namespace troupe::tracing
