#include "actors/cluster/membership/member_table.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <tuple>

namespace troupe::cluster {
namespace {

auto precedence_of(const wire::Member& record) {
  return std::tuple(record.incarnation(), record.state(), !record.unconfirmed(), record.node_id(),
                    record.revision());
}

std::uint64_t digest_of(const member& listed) {
  if (listed.is_gone()) return 0;
  const auto [incarnation, state, is_confirmed, node_id, revision] = precedence_of(listed.record);
  return mix(mix(mix(node_id, incarnation), revision), static_cast<std::uint64_t>(state));
}

bool is_short_text(const std::string& text) {
  return text.size() <= 512 && std::ranges::all_of(text, is_printable);
}

}  // namespace

bool member::suspects(const member& other) const {
  if (is_self) return other.is_suspect;
  return link && std::ranges::binary_search(link->heartbeat.suspects(), other.record.node_id());
}

bool is_member_name(std::string_view name) {
  const auto is_alphanumeric = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0;
  };
  return !name.empty() && name.size() <= 255 && is_alphanumeric(name.front()) &&
         std::ranges::all_of(name, [&](char c) {
           return is_alphanumeric(c) || c == '-' || c == '_' || c == '.' || c == ':';
         });
}

bool is_valid(const wire::Member& record) {
  return record.ByteSizeLong() <= max_record_bytes && is_member_name(record.name()) &&
         wire::Member::State_IsValid(record.state()) && record.incarnation() > 0 &&
         record.capacity() > 0 && is_short_text(record.address()) &&
         is_short_text(record.version()) &&
         std::ranges::all_of(record.offers(), is_short_text, &wire::Offer::service);
}

bool is_older(const wire::Member& a, const wire::Member& b) {
  const auto age_of = [](const wire::Member& record) {
    return std::tuple(record.join_number() == 0, record.join_number(), record.started_ms(),
                      record.node_id());
  };
  return age_of(a) < age_of(b);
}

member_table::member_table(cluster_context& context, wire::Member self)
    : context_(context), self_(&add(self.name())) {
  self_->is_self = true;
  replace_self(std::move(self));
}

member* member_table::find(const std::string& name) {
  const auto found = members_.find(name);
  return found == members_.end() ? nullptr : &found->second;
}

// The empty record does not count, and every valid one replaces it.
member& member_table::add(const std::string& name) {
  auto& added = members_[name];
  added.record.set_state(wire::Member::LEFT);
  return added;
}

void member_table::merge(const wire::Member& record) {
  auto* known = find(record.name());
  if (known == nullptr) {
    const bool has_room = record.state() >= wire::Member::DOWN
                              ? members_.size() - size_ < max_gone
                              : size_ < context_.settings.max_members;
    if (!has_room || std::chrono::seconds(record.gone_seconds()) >= retention) return;
    known = &add(record.name());
  }
  if (precedence_of(record) > precedence_of(known->record)) store(*known, record);
}

void member_table::store(member& target, wire::Member record) {
  const bool was_gone = target.is_gone();
  const bool is_new_phase = record.state() != target.record.state() ||
                            record.incarnation() != target.record.incarnation();
  if (is_new_phase && !target.is_self && on_new_phase) on_new_phase(target.record, record);
  if ((was_gone && is_new_phase) || record.node_id() != target.record.node_id())
    target.vouches_until = time_point::min();
  target.was_voter = target.is_voter();
  digest_ ^= digest_of(target);
  target.record = std::move(record);
  digest_ ^= digest_of(target);
  size_ = size_ + (was_gone ? 1 : 0) - (target.is_gone() ? 1 : 0);
  ++version_;
  if (!is_new_phase) return;
  target.since = context_.now - std::chrono::seconds(target.record.gone_seconds());
  target.is_suspect = false;
  target.accused_since.reset();
  if (was_gone && target.is_gone()) return;
  constexpr std::array events{"member_joining", "member_up", "member_down", "member_left"};
  const std::array fields{log_field{"member", target.name()},
                          log_field{"address", target.record.address()}};
  const auto state = target.record.state();
  context_.log.write(state == wire::Member::DOWN ? log_level::warn : log_level::info,
                     events.at(static_cast<std::size_t>(state)), fields, {});
}

void member_table::forget_gone_members() {
  std::vector<std::pair<time_point, std::string>> gone;
  for (const auto& [name, listed] : members_) {
    if (listed.is_gone() && !listed.is_voter() && !listed.is_self && !listed.link)
      gone.emplace_back(listed.since, name);
  }
  std::ranges::sort(gone, std::greater{});
  for (std::size_t index = 0; index < gone.size(); ++index) {
    if (index >= max_gone || context_.now - gone[index].first >= retention)
      members_.erase(gone[index].second);
  }
}

void member_table::add_to(wire::View& view, const member& listed) const {
  auto& record = *view.add_members() = listed.record;
  const auto age = std::chrono::ceil<std::chrono::seconds>(context_.now - listed.since);
  record.set_gone_seconds(listed.is_gone() ? static_cast<std::uint32_t>(age.count()) : 0);
}

}  // namespace troupe::cluster
