#pragma once

#include <troupe/cache/store_pipeline.hpp>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/registry.h>

namespace troupe::cache {

/// Metrics of the link to the shared store.
class store_metrics {
 public:
  explicit store_metrics(prometheus::Registry& registry)
      : calls_(prometheus::BuildCounter()
                   .Name("troupe_store_calls_total")
                   .Help("Calls to the shared store by outcome")
                   .Register(registry)),
        hits_(calls_.Add({{"outcome", "hit"}})),
        misses_(calls_.Add({{"outcome", "miss"}})),
        written_(calls_.Add({{"outcome", "written"}})),
        failed_(calls_.Add({{"outcome", "failed"}})),
        lost_(calls_.Add({{"outcome", "lost"}})),
        timeouts_(calls_.Add({{"outcome", "timeout"}})),
        rejected_(calls_.Add({{"outcome", "refused"}})),
        too_large_(calls_.Add({{"outcome", "too_large"}})),
        connected_(gauge(registry, "troupe_store_connected", "1 while the shared store answers")),
        open_(gauge(registry, "troupe_store_breaker_open",
                    "1 while the breaker keeps calls from the shared store")) {}

  void hit() { hits_.Increment(); }
  void miss() { misses_.Increment(); }
  void written() { written_.Increment(); }
  void failed() { failed_.Increment(); }
  void lost() { lost_.Increment(); }
  void timed_out() { timeouts_.Increment(); }
  void rejected() { rejected_.Increment(); }
  void too_large() { too_large_.Increment(); }
  void update(const store_pipeline& pipeline) {
    using state = resilience::circuit_breaker::state;
    connected_.Set(pipeline.is_connected() ? 1 : 0);
    const auto breaker = pipeline.breaker();
    open_.Set(breaker == state::open || breaker == state::forced_open ? 1 : 0);
  }

 private:
  static prometheus::Gauge& gauge(prometheus::Registry& registry, const char* name,
                                  const char* help) {
    return prometheus::BuildGauge().Name(name).Help(help).Register(registry).Add({});
  }

  prometheus::Family<prometheus::Counter>& calls_;
  prometheus::Counter& hits_;
  prometheus::Counter& misses_;
  prometheus::Counter& written_;
  prometheus::Counter& failed_;
  prometheus::Counter& lost_;
  prometheus::Counter& timeouts_;
  prometheus::Counter& rejected_;
  prometheus::Counter& too_large_;
  prometheus::Gauge& connected_;
  prometheus::Gauge& open_;
};

}  // namespace troupe::cache
