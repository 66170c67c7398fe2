#pragma once

#include <troupe/pipeline.hpp>
#include <troupe/published.hpp>

#include <atomic>

namespace troupe::pipelines {

inline constexpr std::uint32_t max_pipeline_items = 1'000'000;

/// What the handles of a pipeline and the incarnations of its worker share. Thread-safe.
class pipeline_state final : public detail::running_pipeline {
 public:
  /// Throws std::invalid_argument if the definition is not allowed.
  explicit pipeline_state(detail::pipeline_definition checked);

  [[nodiscard]] pipeline_status status() const override { return *status_.get(); }
  void drain(std::move_only_function<void()> done) override;

  // The rest is for the worker.

  [[nodiscard]] const detail::pipeline_definition& definition() const noexcept {
    return definition_;
  }
  /// Returns the number of a new incarnation. One that was killed in a call that blocks may outlive that.
  std::uint64_t take_over() noexcept { return ++incarnation_; }
  [[nodiscard]] std::uint64_t incarnation() const noexcept { return incarnation_; }
  void publish(pipeline_status status) { status_.set(std::move(status)); }
  /// `wake` is called when a drain is ordered.
  void attach(std::function<void()> wake);
  [[nodiscard]] bool is_draining() const { return drain_.get()->is_ordered; }
  /// Calls those who wait for the drain.
  void finish_drain();

 private:
  struct drain_state {
    std::function<void()> wake = {};
    bool is_ordered = false;
    bool is_finished = false;
    std::vector<std::function<void()>> waiting = {};
  };

  const detail::pipeline_definition definition_;
  std::atomic<std::uint64_t> incarnation_ = 0;
  published<pipeline_status> status_;
  published<drain_state> drain_;
};

}  // namespace troupe::pipelines
