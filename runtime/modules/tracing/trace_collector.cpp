#include "runtime/modules/tracing/trace_collector.hpp"

#include "runtime/shared/failure_spans.hpp"

namespace troupe::tracing {
namespace {

export_queue::rules queue_rules(export_queue::rules batches, std::uint64_t memory_bytes) {
  batches.max_bytes = memory_bytes / 8;
  return batches;
}

}  // namespace

trace_collector::trace_collector(const module_context& node, const exporter_setup& exporter,
                                 std::uint64_t memory_bytes,
                                 std::function<void()> on_simulated_step)
    : node_(node),
      feed_(detail::open_collector_feed(node.parts,
                                        {memory_bytes / 8, std::move(on_simulated_step)})),
      process_(std::make_shared<resource>(
          resource{.program = node.parts.is_simulated ? "simulation" : "troupe",
                   .node = feed_->node_name()})),
      memory_bytes_(memory_bytes),
      exports_(!exporter.url.empty()),
      wall_clock_offset_(current_offset()),
      jitter_(node.seed()),
      queue_(queue_rules(exporter.batches, memory_bytes)) {
  renew();
  define_metrics();
}

void trace_collector::renew() {
  batch_.clear();
  tail_ = {};
  brief_calls_ = {};
  tail_.configure(tail_rules_);
  store_ = {};
  store_.configure(memory_bytes_ / 8 * 3);
}

duration trace_collector::current_offset() const {
  return node_.wall_time().time_since_epoch() - node_.now().time_since_epoch();
}

void trace_collector::define_metrics() {
  metric_registry& metrics = *node_.parts.node_metrics;
  const auto locked = [this](auto read) {
    return [this, read] {
      const std::lock_guard hold(lock_);
      return static_cast<double>(read());
    };
  };
  const auto spans = [&](const char* outcome, auto read) {
    metrics.observable_counter("troupe_tracing_spans_total", "Trace spans by their outcome",
                               locked(read), {{"outcome", outcome}});
  };
  spans("kept", [this] { return kept_spans_; });
  spans("not_collected", [this] { return feed_->dropped(); });
  spans("not_decided",
        [this] { return tail_.dropped().spans_without_room + brief_calls_.spans_without_room(); });
  spans("trace_full", [this] { return spans_of_full_traces_; });
  metrics.observable_counter(
      "troupe_tracing_traces_over_rate_total",
      "Failed or slow traces that were not kept because of tracing.error_rate",
      locked([this] { return tail_.dropped().traces_over_rate; }));
  metrics.observable_gauge(
      "troupe_tracing_memory_bytes", "Memory of the spans that wait or are kept", locked([this] {
        return tail_.bytes() + brief_calls_.bytes() + store_.bytes() + queue_.bytes();
      }));
  if (!exports_) return;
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
  tail_rules_ = {settings.slow, settings.error_rate, settings.wait, memory_bytes_ / 4};
  tail_.configure(tail_rules_);
  feed_->set_sampling(sampling);
}

void trace_collector::add_to_batch(const ended_span& ended) {
  const span_operation& shown = *ended.operation;
  if (operations_.size() <= shown.number) operations_.resize(shown.number + 1, {.name = {}});
  operation& source = operations_[shown.number];
  if (!source.process) {
    numbers_[&source] = shown.number;
    source = {.name = shown.name,
              .kind = shown.kind,
              .role = shown.role,
              .service = shown.service,
              .version = shown.version,
              .peer = shown.peer,
              .attributes = shown.attributes,
              .process = process_};
  }
  batch_.push_back({.trace = ended.trace,
                    .parent = ended.parent,
                    .start = ended.start.time_since_epoch() + wall_clock_offset_,
                    .end = ended.end.time_since_epoch() + wall_clock_offset_,
                    .queued = ended.queued,
                    .source = &source,
                    .code = ended.code,
                    .parent_at = ended.parent_at,
                    .attempt = ended.attempt,
                    .is_hedge = ended.is_hedge,
                    .has_reply = ended.has_reply,
                    .status = ended.status,
                    .details = ended.details});
}

void trace_collector::collect() {
  const std::lock_guard hold(lock_);
  if (std::exchange(is_half_written_, true)) renew();
  const time_point now = last_collection_ = node_.now();
  if (!node_.parts.is_simulated) {
    // Only a real change counts, or children would seem to begin before their parents.
    const duration offset = current_offset();
    if (std::chrono::abs(offset - wall_clock_offset_) > period) wall_clock_offset_ = offset;
  }
  const auto add = [this](const ended_span& ended) { add_to_batch(ended); };
  feed_->take(add);
  sample_batch(feed_->take_announced(), now);
  for (const brief_call& kept : brief_calls_.add(feed_->take_brief_calls(), tail_))
    feed_->expand(kept, add);
  if (!batch_.empty()) sample_batch({}, now);
  const std::size_t room = tail_rules_.max_bytes;
  brief_calls_.expire(now.time_since_epoch() - tail_rules_.wait,
                      room - std::min(tail_.bytes(), room / 2));
  is_half_written_ = false;
}

void trace_collector::sample_batch(const std::vector<kept_trace>& from_members, time_point now) {
  auto [kept, for_members] =
      tail_.add(batch_, from_members, now.time_since_epoch() + wall_clock_offset_);
  feed_->announce_kept(for_members);
  for (const span& each : kept) {
    const bool has_room = store_.add(each);
    ++(has_room ? kept_spans_ : spans_of_full_traces_);
    if (!has_room) continue;
    feed_->offer_exemplar(numbers_.at(each.source), each.trace, each.elapsed(), each.end);
    if (exports_) queue_.add(each, now);
  }
}

void trace_collector::collect_if_due() {
  std::unique_lock hold(lock_);
  const bool is_due = std::chrono::abs(node_.now() - last_collection_) >= period;
  hold.unlock();
  if (is_due) collect();
}

std::vector<shared_trace> trace_collector::find(const trace_id& trace, duration last) {
  collect();
  const std::lock_guard hold(lock_);
  const duration now = last_collection_.time_since_epoch() + wall_clock_offset_;
  return trace == trace_id{} ? store_.share_since(now - last) : store_.share(trace);
}

void trace_collector::rewrite(const std::function<void(span&)>& change) {
  collect();
  const std::lock_guard hold(lock_);
  tail_.rewrite(change);
  store_.rewrite(change);
  queue_.rewrite(change);
}

std::vector<span> trace_collector::next_batch(bool is_last) {
  const std::lock_guard hold(lock_);
  std::vector<span> batch = queue_.next_batch(node_.now(), is_last);
  for (span& each : batch) tail_.update_probability(each);
  return batch;
}

void trace_collector::end_batch(const otlp_exporter::outcome& outcome) {
  const std::lock_guard hold(lock_);
  queue_.handle(outcome.response, node_.now(), 1 - jitter_.uniform());
  if (outcome.problem == std::exchange(export_problem_, outcome.problem)) return;
  if (outcome.problem.empty()) return node_.parts.log.info("trace_export_back");
  node_.parts.log.warn("trace_export_failed", {{"reason", outcome.problem}});
}

void trace_collector::abandon_export() {
  const std::lock_guard hold(lock_);
  const std::uint64_t before = queue_.totals().given_up;
  queue_.abandon();
  if (const std::uint64_t lost = queue_.totals().given_up - before; lost > 0)
    node_.parts.log.warn("spans_not_exported", {{"count", std::to_string(lost)}});
}

std::string trace_collector::export_problem() const {
  const std::lock_guard hold(lock_);
  return export_problem_;
}

std::shared_ptr<trace_collector> make_collector(
    const module_context& node, const exporter_setup& exporter, std::uint64_t memory_bytes,
    const std::function<void(trace_collector&)>& after_step) {
  const auto slot = std::make_shared<std::weak_ptr<trace_collector>>();
  auto collector =
      std::make_shared<trace_collector>(node, exporter, memory_bytes, [slot, after_step] {
        const auto alive = slot->lock();
        if (!alive) return;
        alive->collect_if_due();
        if (after_step) after_step(*alive);
      });
  *slot = collector;
  return collector;
}

}  // namespace troupe::tracing
