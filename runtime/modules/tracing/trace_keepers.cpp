#include "runtime/modules/tracing/trace_keepers.hpp"

#include <malloc.h>

// NOLINTNEXTLINE(readability-identifier-naming): of tcmalloc; null in a program without it
extern "C" [[gnu::weak]] void MallocExtension_ReleaseFreeMemory();

namespace troupe::tracing {

void collection_keeper::tick() {
  collector_.collect();
  if (ticks_left_ == 0 || --ticks_left_ % ticks_in_second != ticks_in_second - 1) return;
  if (MallocExtension_ReleaseFreeMemory != nullptr) return MallocExtension_ReleaseFreeMemory();
  ::malloc_trim(0);
}

void export_keeper::send_batches(bool is_last) {
  while (!stop_.stop_requested() && !exporter_.has_given_up()) {
    const std::vector<span> batch = collector_.next_batch(is_last);
    if (batch.empty()) return;
    const otlp_exporter::outcome outcome = exporter_.send(batch);
    collector_.end_batch(outcome);
    if (outcome.response.status / 100 != 2) return;
  }
}

}  // namespace troupe::tracing
