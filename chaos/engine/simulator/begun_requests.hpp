#pragma once

#include <troupe/ids.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace troupe::detail {
struct service_job;
}  // namespace troupe::detail

namespace troupe::chaos {

/// Finds the requests that the handlers of a service have begun twice, on any nodes. It gets only those of services
/// that are not idempotent, and uses nothing that the runtime notes about its own attempts.
///
/// Within a node, all attempts share one object. Between nodes they share only the request id, which tells two calls
/// apart if it was made for that very call. So a send, a nested call or that of a route counts on each node by itself.
class begun_requests {
 public:
  struct repetition {
    std::uint64_t count = 0;
    request_id example;
  };

  /// A call without an id has got this one. A simulated node has several sources of ids with one seed, so two calls may.
  void note_new_call(request_id id, const trace_id& trace) { ++new_calls_[{id.value, trace.low}]; }
  /// A handler of the service at `branch` begins the job, which may be a batch.
  void begin(const std::string& branch, const detail::service_job& job);
  /// Takes back the `begin` of a single request.
  void forget(const std::string& branch, const detail::service_job& job);

  /// By the branch of the service.
  [[nodiscard]] const std::map<std::string, repetition>& repetitions() const noexcept {
    return repetitions_;
  }

 private:
  using call_id = std::pair<std::uint64_t, std::uint64_t>;  // of the request, and of its trace

  struct service_record {
    std::set<call_id> calls;
    std::map<std::weak_ptr<const void>, request_id, std::owner_less<>> objects;
    std::size_t objects_after_pruning = 0;
  };

  void begin_request(const std::string& branch, const detail::service_job& job);
  [[nodiscard]] static bool has_begun_object(service_record& service,
                                             const detail::service_job& job);

  std::map<call_id, std::uint32_t> new_calls_;  // how many have got each id
  std::map<std::string, service_record> services_;
  std::map<std::string, repetition> repetitions_;
};

}  // namespace troupe::chaos
