// The functions of the public interface (runtime/include/troupe/span_feed.hpp), and those of failure_spans.hpp.

#include <troupe/module/module_parts.hpp>
#include <troupe/span_feed.hpp>

#include <stdexcept>
#include <unordered_map>

#include "messages/failure_text.hpp"
#include "runtime/shared/failure_spans.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe {
namespace {

/// It copies spans on the thread of its reader, so the tracer is free to record them in any form.
class tracer_feed final : public detail::collector_feed {
 public:
  tracer_feed(std::shared_ptr<detail::tracer> traces, std::size_t max_bytes, bool is_of_collector)
      : traces_(std::move(traces)),
        backlog_(traces_->add_reader(max_bytes, is_of_collector)),
        is_of_collector_(is_of_collector) {}

  [[nodiscard]] std::string node_name() const override { return traces_->process().node; }

  void set_sampling(const sampling_rules& rules) override { traces_->set_sampling(rules); }

  void take(const std::function<void(const ended_span&)>& visit) override {
    batch_.clear();  // `visit` may have thrown.
    traces_->take(*backlog_, batch_);
    for (tracing::span& each : batch_) show(each, visit);
  }

  [[nodiscard]] std::vector<tracing::brief_call> take_brief_calls() override {
    std::vector<tracing::brief_call> calls;
    traces_->take(calls);
    return calls;
  }
  void expand(const tracing::brief_call& call,
              const std::function<void(const ended_span&)>& visit) override {
    for (tracing::span& each : call.spans()) show(each, visit);
  }

  [[nodiscard]] std::uint64_t dropped() const noexcept override {
    return traces_->dropped() + backlog_->dropped;
  }

  void offer_exemplar(std::uint32_t operation, const trace_id& trace, duration elapsed,
                      duration end) override {
    traces_->note_kept(
        {.trace = trace, .start = end - elapsed, .end = end, .source = sources_.at(operation)});
  }

  void announce_kept(const std::vector<kept_trace>& traces) override {
    traces_->pass_kept(detail::tracer::direction::to_members, traces);
  }

  [[nodiscard]] std::vector<kept_trace> take_announced() override {
    return traces_->take_kept(detail::tracer::direction::from_members, SIZE_MAX);
  }

 private:
  void show(tracing::span& each, const std::function<void(const ended_span&)>& visit) {
    if (!is_of_collector_) tracing::remove_failure_text(each);
    visit({.trace = each.trace,
           .parent = each.parent,
           .parent_at = each.parent_at,
           .operation = &operation_of(*each.source),
           .details = std::move(each.details),
           .start = time_point(each.start),
           .end = time_point(each.end),
           .queued = each.queued,
           .code = each.code,
           .status = each.status,
           .attempt = each.attempt,
           .is_hedge = each.is_hedge,
           .has_reply = each.has_reply});
  }

  const span_operation& operation_of(const tracing::operation& source) {
    if (const auto known = operations_.find(&source); known != operations_.end())
      return known->second;
    span_operation added{.number = static_cast<std::uint32_t>(sources_.size()),
                         .name = source.name,
                         .kind = source.kind,
                         .role = source.role,
                         .service = source.service,
                         .version = source.version,
                         .peer = source.peer,
                         .attributes = source.attributes};
    sources_.push_back(&source);
    return operations_.emplace(&source, std::move(added)).first->second;
  }

  const std::shared_ptr<detail::tracer> traces_;
  const std::shared_ptr<detail::tracer::backlog> backlog_;
  const bool is_of_collector_;
  std::vector<tracing::span> batch_;
  std::unordered_map<const tracing::operation*, span_operation> operations_;
  std::vector<const tracing::operation*> sources_;  // by number
};

std::unique_ptr<tracer_feed> open_feed(const module_parts& parts, span_feed_options options,
                                       bool is_of_collector) {
  if (!parts.traces) throw std::invalid_argument("a feed of spans needs the parts of a node");
  if (parts.is_simulated && options.on_simulated_step)
    parts.traces->collect_by(std::move(options.on_simulated_step));
  return std::make_unique<tracer_feed>(parts.traces, options.max_bytes, is_of_collector);
}

}  // namespace

std::unique_ptr<span_feed> open_span_feed(const module_parts& parts, span_feed_options options) {
  return open_feed(parts, std::move(options), false);
}

std::unique_ptr<detail::collector_feed> detail::open_collector_feed(const module_parts& parts,
                                                                    span_feed_options options) {
  return open_feed(parts, std::move(options), true);
}

void detail::record_traceback(tracer& traces, trace_id trace, std::string_view text) {
  if (!traces.is_on() || !trace.position.is_recorded()) return;
  const auto describe = [] { return tracing::operation{.name = "traceback"}; };
  std::optional<tracing::span> added =
      traces.begin(traces.operation_of("traceback", describe), trace, traces.now());
  if (!added) return;
  added->end = added->start;
  tracing::add_event(*added, tracing::make_failure_event(text));
  traces.record(*std::move(added));
}

}  // namespace troupe
