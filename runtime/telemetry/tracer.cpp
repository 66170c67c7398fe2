#include "runtime/telemetry/tracer.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <array>
#include <bit>

namespace troupe::detail {

using tracing::parent_place;

tracer::tracer(std::shared_ptr<const thread_clock> clock, std::uint64_t seed,
               tracing::resource process, bool is_simulated)
    : clock_(std::move(clock)),
      seed_(mix_bits(seed)),
      is_simulated_(is_simulated),
      stripes_(is_simulated ? 1 : thread_stripes),
      process_(std::make_shared<tracing::resource>(std::move(process))) {
  for (std::uint64_t index = 0; index < stripes_.size(); ++index)
    stripes_[index].span_count = index << 56U;
}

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

std::shared_ptr<tracer::backlog> tracer::add_reader(std::size_t max_bytes, bool takes_brief_calls) {
  auto added = std::make_shared<backlog>();
  added->max_bytes = max_bytes;
  const std::lock_guard hold_readers(readers_lock_);
  std::erase_if(readers_, [](const auto& reader) { return reader.expired(); });
  takes_brief_calls_ = takes_brief_calls && readers_.empty();
  readers_.push_back(added);
  const std::lock_guard hold(lock_);
  max_bytes_ = std::max(max_bytes_.load(), max_bytes);
  return added;
}

const tracing::operation& tracer::operation_of(std::string_view key,
                                               const std::function<tracing::operation()>& make) {
  stripe& own = own_stripe();
  const std::lock_guard hold_stripe(own.lock);
  if (const auto cached = own.operations.find(key); cached != own.operations.end())
    return *cached->second;
  const std::lock_guard hold(lock_);
  if (const auto known = operations_.find(key); known != operations_.end()) {
    own.operations.emplace(known->first, &known->second);
    return known->second;
  }
  const bool has_room = operations_.size() < max_operations;
  tracing::operation added = has_room ? make() : tracing::operation{.name = "other"};
  added.process = process_;
  return operations_.try_emplace(std::string(has_room ? key : ""), std::move(added)).first->second;
}

std::uint64_t tracer::new_span_id() noexcept {
  return std::max<std::uint64_t>(
      1, mix(seed_, own_stripe().span_count.fetch_add(1, std::memory_order_relaxed) + 1));
}

std::optional<tracing::span> tracer::begin(const tracing::operation& source, trace_id& trace,
                                           time_point start) {
  if (!wants(trace)) return std::nullopt;
  const trace_position parent = trace.position;
  auto place =
      parent.origin == trace_position::source::member ? parent_place::member : parent_place::node;
  if (!parent.is_decided || parent.origin == trace_position::source::foreign) {
    place = parent.span == 0 ? parent_place::none : parent_place::foreign;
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
  stripe& own = own_stripe();
  const std::lock_guard hold(own.lock);
  if (bytes > own.free_bytes &&
      !reserve(own, bytes, std::ranges::any_of(ended, &tracing::span::has_failed))) {
    dropped_ += ended.size();
    return;
  }
  own.free_bytes -= bytes;
  const std::size_t needed = own.ended.size() + ended.size();
  if (needed > own.ended.capacity())
    own.ended.reserve(std::min(2 * needed, max_bytes_ / sizeof(tracing::span)));
  std::ranges::move(ended, std::back_inserter(own.ended));
}

// A flood of good requests leaves room for those that fail. All stripes together reserve at most 1/16 in advance.
bool tracer::reserve(stripe& own, std::size_t bytes, bool has_failed) {
  const std::size_t limit = has_failed ? max_bytes_.load() : max_bytes_ / 16 * 15;
  const std::size_t missing = bytes - own.free_bytes;
  const std::size_t wanted = missing + (has_failed ? 0 : limit / 16 / thread_stripes);
  for (std::size_t reserved = reserved_bytes_; reserved + missing <= limit;) {
    const std::size_t granted = std::min(wanted, limit - reserved);
    if (!reserved_bytes_.compare_exchange_weak(reserved, reserved + granted)) continue;
    own.free_bytes += granted;
    return true;
  }
  return false;
}

// It holds all locks at once, since a tail sampler must not see a root before the children from other threads.
// Only the fullest stripe gets memory back, so that idle threads keep none.
void tracer::take(std::vector<tracing::span>& spans) {
  std::array<std::vector<tracing::span>, thread_stripes> others;
  {
    std::array<std::unique_lock<std::mutex>, thread_stripes> holds;
    for (std::size_t index = 0; index < stripes_.size(); ++index)
      holds.at(index) = std::unique_lock(stripes_[index].lock);
    stripe& fullest = *std::ranges::max_element(
        stripes_, {}, [](const stripe& each) { return each.ended.size(); });
    for (std::size_t index = 0; index < stripes_.size(); ++index) {
      stripe& each = stripes_[index];
      each.ended.swap(&each == &fullest ? spans : others.at(index));
      each.free_bytes = 0;
    }
    reserved_bytes_ = 0;
  }
  for (std::vector<tracing::span>& ended : std::span(others).first(stripes_.size()))
    std::ranges::move(ended, std::back_inserter(spans));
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

std::uint64_t tracer::dropped() const {
  std::uint64_t spans = dropped_;
  const std::lock_guard hold(rings_lock_);
  for (const auto& [thread, ring] : rings_) spans += 2 * ring.dropped();
  return spans;
}

// The rings together have as much room as the spans.
tracing::brief_ring& tracer::ring_of(std::size_t thread, std::size_t threads) {
  const std::size_t calls = max_bytes_ / threads / sizeof(tracing::brief_call);
  const std::size_t capacity = std::bit_floor(std::clamp<std::size_t>(calls, 64, 32'768));
  const std::lock_guard hold(rings_lock_);
  return rings_.try_emplace(thread, capacity, new_span_id()).first->second;
}

void tracer::take(std::vector<tracing::brief_call>& calls) {
  const std::lock_guard hold(rings_lock_);
  for (auto& [thread, ring] : rings_) ring.take(calls);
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
