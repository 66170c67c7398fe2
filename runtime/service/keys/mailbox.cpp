#include "runtime/service/keys/mailbox.hpp"

namespace troupe::detail {

[[gnu::noinline]] void mailbox::add_call(mailbox_call& call) {
  if (!calls_) calls_ = std::make_unique<waiting_calls>();
  if (call.may_be_shed()) ++calls_->by_caller[call.caller()];
  calls_->list.push(call);
  ++calls_->all;
  calls_->outside += call.kind == message_kind::outside_call ? 1 : 0;
  calls_->admitted += call.kind == message_kind::admitted_call ? 1 : 0;
}

[[gnu::noinline]] void mailbox::remove_call(mailbox_call& call) {
  if (--calls_->all == 0) return calls_.reset();
  calls_->list.remove(call);
  calls_->outside -= call.kind == message_kind::outside_call ? 1 : 0;
  calls_->admitted -= call.kind == message_kind::admitted_call ? 1 : 0;
  if (!call.may_be_shed()) return;
  const auto counted = calls_->by_caller.find(call.caller());
  if (--counted->second == 0) calls_->by_caller.erase(counted);
}

}  // namespace troupe::detail
