#include "actors/cluster/calls/batch_ledger.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

constexpr std::size_t kept_batches_per_call = 64;  // of `cluster.max_calls`

}  // namespace

wire::Reply batch_ledger::batch::reply() const {
  wire::Reply out;
  out.mutable_batch()->set_succeeded(succeeded);
  if (failure) *out.mutable_batch()->mutable_failure() = *failure;
  return out;
}

batch_ledger::batch_ledger(const cluster_section& settings)
    : max_batches_(kept_batches_per_call * settings.max_calls) {}

void batch_ledger::forget(const wire::SendBatch& sent) {
  for (const std::uint64_t number : sent.confirmed()) {
    const auto found = batches_.find({sent.sender(), number});
    if (found != batches_.end() && !found->second.is_running) batches_.erase(found);
  }
}

batch_ledger::batch* batch_ledger::find_or_add(batch_id id) {
  return batches_.size() < max_batches_ || batches_.contains(id) ? &batches_[id] : nullptr;
}

std::optional<batch_ledger::answer> batch_ledger::begin(const wire::SendBatch& sent,
                                                        time_point deadline, reply_callback& done) {
  forget(sent);
  batch* const known = find_or_add({sent.sender(), sent.id()});
  if (known == nullptr) return answer{rejected(call_slots::full_error()), std::move(done)};
  if (sent.losses() < known->losses)
    return answer{misrouted("a later attempt has arrived first"), std::move(done)};
  known->expiry = std::max(known->expiry, deadline);
  known->losses = sent.losses();
  if (known->is_running) {
    return answer{failure({errc::unavailable, "a later attempt gets the reply"}),
                  std::exchange(known->later_attempt, std::move(done))};
  }
  if (known->succeeded > 0 || known->failure) return answer{known->reply(), std::move(done)};
  known->is_running = true;
  return std::nullopt;
}

// A batch that had no effect may run when it comes again. After a loss it stays known, so that the lost attempt cannot.
batch_ledger::answer batch_ledger::finish(batch_id id, int succeeded,
                                          std::optional<wire::Reply> failure) {
  const auto found = batches_.find(id);
  batch& ended = found->second;
  const bool had_effect = succeeded > 0 || !failure || !comes_again(*failure);
  ended.is_running = false;
  ended.succeeded = static_cast<std::uint32_t>(succeeded);
  if (failure) ended.failure = std::make_unique<wire::Reply>(*std::move(failure));
  answer out{ended.reply(), std::exchange(ended.later_attempt, {})};
  if (!had_effect) ended.failure.reset();
  if (!had_effect && ended.losses == 0) batches_.erase(found);
  return out;
}

void batch_ledger::expire(time_point now) {
  std::erase_if(batches_, [now](const auto& entry) {
    return !entry.second.is_running && entry.second.expiry < now;
  });
}

}  // namespace troupe::cluster
