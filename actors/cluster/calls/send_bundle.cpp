#include "actors/cluster/calls/send_bundle.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "actors/cluster/calls/outgoing_sends.hpp"
#include "actors/cluster/calls/replies.hpp"

namespace troupe::cluster {
namespace {

// The columns `places` and `names` have this many numbers for each batch.
constexpr int places_of_batch = 3;
constexpr int names_of_batch = 2;
constexpr std::size_t bytes_of_batch = 32;

}  // namespace

// The batches of a bundle share their common part, and the actor would copy it for each.
bool fits_bundle(const wire::Call& common, std::size_t max_bytes) {
  return is_message(common) && common.one_way() && !common.has_batch() && !common.needs_state() &&
         !common.cancellable() && !common.reads_stream() && !common.wants_version() &&
         common.identity().outbox().empty() && common.ByteSizeLong() <= max_bytes;
}

bool bundle_writer::has_room(const outgoing_batch& batch, std::size_t max_bytes) const {
  const bool has_common = std::ranges::contains(commons_, *batch.common);
  const std::size_t bytes = bytes_ + bytes_of_batch + batch.key.size() + batch.extent.bytes +
                            (has_common ? 0 : (*batch.common)->ByteSizeLong());
  const wire::SendBatch& sends = bundle_.sends();
  return bytes <= max_bytes &&
         static_cast<std::size_t>(count_of(sends)) + batch.extent.count <= max_batch_sends &&
         (empty() || sends.receiver() == batch.receiver->node_id);
}

std::uint32_t bundle_writer::index_of(const std::shared_ptr<const wire::Call>& common) {
  const auto index = std::ranges::find(commons_, common) - commons_.begin();
  if (std::cmp_equal(index, commons_.size())) {
    commons_.push_back(common);
    wire::Call& shown = *bundle_.add_commons() = *common;
    shown.set_remaining_ns(common->remaining_ns() + batch_reply_time.count());
    bytes_ += shown.ByteSizeLong();
  }
  return static_cast<std::uint32_t>(index);
}

void bundle_writer::add(const outgoing_batch& batch, time_point now) {
  wire::SendBatch& sends = *bundle_.mutable_sends();
  if (empty()) {
    bundle_.set_monotonic_ns(now.time_since_epoch().count());
    bundle_.set_target(batch.receiver->member);
    sends.set_sender(batch.sender);
    sends.set_receiver(batch.receiver->node_id);
  }
  add_sends(sends, batch.receiver->member, *batch.sends, batch.extent.count, now);
  bundle_.add_places(index_of(*batch.common));
  bundle_.add_places(static_cast<std::uint32_t>(bundle_.mutable_keys()->append(batch.key).size()));
  bundle_.add_places(static_cast<std::uint32_t>(count_of(sends)));
  bundle_.add_names(batch.id);
  bundle_.add_names(batch.tag);
  bytes_ += bytes_of_batch + batch.key.size() + batch.extent.bytes;
}

// A bundle may confirm more batches than it can bring, so none is left for long.
const wire::SendBundle& bundle_writer::finish(std::size_t max_bytes) {
  for (std::size_t room = 1 + (max_bytes / 48); room > 0 && !confirmed_.empty(); --room) {
    bundle_.mutable_sends()->add_confirmed(confirmed_.back());
    confirmed_.pop_back();
  }
  return bundle_;
}

void bundle_writer::clear() {
  bundle_.Clear();
  commons_.clear();
  bytes_ = 0;
}

int batch_count_of(const wire::SendBundle& bundle) {
  return bundle.places_size() / places_of_batch;
}

bool is_valid(const wire::SendBundle& bundle) {
  // Its time may take more bytes than at its sender.
  const auto is_acceptable = [](const wire::Call& common) { return fits_bundle(common, 4096); };
  const int count = batch_count_of(bundle);
  if (bundle.places_size() != places_of_batch * count ||
      bundle.names_size() != names_of_batch * count || bundle.commons_size() > count ||
      !has_whole_sends(bundle.sends(), false) ||
      !std::ranges::all_of(bundle.commons(), is_acceptable))
    return false;
  std::uint32_t key_end = 0;
  std::uint32_t sends_end = 0;
  for (int place = 0; place < bundle.places_size(); place += places_of_batch) {
    if (std::cmp_greater_equal(bundle.places(place), bundle.commons_size()) ||
        bundle.places(place + 1) < std::exchange(key_end, bundle.places(place + 1)) ||
        bundle.places(place + 2) <= std::exchange(sends_end, bundle.places(place + 2)))
      return false;
  }
  return key_end == bundle.keys().size() && std::cmp_equal(sends_end, count_of(bundle.sends()));
}

bundled_batch batch_at(const wire::SendBundle& bundle, int index) {
  const int place = places_of_batch * index;
  const std::size_t key_start = index == 0 ? 0 : bundle.places(place - 2);
  return {
      .common = static_cast<int>(bundle.places(place)),
      .key =
          std::string_view(bundle.keys()).substr(key_start, bundle.places(place + 1) - key_start),
      .id = bundle.names(names_of_batch * index),
      .tag = bundle.names((names_of_batch * index) + 1),
      .first = index == 0 ? 0 : static_cast<int>(bundle.places(place - 1)),
      .end = static_cast<int>(bundle.places(place + 2))};
}

wire::Call call_of(const wire::SendBundle& bundle, const bundled_batch& batch) {
  wire::Call call = bundle.commons(batch.common);
  call.set_key(std::string(batch.key));
  call.set_target(bundle.target());
  wire::SendBatch& sends = *call.mutable_batch();
  sends.set_signature(call.signature());
  call.set_signature("sends");
  sends.set_sender(bundle.sends().sender());
  sends.set_receiver(bundle.sends().receiver());
  sends.set_id(batch.id);
  for (int index = batch.first; index < batch.end; ++index)
    add_send(sends, send_at(bundle.sends(), index));
  return call;
}

}  // namespace troupe::cluster
