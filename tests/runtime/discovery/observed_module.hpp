#pragma once

#include "tests/runtime/discovery/virtual_module.hpp"

namespace troupe::detail {

using outcome_counts = std::map<std::string, double>;

/// Shows what an operator sees of the module, and lets a test play the coordinator router.
class observed_module : public virtual_module {
 protected:
  /// Lets the ingress report, and returns the counters of requests and answers that are not zero.
  outcome_counts counted() {
    advance(std::chrono::milliseconds(100));
    outcome_counts out;
    for (const std::string outcome : {"whole", "partial", "cached", "failed", "rate_limited"})
      out[outcome] = metric("troupe_requests_total{outcome=\"" + outcome + "\"}");
    out["in time"] = metric("troupe_sla_answers_total{in_time=\"yes\"}");
    out["missed"] = metric("troupe_sla_answers_total{in_time=\"no\"}");
    std::erase_if(out, [](const auto& counter) { return counter.second == 0; });
    return out;
  }

  /// Returns "name: state, reason" for each component that is not healthy.
  text_lines problems() {
    text_lines out;
    for (const auto& [name, state, reason] : module->health_report()) {
      if (state != health::healthy)
        out.push_back(concat({name, ": ", to_string(state), ", ", reason}));
    }
    return out;
  }
  std::string readiness() {
    const auto problem = module->check_readiness();
    return problem ? concat({to_string(problem.code), ": ", problem.text}) : "ready";
  }

  void start_with_stalled_router() {
    start();
    router.holds = true;
  }
  /// The result that belongs to the oldest request that the router holds.
  std::shared_ptr<discovery_result> matching_result() {
    const auto& job = router.held.at(0).content.get_as<coordinator_job>(0);
    auto result = std::make_shared<discovery_result>();
    result->id = job.request.id;
    result->input = job.input;
    return result;
  }
  void respond(discovery_result_ptr result) {
    router.respond(std::move(result));
    settle();
  }
  void fail(errc code) {
    router.respond(make_error(code, "scripted"));
    settle();
  }
  [[nodiscard]] static discovery_request request_number(std::uint64_t id) {
    auto request = request_with(id);
    request.id = {id};
    return request;
  }

  interceptor& router = intercept("gateway/router");
};

}  // namespace troupe::detail
