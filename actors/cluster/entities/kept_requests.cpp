#include "actors/cluster/entities/kept_requests.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <xxhash.h>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <utility>

#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/send_history.hpp"
#include "actors/cluster/membership/service_directory.hpp"
#include "messages/idempotency_scope.hpp"

namespace troupe::cluster {

namespace {

using kept_request = wire::KeptRequests::Request;
using kept_sender = wire::KeptRequests::Sender;

constexpr std::size_t max_recent_positions = 16;
constexpr std::string_view page_row_prefix = "requests/";
constexpr std::string_view large_row_prefix = "responses/";
// Sequence numbers follow the microseconds of their sender's wall clock. A wrong clock only costs refusals.
constexpr std::uint64_t sender_retention_us = 15ULL * 60 * 1'000'000;

using wire_format = google::protobuf::internal::WireFormatLite;

// Whether the bytes are exactly the fields 1 and 2.
bool may_be_map_entry(std::string_view bytes) {
  google::protobuf::io::CodedInputStream input(as_bytes(bytes).data(),
                                               static_cast<int>(bytes.size()));
  for (const int number : {1, 2}) {
    const std::uint32_t tag = input.ReadTag();
    if (wire_format::GetTagFieldNumber(tag) != number || !wire_format::SkipField(&input, tag))
      return false;
  }
  return input.CurrentPosition() == std::ssize(bytes);
}

// Protobuf writes the entries of a map in any order, so that order does not count.
// NOLINTNEXTLINE(misc-no-recursion): `depth` bounds it
std::uint64_t hash_of_message(std::string_view bytes, int depth) {
  google::protobuf::io::CodedInputStream input(as_bytes(bytes).data(),
                                               static_cast<int>(bytes.size()));
  std::uint64_t ordered = 0;
  std::uint64_t unordered = 0;
  while (input.CurrentPosition() < std::ssize(bytes)) {
    const std::uint32_t tag = input.ReadTag();
    const int start = input.CurrentPosition();
    if (depth == 0 || !wire_format::SkipField(&input, tag)) return stable_hash(bytes);
    std::string_view value = bytes.substr(
        static_cast<std::size_t>(start), static_cast<std::size_t>(input.CurrentPosition() - start));
    const bool has_length =
        wire_format::GetTagWireType(tag) == wire_format::WIRETYPE_LENGTH_DELIMITED;
    // The last byte of that length is the first one below 128.
    if (has_length) value = {std::ranges::find_if(value, isascii) + 1, value.end()};
    const std::uint64_t field =
        mix(mix(tag), has_length ? hash_of_message(value, depth - 1) : stable_hash(value));
    if (has_length && may_be_map_entry(value)) {
      unordered += field;
      continue;
    }
    ordered = mix(ordered, field);
  }
  return mix(ordered, unordered);
}

request_identity::mark hash_of_key(std::string_view scope, std::string_view key) {
  const std::string scoped = concat({std::to_string(scope.size()), ":", scope, key});
  const XXH128_hash_t hash = XXH3_128bits(scoped.data(), scoped.size());
  return {hash.high64, hash.low64 | 1U};
}

bool has_key(const request_identity& identity) { return identity.key.second != 0; }

void name_request(const request_identity& identity, kept_request& kept) {
  const bool is_shared = identity.key_of_address.second != 0;
  const auto [high, low] = is_shared ? identity.key_of_address : identity.key;
  kept.set_id(low);
  kept.set_id_high(high);
  kept.set_request_hash(identity.request_hash);
  if (!is_shared) return;
  kept.set_shared_id(identity.key.second);
  kept.set_shared_id_high(identity.key.first);
}

bool is_same_key(const request_identity& identity, const kept_request& kept) {
  const request_identity::mark id(kept.id_high(), kept.id());
  return id == identity.key || id == identity.key_of_address ||
         request_identity::mark(kept.shared_id_high(), kept.shared_id()) == identity.key;
}

// As it is in a page, or an empty text for 0.
std::string bytes_of_id(std::uint64_t id) {
  kept_request wanted;
  wanted.set_id(id);
  return wanted.SerializeAsString().erase(0, 1);
}

kept_request outcome_to_keep(const wire::Reply& reply) {
  kept_request kept;
  if (!reply.error_code().empty()) {
    kept.set_outcome(kept_request::REFUSAL);
    kept.set_response(reply.error_text().substr(0, kept_requests::max_response_bytes));
  } else if (reply.payload().size() > kept_requests::max_response_bytes) {
    kept.set_outcome(kept_request::TOO_LARGE);
  } else {
    kept.set_response(reply.payload());
  }
  return kept;
}

wire::Reply first_reply_to(const kept_request& kept) {
  if (kept.outcome() == kept_request::REFUSAL) return failure({errc::bad_input, kept.response()});
  if (kept.outcome() == kept_request::TOO_LARGE) {
    return failure(
        caused_by(failure_cause::kept_response,
                  {errc::too_large,
                   "the request has succeeded before, but a response above 16 KiB is not kept; do "
                   "not repeat it"}));
  }
  if (kept.outcome() != kept_request::RESPONSE) {
    return failure(
        caused_by(failure_cause::kept_response,
                  {errc::bad_input,
                   "the request has succeeded before, but its response was erased with the key; "
                   "do not repeat it"}));
  }
  wire::Reply reply;
  reply.set_payload(kept.response());
  return reply;
}

wire::Reply repeated_reply_to(const request_identity& identity, const kept_request& kept) {
  if (kept.request_hash() == identity.request_hash || identity.sent.accepts_changed_request())
    return first_reply_to(kept);
  return rejected(caused_by(
      failure_cause::reused_key,
      {errc::bad_input, "this idempotency key was used for another request; use a new one"}));
}

void erase_responses_in(std::string& requests) {
  wire::KeptRequests parsed = *parse_kept_requests(requests);
  std::ranges::for_each(*parsed.mutable_requests(), erase_kept_response);
  requests = parsed.SerializeAsString();
}

void raise_watermark(kept_sender& sender, std::uint64_t sequence) {
  sender.set_watermark(std::max(sender.watermark(), sequence));
  auto& requests = *sender.mutable_requests();
  const auto is_covered = [sequence](const kept_request& kept) { return kept.id() <= sequence; };
  requests.erase(std::remove_if(requests.begin(), requests.end(), is_covered), requests.end());
}

void forget_responses_of(kept_sender& sender) {
  while (!sender.requests().empty()) raise_watermark(sender, sender.requests().rbegin()->id());
}

}  // namespace

request_identity::request_identity(const wire::Call& call) : sent(call.identity()) {
  if (sent.idempotency_key().empty()) return;
  const std::string_view scope = idempotency_scope(call.caller());
  key = hash_of_key(scope, sent.idempotency_key());
  if (scope != call.caller()) key_of_address = hash_of_key(call.caller(), sent.idempotency_key());
  constexpr int max_depth = 101;  // Protobuf reads no deeper.
  request_hash = hash_of_message(call.payload(), max_depth);
}

std::array<request_identity::mark, 4> request_identity::marks() const {
  return {sent.sequence() == 0 ? mark() : mark(sent.sender(), sent.sequence()), key,
          sent.outbox().empty() ? mark() : mark(stable_hash(sent.outbox()), 0),
          sent.watch().empty() ? mark() : mark(0, stable_hash(sent.watch()))};
}

std::string kept_requests::page::row_name() const {
  return concat(
      {is_large ? large_row_prefix : page_row_prefix, std::to_string(number % (full_pages + 1))});
}

std::string kept_requests::page::row() const {
  wire::KeptRequests head;
  head.set_version(kept_requests_version);
  head.set_page(number);
  head.set_written_ms(written_ms);
  return head.SerializeAsString() + requests;
}

result<kept_requests> kept_requests::read(const key_rows& rows) {
  kept_requests kept;
  for (const auto& [name, row] : rows) {
    const bool is_large = name.starts_with(large_row_prefix);
    if (row.empty() || (name != senders_row && !is_large && !name.starts_with(page_row_prefix)))
      continue;
    auto parsed = parse_kept_requests(row);
    if (!parsed) return parsed.error();
    if (name == senders_row) {
      kept.senders_ = *std::move(parsed);
      kept.senders_.clear_index_tag();
      kept.archive_ = request_archive(kept.senders_);
      continue;
    }
    wire::KeptRequests body;
    body.mutable_requests()->Swap(parsed->mutable_requests());
    (is_large ? kept.large_pages_ : kept.pages_)
        .push_back({parsed->page(), parsed->written_ms(), body.requests_size(),
                    body.SerializeAsString(), is_large});
  }
  std::ranges::sort(kept.pages_, {}, &page::number);
  std::ranges::sort(kept.large_pages_, {}, &page::number);
  return kept;
}

bool request_identity::is_refused_send(const error& problem) const {
  return !sent.outbox().empty() && verdict_on(problem).is_final;
}

// Stored sends and positions may lack an epoch, so a missing one equals any.
std::optional<wire::Reply> kept_requests::find_send(const wire::Identity& identity,
                                                    const std::string& row) {
  const auto last = parse_kept_requests(row);
  if (!last) return rejected(last.error());
  const bool has_epochs = last->epoch() != 0 && identity.outbox_epoch() != 0;
  const std::pair arrived(has_epochs ? identity.outbox_epoch() : last->epoch(),
                          identity.outbox_position());
  const std::pair known(last->epoch(), last->watermark());
  if (arrived > known && !has_run_before_replay(*last, identity)) return std::nullopt;
  return arrived == known && last->refused() ? failure({errc::bad_input, "the request was refused"})
                                             : wire::Reply();
}

// A sweep may have deleted the row since, but then any send is new.
bool kept_requests::is_surely_new_send(const wire::Identity& identity) const {
  const auto row = recent_positions_.find(outbox_row(identity));
  return row != recent_positions_.end() && !find_send(identity, row->second);
}

std::string kept_requests::recent_outbox_row(const wire::Identity& identity) const {
  const auto row = recent_positions_.find(outbox_row(identity));
  return row == recent_positions_.end() ? std::string() : row->second;
}

// The head of a page has only numbers, and precedes its requests.
std::optional<std::int64_t> kept_requests::expiry_of_page(std::string_view start) {
  google::protobuf::io::CodedInputStream input(as_bytes(start).data(),
                                               static_cast<int>(start.size()));
  std::size_t size = 0;
  for (std::uint32_t tag = input.ReadTag();
       wire_format::GetTagWireType(tag) == wire_format::WIRETYPE_VARINT &&
       wire_format::SkipField(&input, tag);
       tag = input.ReadTag())
    size = static_cast<std::size_t>(input.CurrentPosition());
  const auto head = parse_kept_requests(std::string(start.substr(0, size)));
  if (!head || (head->version() == 0 && !start.empty())) return std::nullopt;
  return start.empty() ? INT64_MIN : head->written_ms() + request_retention.count();
}

std::optional<std::string> kept_requests::without_old_responses(const std::string& row,
                                                                std::int64_t now_ms) {
  result<wire::KeptRequests> parsed = parse_kept_requests(row);
  if (!parsed) return std::nullopt;
  const auto is_old = [now_ms](const kept_request& kept) {
    return !kept.response().empty() &&
           std::cmp_less(kept.id() / 1000, now_ms - request_retention.count());
  };
  bool is_changed = false;
  for (kept_sender& sender : *parsed->mutable_senders()) {
    if (std::ranges::none_of(sender.requests(), is_old)) continue;
    forget_responses_of(sender);
    is_changed = true;
  }
  parsed->clear_index_tag();
  return is_changed ? std::optional(parsed->SerializeAsString()) : std::nullopt;
}

std::int64_t kept_requests::next_sweep_ms(std::int64_t now_ms) {
  return (now_ms / page_time.count() + 1) * page_time.count();
}

// Release 0.7.0 sweeps only vacant keys, and all their rows at once. So they keep that tag unless something is due much earlier.
std::string kept_requests::tag(std::int64_t now_ms, bool is_vacant) const {
  std::int64_t first_ms = archive_.empty() ? INT64_MAX : next_sweep_ms(now_ms);
  if (!pages_.empty()) first_ms = std::min(first_ms, pages_.front().expiry_ms() + 1);
  if (is_vacant) {
    std::int64_t last_ms = now_ms + vacant_key_retention.count();
    for (const page& kept : pages_) last_ms = std::max(last_ms, kept.expiry_ms() + 1);
    if (first_ms >= last_ms - page_time.count() && archive_.empty())
      return index_tag(tag_kind::vacancy, {}, last_ms);
  }
  return first_ms == INT64_MAX ? std::string() : index_tag(tag_kind::kept_requests, {}, first_ms);
}

void kept_requests::allow_for_expiry(std::int64_t now_ms) {
  const auto now_us = static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 0)) * 1000;
  if (senders_.version() == 0)
    senders_.set_watermark(now_us - std::min(now_us, sender_retention_us));
}

std::uint64_t kept_requests::own_epoch(std::int64_t now_ms) {
  if (senders_.epoch() == 0)
    senders_.set_epoch(static_cast<std::uint64_t>(std::max<std::int64_t>(now_ms, 1)));
  return senders_.epoch();
}

void kept_requests::note_given_up(std::uint64_t position) {
  senders_.set_given_up(std::max(senders_.given_up(), position));
}

std::string kept_requests::outbox_row(const wire::Identity& identity) {
  return concat({outbox_prefix, identity.outbox()});
}

std::optional<wire::Reply> kept_requests::find_in_pages(const std::vector<page>& pages,
                                                        const request_identity& identity) {
  if (!has_key(identity) || pages.empty()) return std::nullopt;
  const std::string id = bytes_of_id(identity.key.second);
  const std::string id_of_address = bytes_of_id(identity.key_of_address.second);
  for (const page& searched : pages) {
    if (!searched.requests.contains(id) &&
        (id_of_address.empty() || !searched.requests.contains(id_of_address)))
      continue;
    const wire::KeptRequests parsed = *parse_kept_requests(searched.requests);
    for (const kept_request& kept : parsed.requests()) {
      if (is_same_key(identity, kept)) return repeated_reply_to(identity, kept);
    }
  }
  return std::nullopt;
}

bool kept_requests::needs_lookup(const request_identity& identity) const {
  if (!has_key(identity) || archive_.empty()) return false;
  return view_.found.empty() || !view_.keys.contains(identity.key) ||
         (identity.key_of_address.second != 0 && !view_.keys.contains(identity.key_of_address));
}

std::vector<std::string> kept_requests::begin_lookup(
    std::span<const request_identity* const> identities) {
  view_.pages.erase(view_.pages.begin(),
                    view_.pages.begin() + static_cast<std::ptrdiff_t>(view_.confirmed));
  view_.saved -= std::exchange(view_.confirmed, 0);
  view_.found.clear();
  view_.keys.clear();
  for (const request_identity* identity : identities)
    view_.keys.insert({identity->key, identity->key_of_address});
  view_.keys.erase(request_identity::mark());
  return archive_.rows_to_read(view_.keys);
}

error kept_requests::end_lookup(const key_rows& rows, std::int64_t now_ms) {
  const result<wire::KeptRequests> found = archive_.requests_in(rows, now_ms);
  if (!found) return found.error();
  view_.found = {{.requests = found->SerializeAsString()}};
  return {};
}

error kept_requests::check_room(const request_identity& identity, std::uint64_t max_bytes,
                                std::int64_t now_ms) const {
  if (!has_key(identity) || archive_.bytes(now_ms) < max_bytes) return {};
  return caused_by(failure_cause::limit,
                   {errc::overloaded,
                    "the key has no room to remember another idempotency key until older ones "
                    "expire; raise max_remembered_bytes",
                    std::chrono::minutes(1)});
}

void kept_requests::add_large(const request_identity& identity, const wire::Reply& reply,
                              std::int64_t now_ms, key_rows& rows) {
  if (!identity.sent.accepts_changed_request() || reply.payload().size() <= max_response_bytes)
    return;
  wire::KeptRequests body;
  kept_request& kept = *body.add_requests();
  name_request(identity, kept);
  kept.set_response(reply.payload());
  large_pages_.push_back({.number = large_pages_.empty() ? 0 : large_pages_.back().number + 1,
                          .written_ms = now_ms,
                          .count = 1,
                          .requests = body.SerializeAsString(),
                          .is_large = true});
  rows[large_pages_.back().row_name()] = large_pages_.back().row();
}

void kept_requests::trim_large(std::int64_t min_written_ms, key_rows& rows) {
  std::size_t total = 0;
  for (const page& counted : large_pages_) total += counted.requests.size();
  while (!large_pages_.empty()) {
    const page& oldest = large_pages_.front();
    const std::size_t max_pages = total > max_large_bytes ? 1 : full_pages;
    if (large_pages_.size() <= max_pages && oldest.written_ms >= min_written_ms) return;
    total -= oldest.requests.size();
    rows[oldest.row_name()] = "";
    large_pages_.erase(large_pages_.begin());
  }
}

std::optional<wire::Reply> kept_requests::find(const request_identity& identity) const {
  for (const std::vector<page>* pages : {&large_pages_, &pages_, &view_.pages, &view_.found}) {
    if (auto reply = find_in_pages(*pages, identity)) return reply;
  }
  const std::uint64_t sequence = identity.sent.sequence();
  if (sequence == 0) return std::nullopt;
  std::uint64_t watermark = senders_.watermark();
  const auto sender =
      std::ranges::find(senders_.senders(), identity.sent.sender(), &kept_sender::id);
  if (sender != senders_.senders().end()) {
    const auto kept = std::ranges::find(sender->requests(), sequence, &kept_request::id);
    if (kept != sender->requests().end()) return first_reply_to(*kept);
    watermark = sender->watermark();
  }
  if (sequence > watermark) return std::nullopt;
  wire::Reply reply = misrouted("the key no longer knows whether the request has run");
  reply.set_watermark(watermark);
  return reply;
}

void kept_requests::add_to_sender(const wire::Identity& identity, kept_request kept) {
  auto& senders = *senders_.mutable_senders();
  const auto index =
      std::ranges::find(senders, identity.sender(), &kept_sender::id) - senders.begin();
  if (index == senders.size()) senders.Add()->set_watermark(senders_.watermark());
  std::rotate(senders.pointer_begin() + index, senders.pointer_begin() + index + 1,
              senders.pointer_end());
  kept_sender& sender = *senders.rbegin();
  sender.set_id(identity.sender());
  if (identity.oldest_open() > 0) raise_watermark(sender, identity.oldest_open() - 1);
  if (kept.outcome() == kept_request::TOO_LARGE)
    return raise_watermark(sender, identity.sequence());
  kept.set_id(identity.sequence());
  *sender.add_requests() = std::move(kept);
}

void kept_requests::trim_senders(std::uint64_t sequence) {
  auto& senders = *senders_.mutable_senders();
  while (senders.size() > max_senders ||
         (senders.size() > 1 && senders[0].watermark() + sender_retention_us < sequence)) {
    forget_responses_of(senders[0]);
    senders_.set_watermark(std::max(senders_.watermark(), senders[0].watermark()));
    senders.erase(senders.begin());
  }
  constexpr int max_requests = 256;
  bool is_too_large = senders_.ByteSizeLong() > max_senders_bytes;
  for (kept_sender& sender : senders) {
    while (sender.requests_size() > (is_too_large ? 0 : max_requests)) {
      raise_watermark(sender, sender.requests(0).id());
      is_too_large = is_too_large && senders_.ByteSizeLong() > max_senders_bytes;
    }
  }
}

// The new page takes the row of the oldest. No page is earlier than the one before it.
void kept_requests::open_page(key_rows& rows) {
  if (pages_.empty()) return void(pages_.emplace_back());
  pages_.back().requests.shrink_to_fit();
  pages_.push_back({.number = pages_.back().number + 1, .written_ms = pages_.back().written_ms});
  while (pages_.front().number + full_pages < pages_.back().number) {
    archive_.add(*parse_kept_requests(pages_.front().row()), rows);
    view_.pages.push_back(std::move(pages_.front()));
    pages_.erase(pages_.begin());
  }
}

void kept_requests::add_to_page(const request_identity& identity, kept_request kept,
                                std::int64_t now_ms, key_rows& rows) {
  if (pages_.empty() || pages_.back().count >= page_requests ||
      pages_.back().requests.size() >= page_bytes ||
      now_ms >= next_sweep_ms(pages_.back().written_ms))
    open_page(rows);
  name_request(identity, kept);
  wire::KeptRequests added;
  *added.add_requests() = std::move(kept);
  page& last = pages_.back();
  added.AppendToString(&last.requests);
  last.written_ms = std::max({last.written_ms, now_ms, archive_.erased_ms() + 1});
  ++last.count;
  rows[last.row_name()] = last.row();
}

void kept_requests::add_send(const request_identity& identity, bool is_refused, key_rows& rows) {
  const result<wire::KeptRequests> last = parse_kept_requests(identity.outbox_row);
  wire::KeptRequests next =
      history_after(last ? *last : wire::KeptRequests(), identity.sent, is_refused);
  next.set_version(kept_requests_version);
  if (recent_positions_.size() >= max_recent_positions) recent_positions_.clear();
  has_new_outbox_ |= identity.outbox_row.empty();
  const std::string name = outbox_row(identity.sent);
  rows[name] = recent_positions_[name] = next.SerializeAsString();
}

void kept_requests::erase_responses(std::int64_t now_ms, key_rows& rows) {
  std::ranges::for_each(*senders_.mutable_senders(), forget_responses_of);
  for (std::vector<page>* pages : {&pages_, &view_.pages, &view_.found}) {
    for (page& erased : *pages) erase_responses_in(erased.requests);
  }
  for (const page& erased : pages_) rows[erased.row_name()] = erased.row();
  archive_.erase_responses(pages_.empty() ? now_ms : pages_.back().written_ms);
  view_.next_sweep_ms = 0;
}

void kept_requests::forget_old(std::int64_t now_ms, key_rows& rows) {
  while (!pages_.empty() && pages_.front().expiry_ms() < now_ms) {
    rows[pages_.front().row_name()] = "";
    pages_.erase(pages_.begin());
  }
  trim_large(now_ms - request_retention.count(), rows);
  archive_.forget_old(now_ms);
  if (archive_.empty()) view_ = {};
}

void kept_requests::record(const request_identity& identity, const wire::Reply& reply,
                           std::int64_t now_ms, bool erases, key_rows& rows) {
  forget_old(now_ms, rows);
  const error problem = error_in(reply);
  const bool is_final = !problem || verdict_on(problem).is_kept;
  if (is_final && identity.sent.sequence() != 0) {
    add_to_sender(identity.sent, outcome_to_keep(reply));
    trim_senders(identity.sent.sequence());
  }
  if (is_final && has_key(identity)) {
    add_to_page(identity, outcome_to_keep(reply), now_ms, rows);
    add_large(identity, reply, now_ms, rows);
  }
  trim_large(erases ? INT64_MAX : now_ms - request_retention.count(), rows);
  if (problem ? identity.is_refused_send(problem) : !identity.sent.outbox().empty())
    add_send(identity, static_cast<bool>(problem), rows);
  if (erases) erase_responses(now_ms, rows);
}

void kept_requests::save(std::int64_t now_ms, bool is_vacant, key_rows& rows) {
  forget_old(now_ms, rows);
  senders_.set_version(kept_requests_version);
  std::string& row = rows[senders_row] = tag(now_ms, is_vacant);
  senders_.AppendToString(&row);
  if (archive_.empty()) return;
  row += archive_.fields();
  view_.saved = view_.pages.size();
  view_.needs_sweep = now_ms >= std::exchange(view_.next_sweep_ms, next_sweep_ms(now_ms));
}

bool kept_requests::confirm() {
  view_.confirmed = view_.saved;
  return std::exchange(view_.needs_sweep, false);
}

std::size_t kept_requests::bytes() const {
  constexpr std::size_t bytes_per_position = 192;
  std::size_t total = senders_.ByteSizeLong() + bytes_per_position * recent_positions_.size();
  for (const kept_sender& sender : senders_.senders())
    total += sizeof(kept_request) * (1 + static_cast<std::size_t>(sender.requests_size()));
  for (const std::vector<page>* pages : {&pages_, &large_pages_, &view_.pages, &view_.found}) {
    for (const page& counted : *pages) total += sizeof(page) + counted.requests.capacity();
  }
  return total;
}

}  // namespace troupe::cluster
