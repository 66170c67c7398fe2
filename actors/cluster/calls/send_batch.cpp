#include "actors/cluster/calls/send_batch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr int ids_of_send = 3;

}  // namespace

void add_send(wire::SendBatch& batch, const batched_send& send) {
  if (send.position != nullptr) {
    wire::SendBatch::Traced& traced = *batch.add_traced();
    traced.set_index(static_cast<std::uint32_t>(count_of(batch)));
    *traced.mutable_position() = *send.position;
  }
  batch.add_ends(static_cast<std::uint32_t>(batch.mutable_payloads()->append(send.payload).size()));
  for (const std::uint64_t id : {send.request_id, send.trace_high, send.trace_low})
    batch.add_ids(id);
}

bool has_valid_batch(const wire::Call& call) {
  return has_whole_sends(call.batch(), !call.identity().outbox().empty());
}

bool has_whole_sends(const wire::SendBatch& batch, bool has_identities) {
  const int count = count_of(batch);
  const int identities = has_identities ? count : 0;
  return count > 0 && std::cmp_less_equal(count, max_batch_sends) &&
         batch.ids_size() == ids_of_send * count && std::ranges::is_sorted(batch.ends()) &&
         batch.ends(count - 1) == batch.payloads().size() &&
         batch.outbox_positions_size() == identities && batch.outbox_depths_size() == identities &&
         std::ranges::is_sorted(batch.traced(), {}, &wire::SendBatch::Traced::index);
}

batched_send send_at(const wire::SendBatch& batch, int index) {
  const std::size_t start = index == 0 ? 0 : batch.ends(index - 1);
  batched_send send{std::string_view(batch.payloads()).substr(start, batch.ends(index) - start),
                    batch.ids(ids_of_send * index), batch.ids(ids_of_send * index + 1),
                    batch.ids(ids_of_send * index + 2)};
  if (batch.traced().empty()) return send;
  const auto traced = std::ranges::lower_bound(batch.traced(), static_cast<std::uint32_t>(index),
                                               {}, &wire::SendBatch::Traced::index);
  if (traced != batch.traced().end() && std::cmp_equal(traced->index(), index))
    send.position = &traced->position();
  return send;
}

void set_send(wire::Call& call, const batched_send& send) {
  call.mutable_payload()->assign(send.payload);
  call.set_request_id(send.request_id);
  call.set_trace_high(send.trace_high);
  call.set_trace_low(send.trace_low);
  if (send.position != nullptr) *call.mutable_position() = *send.position;
}

void set_send(wire::Call& call, const wire::SendBatch& batch, int index) {
  set_send(call, send_at(batch, index));
  if (const std::uint64_t first = call.identity().sequence(); first != 0 && index > 0) {
    call.mutable_identity()->set_sequence(first + static_cast<std::uint64_t>(index));
    call.mutable_identity()->clear_predecessor();
  }
  if (batch.outbox_positions().empty()) return;
  wire::Identity& identity = *call.mutable_identity();
  identity.set_outbox_position(batch.outbox_positions(index));
  identity.set_outbox_depth(batch.outbox_depths(index));
}

}  // namespace troupe::cluster
