#include "runtime/interceptors/limits.hpp"

#include <troupe/resilience/admission.hpp>
#include <troupe/resilience/bulkhead.hpp>
#include <troupe/resilience/rate_limiter.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/gauge.h>

#include <algorithm>
#include <unordered_map>

#include "messages/failure_rules.hpp"

namespace troupe::interceptors {

namespace {

using resilience::admission;
using resilience::bulkhead;
using resilience::rate_limiter;

resilience::token_rate rate_of(std::uint32_t per_second, std::uint32_t burst) {
  constexpr std::uint32_t unlimited = 1'000'000'000;
  if (per_second == 0) return {unlimited, std::chrono::seconds(1), unlimited};
  return {per_second, std::chrono::seconds(1), burst == 0 ? per_second : burst};
}

interception reject_at_limit(error reason) {
  return interception::reject(caused_by(failure_cause::limit, std::move(reason)));
}

class rate_limit_interceptor final : public interceptor {
 public:
  explicit rate_limit_interceptor(const service_rate_limit& rules)
      : limiter_({.per_client = rate_of(rules.per_caller, rules.caller_burst),
                  .total = rate_of(rules.total, rules.total_burst),
                  .max_clients = rules.max_callers}) {}

  interception before(intercepted_call& call) override {
    const client_id caller{std::hash<std::string>{}(call.attributes().caller)};
    const auto [verdict, retry_after] = limiter_.take(caller, 1, call.now());
    if (verdict == rate_limiter::verdict::allowed) return interception::pass();
    const char* reason = verdict == rate_limiter::verdict::total_limit
                             ? "than it may (rate_limit.total)"
                             : "from this caller than it may (rate_limit.per_caller)";
    return reject_at_limit({errc::rate_limited,
                            concat({call.target().name, " gets more calls ", reason}),
                            retry_after});
  }

 private:
  rate_limiter limiter_;
};

/// The calls that wait in the queue of a decision class, by their keys there.
class waiting_calls {
 public:
  [[nodiscard]] interception hold(std::uint64_t key, const intercepted_call& call) {
    calls_.emplace(key, call.handle());
    return interception::hold();
  }
  void resume(std::uint64_t key, interception decision) {
    if (const auto entry = calls_.extract(key)) entry.mapped().resume(std::move(decision));
  }
  void forget(std::uint64_t key) { calls_.erase(key); }

 private:
  std::unordered_map<std::uint64_t, held_call> calls_;
};

/// When a caller has found a limit filled by others, it keeps the last quarter from those that hold half, for a while.
class limit_reserve {
 public:
  explicit limit_reserve(std::size_t limit) : limit_(limit) {}

  [[nodiscard]] bool excludes(const intercepted_call& call) const {
    const call_attributes& attributes = call.attributes();
    return call.now() < kept_until_ && total_ >= limit_ - limit_ / 4 &&
           attributes.priority != call_priority::urgent && !attributes.caller.empty() &&
           holds_half(attributes.caller);
  }
  void record_rejection(const std::string& caller, time_point now) {
    if (2 * total_ >= limit_ && !holds_half(caller)) kept_until_ = now + std::chrono::seconds(10);
  }
  void add(const std::string& caller) {
    ++total_;
    ++open_[caller];
  }
  void remove(const std::string& caller) {
    --total_;
    if (--open_.at(caller) == 0) open_.erase(caller);
  }

 private:
  [[nodiscard]] bool holds_half(const std::string& caller) const {
    const auto found = open_.find(caller);
    return found != open_.end() && 2 * found->second >= limit_;
  }

  std::size_t limit_;
  std::size_t total_ = 0;
  std::unordered_map<std::string, std::size_t> open_;
  time_point kept_until_;
};

/// The holder of a slot may wait for any call. One that comes back to this service takes no slot, and its note stays empty.
class admission_interceptor final : public interceptor {
 public:
  admission_interceptor(const interceptor_context& context, const service_admission& rules)
      : admission_({.limit = {.initial = static_cast<double>(rules.min_running),
                              .min = static_cast<double>(rules.min_running),
                              .max = static_cast<double>(rules.max_running),
                              .remeasure_rounds = 50},
                    .waiting = rules.waiting,
                    .target = rules.target,
                    .interval = rules.interval}),
        service_(context.target.name),
        limit_(context.metrics->gauge("troupe_service_admission_limit",
                                      "Calls that the admission of a service lets run at once",
                                      {{"service", service_}})) {
    limit_.Set(admission_.limit());
  }

  interception before(intercepted_call& call) override {
    if (call.is_admitted()) return interception::pass();
    static_assert(static_cast<int>(call_priority::urgent) ==
                  static_cast<int>(admission::priority::urgent));
    const auto priority = static_cast<admission::priority>(call.attributes().priority);
    const auto [ticket, orders] =
        add_call_of(call.attributes().caller)
            ? admission_.offer_above_share(priority, call.deadline(), unknown_cost, call.now())
            : admission_.offer(priority, call.deadline(), unknown_cost, call.now());
    call.set_note(ticket);
    execute(orders);
    const auto rejection = std::ranges::find(orders.reject, ticket, &admission::rejection::ticket);
    if (rejection != orders.reject.end()) {
      remove_call_of(call.attributes().caller);
      return reject(*rejection);
    }
    if (std::ranges::count(orders.start, ticket) > 0) return interception::pass();
    return waiting_.hold(ticket.value, call);
  }

  interception after(const intercepted_call& call, const call_response& response) override {
    const auto ticket = call.note<admission::ticket_id>();
    waiting_.forget(ticket.value);
    if (ticket.value != 0) remove_call_of(call.attributes().caller);
    execute(admission_.finish(ticket, call.now(), response.was_accepted()));
    limit_.Set(admission_.limit());
    return interception::pass();
  }

  time_point tick(time_point now) override {
    execute(admission_.tick(now));
    return now + std::chrono::milliseconds(2);
  }

 private:
  struct share {
    std::size_t calls = 0;
    bool is_above = false;
  };

  // The cost of a call is not known. The admission then predicts waits from what it has measured.
  static constexpr duration unknown_cost{0};

  [[nodiscard]] interception reject(const admission::rejection& rejection) const {
    const char* reason = rejection.reason == errc::overloaded
                             ? " has more calls than it can serve in time (admission)"
                             : " cannot serve the call before its deadline (admission)";
    return reject_at_limit({rejection.reason, concat({service_, reason}), rejection.retry_after});
  }

  // Returns whether the caller is above its share. It stays so while calls wait, so that its own keep their order.
  [[nodiscard]] bool add_call_of(const std::string& caller) {
    auto& [calls, is_above] = shares_[caller];
    is_above = 2 * calls++ >= admission_.limit() || (is_above && admission_.waiting() > 0);
    return is_above;
  }
  void remove_call_of(const std::string& caller) {
    if (--shares_.at(caller).calls == 0) shares_.erase(caller);
  }

  void execute(const admission::orders& orders) {
    for (const auto ticket : orders.start) waiting_.resume(ticket.value, interception::pass());
    for (const auto& each : orders.reject) waiting_.resume(each.ticket.value, reject(each));
  }

  admission admission_;
  std::unordered_map<std::string, share> shares_;  // of the callers with open calls
  waiting_calls waiting_;
  std::string service_;
  prometheus::Gauge& limit_;
};

/// Nested calls pass as they do in `admission_interceptor`.
class bulkhead_interceptor final : public interceptor {
 public:
  explicit bulkhead_interceptor(const service_bulkhead& rules)
      : bulkhead_({.concurrent = rules.concurrent, .waiting = rules.waiting}),
        reserve_(std::size_t{rules.concurrent} + rules.waiting) {}

  interception before(intercepted_call& call) override {
    if (call.is_admitted()) return interception::pass();
    const std::string& caller = call.attributes().caller;
    if (reserve_.excludes(call)) return reject(call);
    const auto [verdict, permit] = bulkhead_.enter(call.deadline(), call.now());
    call.set_note(permit);
    if (permit.value != 0) reserve_.add(caller);
    if (verdict == bulkhead::verdict::waiting) return waiting_.hold(permit.value, call);
    // The router rejects a call that has expired.
    if (verdict != bulkhead::verdict::full) return interception::pass();
    reserve_.record_rejection(caller, call.now());
    return reject(call);
  }

  // Those that the bulkhead rejects have reached their deadline, and end without an order.
  interception after(const intercepted_call& call, const call_response& /*response*/) override {
    const auto permit = call.note<bulkhead::permit>();
    waiting_.forget(permit.value);
    if (permit.value != 0) reserve_.remove(call.attributes().caller);
    const bulkhead::orders orders = bulkhead_.leave(permit, call.now());
    for (const auto next : orders.enter) waiting_.resume(next.value, interception::pass());
    return interception::pass();
  }

 private:
  [[nodiscard]] static interception reject(const intercepted_call& call) {
    return reject_at_limit(
        {errc::overloaded,
         concat({call.target().name, " has as many open calls as it may (bulkhead)"}),
         std::chrono::milliseconds(100)});
  }

  bulkhead bulkhead_;
  limit_reserve reserve_;
  waiting_calls waiting_;
};

}  // namespace

std::vector<interceptor_definition> limits_of(const service_options& options) {
  namespace position = interceptor_position;
  std::vector<interceptor_definition> out;
  if (options.rate_limit.per_caller > 0 || options.rate_limit.total > 0) {
    out.push_back(interceptor_of<rate_limit_interceptor>("rate_limit", position::rate_limit,
                                                         options.rate_limit));
  }
  if (options.admission.enabled) {
    out.push_back(
        interceptor_of<admission_interceptor>("admission", position::admission, options.admission));
  }
  if (options.bulkhead.concurrent > 0) {
    out.push_back(
        interceptor_of<bulkhead_interceptor>("bulkhead", position::bulkhead, options.bulkhead));
  }
  return out;
}

}  // namespace troupe::interceptors
