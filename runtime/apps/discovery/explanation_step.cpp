#include "runtime/apps/discovery/explanation_step.hpp"

namespace troupe::detail {

explanation::group_explanation explain_in_time(const addition_request& request,
                                               explanation::explanation_context context,
                                               const thread_clock& clock) {
  const discovery_result& answer = *request.answer;
  const time_point end = request.deadline - answer.budget / 10;  // The rest is for the response.
  context.seed = request.seed;
  context.has_time = [&](duration cost) { return clock.now() + cost < end; };
  return explanation::explain_group(*request.input, answer, context);
}

}  // namespace troupe::detail
