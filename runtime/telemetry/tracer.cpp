#include "runtime/telemetry/tracer.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>

namespace troupe::detail {

using tracing::parent_place;

tracer::tracer(std::shared_ptr<const thread_clock> clock, std::uint64_t seed,
               tracing::resource process)
    : clock_(std::move(clock)),
      seed_(mix_bits(seed)),
      process_(std::make_shared<tracing::resource>(std::move(process))) {}

void tracer::configure(const tracing::sampling_rules& rules, std::size_t max_bytes) {
  set_sampling(rules);
  const std::lock_guard hold(lock_);
  max_bytes_ = max_bytes;
}

void tracer::set_sampling(const tracing::sampling_rules& rules) {
  const std::lock_guard hold(lock_);
  sampler_.configure(rules);
  is_on_ = rules.kind != tracing::sampler_kind::none;
}

std::shared_ptr<tracer::backlog> tracer::add_reader(std::size_t max_bytes) {
  auto added = std::make_shared<backlog>();
  added->max_bytes = max_bytes;
  const std::lock_guard hold_readers(readers_lock_);
  std::erase_if(readers_, [](const auto& reader) { return reader.expired(); });
  readers_.push_back(added);
  const std::lock_guard hold(lock_);
  max_bytes_ = std::max(max_bytes_, max_bytes);
  return added;
}

const tracing::operation& tracer::operation_of(std::string_view key,
                                               const std::function<tracing::operation()>& make) {
  const std::lock_guard hold(lock_);
  if (const auto known = operations_.find(key); known != operations_.end()) return known->second;
  const bool has_room = operations_.size() < max_operations;
  tracing::operation added = has_room ? make() : tracing::operation{.name = "other"};
  added.process = process_;
  return operations_.try_emplace(std::string(has_room ? key : ""), std::move(added)).first->second;
}

std::uint64_t tracer::new_span_id() noexcept {
  return std::max<std::uint64_t>(
      1, mix(seed_, span_count_.fetch_add(1, std::memory_order_relaxed) + 1));
}

std::optional<tracing::span> tracer::begin(const tracing::operation& source, trace_id& trace,
                                           time_point start) {
  if (!wants(trace)) return std::nullopt;
  const trace_position parent = trace.position;
  auto place =
      parent.origin == trace_position::source::member ? parent_place::member : parent_place::node;
  if (!parent.is_decided || parent.origin == trace_position::source::foreign) {
    place = parent.span == 0 ? parent_place::none : parent_place::foreign;
    const std::lock_guard hold(lock_);
    trace.position = sampler_.decide(trace, source, start);
  }
  trace.position.origin = trace_position::source::node;
  trace.position.span = new_span_id();
  if (!trace.position.is_recorded()) return std::nullopt;
  return tracing::span{.trace = trace,
                       .parent = parent.span,
                       .start = start.time_since_epoch(),
                       .source = &source,
                       .parent_at = place};
}

tracing::span tracer::child_of(const tracing::span& parent, const tracing::operation& source,
                               duration start) {
  tracing::span out{
      .trace = parent.trace, .parent = parent.id(), .start = start, .source = &source};
  out.trace.position.span = new_span_id();
  return out;
}

void tracer::record(std::span<tracing::span> ended) {
  collect();
  std::size_t bytes = 0;
  for (tracing::span& each : ended) {
    each.end = std::max(each.end, each.start);
    bytes += each.bytes();
    if (observer_) observer_(each);
  }
  const bool has_failed = std::ranges::any_of(ended, &tracing::span::has_failed);
  const std::lock_guard hold(lock_);
  // A flood of good requests leaves room for those that fail.
  if (bytes_ + bytes > (has_failed ? max_bytes_ : max_bytes_ / 16 * 15)) {
    dropped_ += ended.size();
    return;
  }
  bytes_ += bytes;
  const std::size_t needed = ended_.size() + ended.size();
  if (needed > ended_.capacity())
    ended_.reserve(std::min(2 * needed, max_bytes_ / sizeof(tracing::span)));
  std::ranges::move(ended, std::back_inserter(ended_));
}

void tracer::take(std::vector<tracing::span>& spans) {
  const std::lock_guard hold(lock_);
  spans.swap(ended_);
  bytes_ = 0;
}

void tracer::take(backlog& reader, std::vector<tracing::span>& spans) {
  const std::lock_guard hold(readers_lock_);
  take(spans);
  for (const std::weak_ptr<backlog>& listed : readers_) {
    const std::shared_ptr<backlog> other = listed.lock();
    if (!other || other.get() == &reader) continue;
    for (const tracing::span& each : spans) {
      if (other->bytes + each.bytes() > other->max_bytes) {
        ++other->dropped;
        continue;
      }
      other->bytes += each.bytes();
      other->spans.push_back(each);
    }
  }
  spans.insert(spans.begin(), reader.spans.begin(), reader.spans.end());
  reader.spans.clear();
  reader.bytes = 0;
}

void tracer::pass_kept(direction way, const std::vector<tracing::kept_trace>& traces) {
  if (traces.empty() || !is_on()) return;
  const std::lock_guard hold(lock_);
  std::vector<tracing::kept_trace>& waiting = kept_[way];
  if (waiting.size() + traces.size() <= max_kept_traces)
    waiting.insert(waiting.end(), traces.begin(), traces.end());
}

std::vector<tracing::kept_trace> tracer::take_kept(direction way, std::size_t max_count) {
  if (way == direction::to_members) collect();
  const std::lock_guard hold(lock_);
  std::vector<tracing::kept_trace>& waiting = kept_[way];
  const auto end =
      waiting.begin() + static_cast<std::ptrdiff_t>(std::min(max_count, waiting.size()));
  std::vector<tracing::kept_trace> out(waiting.begin(), end);
  waiting.erase(waiting.begin(), end);
  return out;
}

}  // namespace troupe::detail
