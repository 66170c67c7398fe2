#pragma once

#include <troupe/service.hpp>

#include <mutex>
#include <vector>

#include "actors/cluster/calls/outgoing_calls.hpp"
#include "runtime/telemetry/tracer.hpp"

// How traces pass between the nodes of a cluster.

namespace troupe::cluster {

/// The span of a call that goes through the cluster, and those of its attempts. Thread-safe.
class hop_spans final : public attempt_observer {
 public:
  /// Writes the position of the trace into the call. Returns null if that is not recorded here.
  [[nodiscard]] static std::shared_ptr<hop_spans> start(
      const std::shared_ptr<detail::tracer>& traces, trace_id trace, wire::Call& call);
  [[nodiscard]] static std::shared_ptr<hop_spans> start(
      const std::shared_ptr<detail::tracer>& traces, trace_id trace, const std::string& service,
      queued_send& send);

  hop_spans(std::shared_ptr<detail::tracer> traces, tracing::span call)
      : traces_(std::move(traces)), spans_{std::move(call)} {}

  [[nodiscard]] std::uint64_t begin(const std::string& target, time_point now) override;
  void end(std::uint64_t span, errc code, bool has_reply, time_point now) override;
  /// Records all spans.
  void finish(errc code) override;

 private:
  const std::shared_ptr<detail::tracer> traces_;
  // No worker owns the spans, because the links note attempts and another thread ends the call.
  std::mutex lock_;
  std::vector<tracing::span> spans_;  // The first is that of the call.
};

[[nodiscard]] trace_id trace_in(const wire::Call& call);
[[nodiscard]] trace_id trace_in(const batched_send& send);

void write_kept_traces(detail::tracer& traces, wire::Heartbeat& sent);
void read_kept_traces(detail::tracer& traces, const wire::Heartbeat& received);

}  // namespace troupe::cluster
