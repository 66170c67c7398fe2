#include "actors/cluster/entities/absences.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr int intervals_after_return = 50;
constexpr std::size_t bytes_per_name = 80;  // besides its characters
constexpr std::size_t max_report_bytes = 16U << 10U;

bool notes_absences(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_MEMORY;
}

}  // namespace

absences::absences(cluster_parts parts, outgoing_calls::sender send)
    : parts_(parts), send_(std::move(send)) {
  parts_.members.table().on_new_phase = std::bind_front(&absences::note_phase, this);
}

void absences::add(const wire::Member& absent) {
  absence added{.node_id = absent.node_id(),
                .expiry = parts_.context.now + member_table::retention};
  for (const wire::Offer& offer : absent.offers()) {
    if (notes_absences(offer)) added.services[offer.service()] = {};
  }
  if (!added.services.empty() && all_.size() < member_table::max_gone)
    all_.try_emplace({absent.name(), absent.incarnation()}, std::move(added));
}

// A node that has never heard that a member was down has begun none of its keys, and can say so.
void absences::note_phase(const wire::Member& before, const wire::Member& next) {
  const bool is_same_process = before.node_id() == next.node_id();
  const bool is_back = is_same_process && before.incarnation() < next.incarnation();
  if (is_back && before.state() == wire::Member::UP) add(before);
  if (const auto found = all_.find({before.name(), before.incarnation()}); found != all_.end()) {
    if (is_back) {
      found->second.expiry = parts_.context.now + intervals_after_return * parts_.context.interval;
    } else if (!is_same_process || next.state() == wire::Member::LEFT) {
      all_.erase(found);
    }
  }
  if (next.state() == wire::Member::DOWN) add(next);
}

bool absences::add_owners(const std::string& service, service_record& record) const {
  const service_placement* const placement = parts_.directory.find(service);
  if (placement == nullptr) return true;
  for (const provider& candidate : placement->providers) {
    if (!notes_absences(*candidate.offer)) return false;
    if (candidate.node->is_up()) record.owners.insert(candidate.node->record.node_id());
  }
  return true;
}

void absences::note_owners() {
  std::erase_if(all_,
                [this](const auto& named) { return named.second.expiry <= parts_.context.now; });
  for (auto& [id, open] : all_) {
    for (auto next = open.services.begin(); next != open.services.end();)
      next = add_owners(next->first, next->second) ? std::next(next) : open.services.erase(next);
  }
}

bool absences::wants_keys_of(const std::string& service) const {
  return std::ranges::any_of(
      all_, [&](const auto& named) { return named.second.services.contains(service); });
}

void absences::note_begun(const std::string& service, const std::string& key) {
  std::size_t bytes = 0;
  for (const auto& [id, open] : all_) {
    for (const auto& [name, record] : open.services) bytes += record.bytes;
  }
  for (auto& [id, open] : all_) {
    const auto found = open.services.find(service);
    if (found == open.services.end() || !found->second.begun.insert(key).second) continue;
    found->second.bytes += key.size() + bytes_per_name;
    if (bytes > max_bytes) open.services.erase(found);
  }
}

// A query that is lost comes again.
void absences::ask(const std::string& member, const wire::AbsenceQuery& query) const {
  wire::Frame frame;
  *frame.mutable_absence_query() = query;
  static_cast<void>(send_(member, frame));
}

// From the return on, no key of the service begins on this node before the member has finished its check.
void absences::answer(const std::string& member, const wire::AbsenceQuery& query) const {
  const cluster::member* const asker = parts_.members.table().find(member);
  if (asker == nullptr || !asker->is_up() || asker->record.incarnation() <= query.incarnation())
    return;
  wire::Frame frame;
  wire::AbsenceReport& report = *frame.mutable_absence_report();
  *report.mutable_query() = query;
  const auto found = all_.find({member, query.incarnation()});
  report.set_is_known(found != all_.end() && found->second.node_id == asker->record.node_id() &&
                      found->second.services.contains(query.service()));
  if (report.is_known()) {
    const service_record& record = found->second.services.at(query.service());
    report.mutable_owners()->Add(record.owners.begin(), record.owners.end());
    auto next = record.begun.upper_bound(query.after());
    for (std::size_t bytes = 0; next != record.begun.end() && bytes < max_report_bytes &&
                                report.keys_size() < max_keys_in_report;
         ++next) {
      report.add_keys(*next);
      bytes += next->size();
    }
    report.set_has_more(next != record.begun.end());
  }
  static_cast<void>(send_(member, frame));
}

}  // namespace troupe::cluster
