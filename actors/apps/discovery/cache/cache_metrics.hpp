#pragma once

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/registry.h>

#include <array>

#include "actors/apps/discovery/cache/result_cache.hpp"
#include "actors/apps/discovery/cache/result_codec.hpp"

namespace troupe::cache {

/// Metrics of the result cache. Each shard has its own instance, which outlives the shard's
/// incarnations; all instances add to the same counters and gauges of the node.
class cache_metrics {
 public:
  explicit cache_metrics(prometheus::Registry& registry)
      : lookups_(
            counters(registry, "troupe_cache_lookups_total", "Result cache look-ups by outcome")),
        removals_(counters(registry, "troupe_cache_removals_total",
                           "Entries that left the result cache, by reason")),
        decode_errors_(counters(registry, "troupe_cache_misread_total",
                                "Invalid entries that were read from the shared store")),
        flights_(counters(registry, "troupe_cache_flights_total",
                          "Coalesced cache lookups")),
        hits_(lookups_.Add({{"outcome", "hit"}})),
        stale_hits_(lookups_.Add({{"outcome", "stale"}})),
        negative_hits_(lookups_.Add({{"outcome", "negative"}})),
        misses_(lookups_.Add({{"outcome", "miss"}})),
        evictions_(removals_.Add({{"reason", "space"}})),
        expirations_(removals_.Add({{"reason", "age"}})),
        invalidations_(removals_.Add({{"reason", "invalidated"}})),
        rejected_(removals_.Add({{"reason", "refused"}})),
        followed_(flights_.Add({{"event", "followed"}})),
        took_over_(flights_.Add({{"event", "took_over"}})),
        revalidated_(flights_.Add({{"event", "revalidated"}})),
        decode_errors_by_reason_{&decode_errors_.Add({{"reason", "foreign_format"}}),
                                 &decode_errors_.Add({{"reason", "damaged"}}),
                                 &decode_errors_.Add({{"reason", "another_key"}}),
                                 &decode_errors_.Add({{"reason", "another_model"}})},
        bytes_(gauge(registry, "troupe_cache_bytes", "Estimated bytes held by the result cache")),
        entries_(gauge(registry, "troupe_cache_entries", "Entries held by the result cache")),
        waiting_(
            gauge(registry, "troupe_cache_waiting", "Requests that wait for another's answer")) {}

  void followed() { ++pending_followed_; }
  void took_over() { ++pending_took_over_; }
  void revalidated() { ++pending_revalidated_; }
  void decode_failed(cache::decode_error reason) {
    decode_errors_by_reason_.at(static_cast<std::size_t>(reason))->Increment();
  }

  /// Publishes what has changed since the previous call. `totals` are the running totals of the
  /// shard, `waiting` is the number of followers in it.
  void update(const result_cache::totals& totals, std::uint32_t waiting) {
    add(hits_, totals.hits, last_totals_.hits);
    add(stale_hits_, totals.stale_hits, last_totals_.stale_hits);
    add(negative_hits_, totals.negative_hits, last_totals_.negative_hits);
    add(misses_, totals.misses, last_totals_.misses);
    add(evictions_, totals.evictions, last_totals_.evictions);
    add(expirations_, totals.expirations, last_totals_.expirations);
    add(invalidations_, totals.invalidations, last_totals_.invalidations);
    add(rejected_, totals.rejected, last_totals_.rejected);
    flush(followed_, pending_followed_);
    flush(took_over_, pending_took_over_);
    flush(revalidated_, pending_revalidated_);
    bytes_.Increment(static_cast<double>(totals.bytes) - static_cast<double>(last_totals_.bytes));
    entries_.Increment(static_cast<double>(totals.entries) -
                       static_cast<double>(last_totals_.entries));
    waiting_.Increment(static_cast<double>(waiting) - static_cast<double>(last_waiting_));
    last_totals_ = totals;
    last_waiting_ = waiting;
  }

 private:
  using counter = prometheus::Counter;
  using counter_family = prometheus::Family<counter>;

  static counter_family& counters(prometheus::Registry& registry, const char* name,
                                  const char* help) {
    return prometheus::BuildCounter().Name(name).Help(help).Register(registry);
  }
  static prometheus::Gauge& gauge(prometheus::Registry& registry, const char* name,
                                  const char* help) {
    return prometheus::BuildGauge().Name(name).Help(help).Register(registry).Add({});
  }
  static void add(counter& to, std::uint64_t now, std::uint64_t last) {
    to.Increment(static_cast<double>(now - last));
  }
  static void flush(counter& to, std::uint64_t& count) {
    to.Increment(static_cast<double>(count));
    count = 0;
  }

  counter_family& lookups_;
  counter_family& removals_;
  counter_family& decode_errors_;
  counter_family& flights_;
  counter& hits_;
  counter& stale_hits_;
  counter& negative_hits_;
  counter& misses_;
  counter& evictions_;
  counter& expirations_;
  counter& invalidations_;
  counter& rejected_;
  counter& followed_;
  counter& took_over_;
  counter& revalidated_;
  std::array<counter*, 4> decode_errors_by_reason_;
  prometheus::Gauge& bytes_;
  prometheus::Gauge& entries_;
  prometheus::Gauge& waiting_;
  std::uint64_t pending_followed_ = 0;
  std::uint64_t pending_took_over_ = 0;
  std::uint64_t pending_revalidated_ = 0;
  result_cache::totals last_totals_;
  std::uint32_t last_waiting_ = 0;
};

}  // namespace troupe::cache
