#include "actors/modules/tracing/trace_store.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::tracing {
namespace {

constexpr std::size_t bytes_of_entry = 256;

// Five minutes of age lower the probability by the factor e.
double recency_of(duration time) { return std::chrono::duration<double>(time).count() / 300; }

}  // namespace

void shared_trace::append_to(std::vector<span>& out) const {
  for (const span& each : *spans) {
    float& probability = out.emplace_back(each).trace.position.probability;
    probability = std::min(probability, survival);
  }
}

std::vector<span> spans_in(const std::vector<shared_trace>& traces) {
  std::vector<span> out;
  for (const shared_trace& trace : traces) trace.append_to(out);
  return out;
}

std::vector<span>& trace_store::entry::own_spans() {
  if (is_shared) {
    auto copy = std::make_shared<std::vector<span>>();
    copy->reserve(spans->capacity());  // with which it was counted
    copy->assign(spans->begin(), spans->end());
    spans = std::move(copy);
    is_shared = false;
  }
  return *spans;
}

bool trace_store::add(span kept) {
  const auto [found, is_new] = traces_.try_emplace(kept.trace);
  entry& trace = found->second;
  const bool is_important = kept.has_failed() || kept.parent_at != parent_place::node;
  if (trace.spans->size() >= max_spans_of_trace * (is_important ? 2 : 1)) return false;
  if (is_new) {
    trace.time = kept.end;
    latest_.push_back(kept.trace);
  }
  std::vector<span>& spans = trace.own_spans();
  const std::size_t capacity = spans.capacity();
  if (spans.size() == capacity) spans.reserve(capacity + capacity / 4 + 2);
  const std::size_t added = (is_new ? bytes_of_entry : 0) + kept.bytes() - sizeof(span) +
                            (spans.capacity() - capacity) * sizeof(span);
  spans.push_back(std::move(kept));
  trace.bytes += added;
  (trace.is_older ? older_bytes_ : latest_bytes_) += added;
  make_room();
  return true;
}

void trace_store::make_room() {
  for (; latest_bytes_ > max_bytes_ / 2; latest_.pop_front()) {
    entry& trace = traces_.at(latest_.front());
    trace.is_older = true;
    latest_bytes_ -= trace.bytes;
    older_bytes_ += trace.bytes;
    older_.emplace(recency_of(trace.time) - std::log(randomness_of(latest_.front())),
                   latest_.front());
  }
  while (!older_.empty() && (older_bytes_ > max_bytes_ / 2 || older_.begin()->first <= cutoff_)) {
    const auto [priority, id] = older_.extract(older_.begin()).value();
    cutoff_ = std::max(cutoff_, priority);
    older_bytes_ -= traces_.extract(id).mapped().bytes;
  }
}

shared_trace trace_store::lend(entry& trace) const {
  trace.is_shared = true;
  const double survival =
      trace.is_older ? std::exp(std::min(0.0, recency_of(trace.time) - cutoff_)) : 1;
  return {trace.spans, static_cast<float>(survival)};
}

std::vector<shared_trace> trace_store::share_since(duration since) {
  std::vector<entry*> chosen;
  chosen.reserve(traces_.size());
  for (auto& [id, trace] : traces_) {
    if (trace.time >= since) chosen.push_back(&trace);
  }
  std::ranges::stable_sort(chosen, std::greater{}, &entry::time);
  std::vector<shared_trace> out;
  out.reserve(chosen.size());
  for (entry* trace : chosen) out.push_back(lend(*trace));
  return out;
}

std::vector<shared_trace> trace_store::share(const trace_id& id) {
  const auto found = traces_.find(id);
  if (found == traces_.end()) return {};
  return {lend(found->second)};
}

}  // namespace troupe::tracing
