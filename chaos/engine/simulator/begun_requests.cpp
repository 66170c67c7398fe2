#include "chaos/engine/simulator/begun_requests.hpp"

#include <troupe/worker.hpp>

#include <map>
#include <string>

#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/calls/service_job.hpp"

namespace troupe::chaos {

void begun_requests::begin(const std::string& branch, const detail::service_job& job) {
  if (!job.is_batch) return begin_request(branch, job);
  for (const auto& member : static_cast<const detail::batch_job*>(job.request.get())->members)
    begin_request(branch, *member);
}

void begun_requests::forget(const std::string& branch, const detail::service_job& job) {
  service_record& service = services_[branch];
  service.calls.erase({job.id.value, job.trace.low});
  service.objects.erase(job.request);
}

// Items, timers and outboxes deliver at least once, and an entity may put a message aside to handle it later.
void begun_requests::begin_request(const std::string& branch, const detail::service_job& job) {
  using kind = detail::call_origin::kind;
  const bool is_background = job.origin.source != kind::caller && job.origin.source != kind::send;
  if (is_background || detail::envelope_of<detail::key_envelope>(job.request) != nullptr) return;
  service_record& service = services_[branch];
  const call_id call{job.id.value, job.trace.low};
  const auto sharing = new_calls_.find(call);
  const bool has_own_id = job.origin.source == kind::caller && !job.origin.is_nested &&
                          sharing != new_calls_.end() && sharing->second == 1;
  const bool is_repeated =
      has_own_id ? !service.calls.insert(call).second : has_begun_object(service, job);
  if (!is_repeated) return;
  repetition& found = repetitions_[branch];
  if (++found.count == 1) found.example = job.id;
}

bool begun_requests::has_begun_object(service_record& service, const detail::service_job& job) {
  if (job.request.use_count() == 0) return false;
  if (service.objects.size() > 2 * service.objects_after_pruning) {
    std::erase_if(service.objects, [](const auto& begun) { return begun.first.expired(); });
    service.objects_after_pruning = service.objects.size();
  }
  const auto [begun, is_new] = service.objects.emplace(job.request, job.id);
  return !is_new && begun->second == job.id;
}

}  // namespace troupe::chaos
