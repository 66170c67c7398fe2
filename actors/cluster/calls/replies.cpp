#include "actors/cluster/calls/replies.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

using call_source = detail::call_origin::kind;

call_source source_in(const wire::Call& call) {
  const bool is_known = call.source() <= static_cast<std::uint32_t>(call_source::send);
  return is_known ? static_cast<call_source>(call.source()) : call_source::caller;
}

}  // namespace

wire::Reply failure(const error& reason) {
  wire::Reply reply;
  reply.set_error_code(std::string(to_string(reason.code)));
  reply.set_error_text(reason.text);
  reply.set_retry_after_ns(reason.retry_after.count());
  reply.set_not_run(!reason.may_have_run);
  reply.set_cause(static_cast<std::uint32_t>(reason.cause));
  reply.set_passed_on(reason.is_passed_on);
  return reply;
}

wire::Reply rejected(const error& reason) { return failure(detail::not_run(reason)); }

wire::Reply misrouted(std::string reason) {
  auto reply = rejected(on_the_way({errc::unavailable, std::move(reason)}));
  reply.set_misrouted(true);
  return reply;
}

error error_in(const wire::Reply& reply) {
  if (reply.error_code().empty()) return {};
  auto code = errc::crashed;  // the first one after `none`
  while (code != errc::internal && to_string(code) != reply.error_code()) {
    code = static_cast<errc>(static_cast<int>(code) + 1);
  }
  return {.code = code,
          .text = reply.error_text(),
          .retry_after = duration(reply.retry_after_ns()),
          .may_have_run = !reply.not_run(),
          .cause = cause_of_number(reply.cause()),
          .is_passed_on = reply.passed_on()};
}

error lost_link(const std::string& name) {
  return caused_by(
      failure_cause::link,
      {errc::unavailable,
       concat({"the link to ", name, " was lost, and the request may have been executed"})});
}

bool waits_for_receiver(const error& problem) {
  return !problem.may_have_run &&
         (problem.code == errc::overloaded || is_caused_by(failure_cause::limit, problem) ||
          is_caused_by(failure_cause::breaker, problem) ||
          is_caused_by(failure_cause::store, problem));
}

void set_origin(wire::Call& call, const detail::call_origin& origin) {
  call.set_source(static_cast<std::uint32_t>(origin.source));
  call.set_repeated(origin.is_repeated);
  call.set_nested(origin.is_nested);
  call.clear_waiting_services();
  for (const std::uint32_t service : origin.waiting) {
    if (service == 0) break;
    call.add_waiting_services(service);
  }
}

detail::call_origin origin_in(const wire::Call& call) {
  detail::call_origin origin{
      .source = source_in(call), .is_repeated = call.repeated(), .is_nested = call.nested()};
  const auto count = static_cast<std::size_t>(call.waiting_services_size());
  std::copy_n(call.waiting_services().begin(), std::min(count, origin.waiting.size()),
              origin.waiting.begin());
  return origin;
}

wire::Call order_call(wire::Order::Kind kind, const std::string& service, const std::string& key) {
  wire::Call call;
  call.set_service(service);
  call.set_key(key);
  call.set_signature("order");
  call.set_priority(kind == wire::Order::FIND_CIRCLE ? wire::Call::BACKGROUND : wire::Call::URGENT);
  call.mutable_order()->set_kind(kind);
  return call;
}

error call_slots::full_error() {
  return on_the_way({errc::overloaded,
                     "as many calls between nodes are open as may (cluster.max_calls)",
                     std::chrono::milliseconds(100)});
}

error call_slots::acquire(slot wanted, wire::Call::Priority priority) {
  std::uint64_t tenths = 9;
  if (priority == wire::Call::BACKGROUND) tenths = 5;
  if (priority == wire::Call::URGENT) tenths = 10;
  pool& used = wanted.is_awaited ? awaited_ : new_;
  const std::uint64_t max_calls = max_calls_ * (wanted.is_awaited ? awaited_calls_per_slot : 1);
  if (10 * used.calls >= tenths * max_calls || 10 * used.bytes >= tenths * max_bytes_)
    return full_error();
  ++used.calls;
  used.bytes += wanted.bytes;
  return {};
}

void call_slots::release(slot taken) {
  pool& used = taken.is_awaited ? awaited_ : new_;
  --used.calls;
  used.bytes -= taken.bytes;
}

}  // namespace troupe::cluster
