#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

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
  auto reply = rejected({errc::unavailable, std::move(reason)});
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

wire::Call order_call(wire::Order::Kind kind, const std::string& service, const std::string& key) {
  wire::Call call;
  call.set_service(service);
  call.set_key(key);
  call.set_signature("order");
  call.set_priority(kind == wire::Order::FIND_CIRCLE ? wire::Call::BACKGROUND : wire::Call::URGENT);
  call.mutable_order()->set_kind(kind);
  return call;
}

error call_slots::acquire(const wire::Call& call) {
  std::uint64_t tenths = 9;
  if (call.priority() == wire::Call::BACKGROUND) tenths = 5;
  if (call.priority() == wire::Call::URGENT) tenths = 10;
  if (10 * calls_ >= tenths * max_calls_ || 10 * bytes_ >= tenths * max_bytes_) {
    return {errc::overloaded, "as many calls between nodes are open as may (cluster.max_calls)",
            std::chrono::milliseconds(100)};
  }
  ++calls_;
  bytes_ += call.payload().size();
  return {};
}

void call_slots::release(std::size_t payload_bytes) {
  --calls_;
  bytes_ -= payload_bytes;
}

}  // namespace troupe::cluster
