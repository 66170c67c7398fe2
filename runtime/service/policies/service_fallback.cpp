#include "runtime/service/policies/service_fallback.hpp"

#include <prometheus/counter.h>

#include <algorithm>
#include <utility>

#include "messages/failure_rules.hpp"
#include "runtime/interceptors/chain.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::detail {

namespace {

prometheus::Counter& fallbacks_of(const interceptor_context& context, const char* source) {
  return context.metrics->counter(
      "troupe_service_fallbacks_total",
      "Failed calls of a service with a fallback, by what replaced the error",
      {{"service", context.target.name}, {"source", source}});
}

}  // namespace

fallback_path::fallback_path(interceptor_context context, duration reserve,
                             const std::shared_ptr<interceptors::response_cache>& stale,
                             std::shared_ptr<service_client> other)
    : context_(std::move(context)),
      reserve_(reserve),
      stale_(stale),
      other_(std::move(other)),
      stale_responses_(fallbacks_of(context_, "stale")),
      other_responses_(fallbacks_of(context_, "service")),
      failures_(fallbacks_of(context_, "none")) {}

fallback_path::callback fallback_path::cover(outgoing_request& request, time_point now,
                                             callback done) const {
  if (request.deadline <= now) return done;
  callback covered = [self = shared_from_this(), request,
                      done = std::move(done)](any_result response) mutable {
    if (response || !verdict_on(response.error()).has_fallback) return done(std::move(response));
    if (!claim_further_attempt(request.attributes)) return done(std::move(response));
    self->fall_back(std::move(request), std::move(response).error(), std::move(done));
  };
  request.deadline -= std::min(reserve_, (request.deadline - now) / 2);
  return covered;
}

// If no fallback succeeds, the caller gets the error of the service that it has called.
void fallback_path::fall_back(outgoing_request request, error failure, callback done) const {
  any_value stale;
  try {
    if (const auto cache = stale_.lock())
      stale = cache->find_stale(request.content, or_defaults(request.attributes));
  } catch (...) {
    context_.log.error("cache_key_threw", {{"service", context_.target.name},
                                           {"reason", interceptors::current_exception_text()}});
    failure.text.append("; cache_key threw");
  }
  if (stale) {
    stale_responses_.Increment();
    return done(std::move(stale));
  }
  if (!other_) {
    failures_.Increment();
    return done(std::move(failure));
  }
  request.sent = {};  // The other service is not to blame for the time so far.
  other_->send(std::move(request), [self = shared_from_this(), failure = std::move(failure),
                                    done = std::move(done)](any_result response) mutable {
    (response ? self->other_responses_ : self->failures_).Increment();
    if (response) return done(std::move(response));
    // Under another code, the text of an exception would reach outside callers.
    const error& second = response.error();
    failure.may_have_run |= second.may_have_run;
    const bool has_thrown = second.code == errc::crashed || second.code == errc::poisoned;
    failure.text.append("; its fallback failed, too: ")
        .append(has_thrown ? to_string(second.code) : second.text);
    done(std::move(failure));
  });
}

}  // namespace troupe::detail
