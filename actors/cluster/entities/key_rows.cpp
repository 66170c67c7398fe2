#include "actors/cluster/entities/key_rows.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <xxhash.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/cluster/membership/service_directory.hpp"

namespace troupe::cluster {
namespace {

constexpr std::string_view index_tag_start = "\x7a\x11";  // the field 15, with 17 bytes
constexpr std::size_t index_tag_bytes = 19;
constexpr std::uint32_t version_with_timers = 1;
constexpr std::uint32_t version_with_outbox = 2;
constexpr std::uint32_t version_with_backlog = 3;
constexpr std::uint32_t version_with_period = 4;
constexpr std::uint32_t parked_work_version = 1;
constexpr std::uint32_t stored_watch_version = 1;
constexpr std::size_t letter_time_digits = 13;

void append_big_endian(std::string& bytes, std::uint64_t number) {
  for (unsigned shift = 64; shift > 0; shift -= 8)
    bytes += static_cast<char>(number >> (shift - 8));
}

std::string padded_decimal(std::uint64_t number, std::size_t width = 20) {
  const std::string digits = std::to_string(number);
  return std::string(width - digits.size(), '0').append(digits);
}

void append_to_outbox(std::string& row, std::span<const wire::KeyTimers::Send* const> sends) {
  constexpr std::uint32_t outbox_tag = 0x1a;  // the field 3, with a length
  google::protobuf::io::StringOutputStream stream(&row);
  google::protobuf::io::CodedOutputStream output(&stream);
  for (const auto* send : sends) {
    output.WriteTag(outbox_tag);
    output.WriteVarint64(send->ByteSizeLong());
    send->SerializeWithCachedSizes(&output);
  }
}

error unreadable_work() {
  return {errc::bad_config, "the timers of the key are damaged, or of a newer release"};
}

}  // namespace

std::string first_index_tag(tag_kind kind) {
  return std::string(index_tag_start).append(1, static_cast<char>(kind));
}

std::string index_tag(tag_kind kind, std::string_view service, std::int64_t time_ms) {
  std::string tag = first_index_tag(kind);
  append_big_endian(tag, stable_hash(service));
  append_big_endian(tag, static_cast<std::uint64_t>(std::max<std::int64_t>(time_ms, 0)));
  return tag;
}

std::string_view without_index_tag(std::string_view row) {
  return row.starts_with(index_tag_start) ? row.substr(std::min(index_tag_bytes, row.size())) : row;
}

// The version is the lowest that fits.
std::string encode_work(std::string_view service, wire::KeyTimers work,
                        std::span<const wire::KeyTimers::Send* const> sends) {
  const bool has_sends = !sends.empty() || !work.outbox().empty() || !work.backlogs().empty();
  if (!has_sends && work.timers().empty()) return {};
  work.clear_index_tag();
  work.set_version(has_sends ? version_with_outbox : version_with_timers);
  if (!work.backlogs().empty()) work.set_version(version_with_backlog);
  std::int64_t first_ms = INT64_MAX - 1;
  for (const auto& timer : work.timers()) {
    first_ms = std::min(first_ms, timer.due_ms());
    if (timer.period_ns() != 0) work.set_version(version_with_period);
  }
  for (const auto& send : work.outbox()) first_ms = std::min(first_ms, send.sent_ms());
  for (const auto* send : sends) first_ms = std::min(first_ms, send->sent_ms());
  std::string row = index_tag(has_sends ? tag_kind::sends : tag_kind::timers, service, first_ms);
  work.AppendToString(&row);
  append_to_outbox(row, sends);
  return row;
}

result<wire::KeyTimers> decode_work(const std::string& row) {
  wire::KeyTimers work;
  if (work.ParseFromString(row) && work.version() <= version_with_period) return work;
  return unreadable_work();
}

result<wire::ParkedWork> decode_parked(const std::string& row) {
  wire::ParkedWork work;
  if (work.ParseFromString(row) && work.version() == parked_work_version) return work;
  return unreadable_work();
}

std::string encode_parked(wire::KeyTimers::Send send) {
  wire::ParkedWork work;
  work.set_version(parked_work_version);
  *work.mutable_send() = std::move(send);
  return work.SerializeAsString();
}

std::string encode_parked(wire::KeyTimers::Timer timer) {
  wire::ParkedWork work;
  work.set_version(parked_work_version);
  *work.mutable_timer() = std::move(timer);
  return work.SerializeAsString();
}

wire::KeyTimers::Send send_to_wire(detail::key_send send) {
  wire::KeyTimers::Send out;
  out.set_service(std::move(send.service));
  out.set_key(std::move(send.key));
  out.set_type(std::move(send.type));
  out.set_request(std::move(send.request));
  return out;
}

std::string backlog_row(std::uint64_t queue, std::uint64_t number) {
  return concat({backlog_prefix, padded_decimal(queue), "/", padded_decimal(number)});
}

bool is_in_backlog(const wire::KeyTimers::Backlog& backlog, const std::string& row,
                   const wire::KeyTimers::Send& send) {
  const auto cancels = [&](const wire::KeyTimers::Backlog::Cancellation& cancelled) {
    return cancelled.key() == send.key() && row < backlog_row(backlog.id(), cancelled.end());
  };
  return backlog.kind() != wire::KeyTimers::Backlog::DISCARDED &&
         row >= backlog_row(backlog.id(), backlog.first()) &&
         row < backlog_row(backlog.id(), backlog.end()) &&
         std::ranges::none_of(backlog.cancellations(), cancels);
}

std::string dead_letter_row(std::int64_t time_ms, std::uint64_t id) {
  const auto time =
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(time_ms, 0, 9'999'999'999'999));
  return concat(
      {dead_letter_prefix, padded_decimal(time, letter_time_digits), "-", padded_decimal(id)});
}

std::int64_t time_of_dead_letter(std::string_view row) {
  return parse_number<std::int64_t>(row.substr(dead_letter_prefix.size(), letter_time_digits))
      .value_or(0);
}

std::string watch_row(const wire::Watch& watch) {
  const std::uint64_t actor = mix(stable_hash(watch.service()), stable_hash(watch.watched().key()));
  return concat({watch_prefix, padded_decimal(actor), "-",
                 watch.cancels() ? "" : padded_decimal(watch.id())});
}

std::string encode_watch(const wire::Watch& watch) {
  wire::StoredWatch stored;
  stored.set_version(stored_watch_version);
  *stored.mutable_watch() = watch;
  stored.mutable_watch()->clear_journey();
  return stored.SerializeAsString();
}

result<wire::Watch> decode_watch(const std::string& row) {
  wire::StoredWatch stored;
  if (!stored.ParseFromString(row) || stored.version() != stored_watch_version)
    return error{errc::bad_config, "a watch of a key is damaged, or of a newer release"};
  return std::move(*stored.mutable_watch());
}

bool row_digest::replace(std::string_view content) {
  const XXH128_hash_t hash = XXH3_128bits(content.data(), content.size());
  const auto former = std::exchange(hash_, {hash.high64, hash.low64});
  return hash_ != former;
}

std::string id_of_timer(std::string_view name) {
  return concat({"timer/", hex_number(stable_hash(name), 16)});
}

std::string id_of_send(const wire::KeyTimers::Send& send) {
  return concat({"send/", std::to_string(send.position())});
}

pending_entry entry_of(const std::string& service, const std::string& key,
                       const wire::KeyTimers::Timer& timer) {
  return {.service = service,
          .key = key,
          .id = id_of_timer(timer.name()),
          .is_timer = true,
          .is_dead = timer.dead(),
          .name = timer.name(),
          .request = timer.request(),
          .since_ms = timer.due_ms(),
          .reason = timer.reason()};
}

pending_entry entry_of(const std::string& service, const std::string& key,
                       const wire::KeyTimers::Send& send) {
  return {.service = service,
          .key = key,
          .id = id_of_send(send),
          .receiver = send.service(),
          .receiver_key = send.key(),
          .name = send.type(),
          .request = send.request(),
          .since_ms = send.sent_ms(),
          .reason = send.reason()};
}

}  // namespace troupe::cluster
