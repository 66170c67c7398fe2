#include "runtime/modules/tracing/trace_collector.hpp"

#include "runtime/node/simulated_process.hpp"
#include "runtime/telemetry/open_metrics.hpp"

namespace troupe::tracing {
namespace {

using direction = detail::tracer::direction;

export_queue::rules queue_rules(const trace_collector::dependencies& deps) {
  export_queue::rules out = deps.exporter.batches;
  out.max_bytes = deps.memory_bytes / 8;
  return out;
}

}  // namespace

trace_collector::trace_collector(dependencies deps)
    : deps_(std::move(deps)), queue_(queue_rules(deps_)) {
  if (!deps_.exporter.url.empty()) exporter_.emplace(deps_.exporter);
  if (deps_.is_simulated) wall_clock_offset_ = detail::simulated_store::epoch;
  store_.configure(deps_.memory_bytes / 8 * 3);
  define_metrics();
}

void trace_collector::define_metrics() {
  telemetry::metrics& metrics = *deps_.metrics;
  const auto locked = [this](auto read) {
    return [this, read] {
      const std::lock_guard hold(lock_);
      return static_cast<double>(read());
    };
  };
  const auto spans = [&](const char* outcome, auto read) {
    metrics.observable_counter("troupe_tracing_spans_total", "Spans by what has become of them",
                               locked(read), {{"outcome", outcome}});
  };
  spans("kept", [this] { return kept_spans_; });
  spans("not_collected", [this] { return deps_.traces->dropped(); });
  spans("not_decided", [this] { return tail_.dropped().spans_without_room; });
  spans("trace_full", [this] { return spans_of_full_traces_; });
  metrics.observable_counter(
      "troupe_tracing_traces_over_rate_total",
      "Failed or slow traces that were not kept because of tracing.error_rate",
      locked([this] { return tail_.dropped().traces_over_rate; }));
  metrics.observable_gauge(
      "troupe_tracing_memory_bytes", "Memory of the spans that wait or are kept",
      locked([this] { return tail_.bytes() + store_.bytes() + queue_.bytes(); }));
  if (!exporter_) return;
  spans("exported", [this] { return queue_.totals().sent; });
  spans("export_queue_full", [this] { return queue_.totals().without_room; });
  spans("export_rejected", [this] { return queue_.totals().rejected; });
  spans("export_given_up", [this] { return queue_.totals().given_up; });
  metrics.observable_counter("troupe_tracing_export_retries_total",
                             "Batches of spans that had to be sent again",
                             locked([this] { return queue_.totals().retries; }));
}

void trace_collector::configure(const tracing_settings& settings, const sampling_rules& sampling) {
  const std::lock_guard hold(lock_);
  tail_.configure({settings.slow, settings.error_rate, settings.wait, deps_.memory_bytes / 4});
  deps_.traces->configure(sampling, deps_.memory_bytes / 8);
}

void trace_collector::collect() {
  const std::lock_guard hold(lock_);
  const time_point now = last_collection_ = deps_.traces->now();
  if (!deps_.is_simulated) {
    // Only a real change counts, or children would seem to begin before their parents.
    const duration offset =
        std::chrono::system_clock::now().time_since_epoch() - now.time_since_epoch();
    if (std::chrono::abs(offset - wall_clock_offset_) > period) wall_clock_offset_ = offset;
  }
  deps_.traces->take(batch_);
  for (span& each : batch_) {
    each.start += wall_clock_offset_;
    each.end += wall_clock_offset_;
  }
  auto [kept, for_members] =
      tail_.add(batch_, deps_.traces->take_kept(direction::from_members, SIZE_MAX),
                now.time_since_epoch() + wall_clock_offset_);
  deps_.traces->pass_kept(direction::to_members, for_members);
  for (const span& each : kept) {
    const bool has_room = store_.add(each);
    ++(has_room ? kept_spans_ : spans_of_full_traces_);
    if (has_room) deps_.metrics->exemplars().add(each);
    if (has_room && exporter_) queue_.add(each, now);
  }
}

void trace_collector::collect_if_due() {
  std::unique_lock hold(lock_);
  const bool is_due = std::chrono::abs(deps_.traces->now() - last_collection_) >= period;
  hold.unlock();
  if (is_due) collect();
}

std::vector<span> trace_collector::find(const trace_id& trace, duration last,
                                        std::size_t max_spans) {
  collect();
  const std::lock_guard hold(lock_);
  const duration now = last_collection_.time_since_epoch() + wall_clock_offset_;
  std::vector<span> out =
      trace == trace_id{} ? store_.spans_since(now - last, max_spans) : store_.spans_of(trace);
  out.resize(std::min(out.size(), max_spans));
  return out;
}

void trace_collector::rewrite(const std::function<void(span&)>& change) {
  collect();
  const std::lock_guard hold(lock_);
  tail_.rewrite(change);
  store_.rewrite(change);
  queue_.rewrite(change);
}

bool trace_collector::export_batch(bool is_last) {
  std::unique_lock hold(lock_);
  std::vector<span> batch = queue_.next_batch(deps_.traces->now(), is_last);
  for (span& each : batch) tail_.update_probability(each);
  hold.unlock();
  if (batch.empty() || exporter_.value().has_given_up()) return false;
  auto [response, problem] = exporter_->send(batch);
  hold.lock();
  queue_.handle(response, deps_.traces->now(), randomness_of(deps_.traces->new_trace_id()));
  if (problem != export_problem_ && !problem.empty())
    deps_.log.warn("trace_export_failed", {{"reason", problem}});
  if (problem != export_problem_ && problem.empty()) deps_.log.info("trace_export_back");
  export_problem_ = std::move(problem);
  return response.status / 100 == 2;
}

void trace_collector::export_due() {
  const std::lock_guard hold(export_lock_);
  while (export_batch(false)) {
  }
}

void trace_collector::export_rest() {
  if (!exporter_) return;
  exporter_->give_up_at(deps_.traces->now() + std::chrono::seconds(2));
  collect();
  const std::lock_guard hold_export(export_lock_);
  while (export_batch(true)) {
  }
  const std::lock_guard hold(lock_);
  const std::uint64_t before = queue_.totals().given_up;
  queue_.abandon();
  if (const std::uint64_t lost = queue_.totals().given_up - before; lost > 0)
    deps_.log.warn("spans_not_exported", {{"count", std::to_string(lost)}});
}

std::string trace_collector::export_problem() const {
  const std::lock_guard hold(lock_);
  return export_problem_;
}

}  // namespace troupe::tracing
