#include "actors/cluster/entities/key_admission.hpp"

namespace troupe::cluster {

key_ownership::key_ownership(std::span<const provider> owners) {
  for (const provider& owner : owners)
    owners_.push_back({owner.name_hash, owner.node->record.capacity(), owner.node->is_self});
}

bool key_ownership::includes(std::string_view key) const {
  if (owners_.size() < 2) return !owners_.empty() && owners_.front().is_self;
  const std::uint64_t key_hash = stable_hash(key);
  return std::ranges::max(owners_, {},
                          [key_hash](const weight& owner) {
                            return rendezvous_score(key_hash, owner.name_hash, owner.capacity);
                          })
      .is_self;
}

void key_admission::set_rules(rules next) {
  rules_ = std::move(next);
  clear_.clear();
  wanted_.clear();
  if (!rules_.is_settled) return;
  first_versions_.clear();
  std::erase_if(doubtful_,
                [this](const std::string& key) { return owns(key) && !is_on_its_way(key); });
}

bool key_admission::admit(const std::string& key, bool has_state, bool may_begin) {
  if (rules_.is_paused || !owns(key) || is_on_its_way(key)) return false;
  if (!rules_.is_settled && (!has_state || doubtful_.contains(key)) && !is_clear(key)) {
    if (wanted_.size() < max_wanted_keys) wanted_.insert(key);
    return false;
  }
  doubtful_.erase(key);
  if (rules_.notes_begun && may_begin && !has_state) begun_.push_back(key);
  return true;
}

void key_admission::mark_as_clear(const std::string& key) {
  if (clear_.size() >= max_clear_keys) clear_.clear();
  clear_.insert(key);
}

bool key_admission::begin_handover(const std::string& key) {
  leaving_.insert(key);
  return !doubtful_.insert(key).second;
}

void key_admission::end_handover(const std::string& key, bool has_moved) {
  leaving_.erase(key);
  if (rules_.is_settled && owns(key)) doubtful_.erase(key);
  if (!has_moved) return;
  clear_.erase(key);
  doubtful_.erase(key);
  first_versions_.erase(key);
}

void key_admission::note_arrival(const std::string& key, bool is_doubtful) {
  first_versions_.erase(key);
  doubtful_.erase(key);
  if (is_doubtful) doubtful_.insert(key);
}

void key_admission::note_end(const std::string& key, std::uint64_t version) {
  if (!rules_.is_settled) first_versions_[key] += version + 1;
}

std::uint64_t key_admission::first_version(const std::string& key) const {
  const auto found = first_versions_.find(key);
  return found == first_versions_.end() ? 0 : found->second;
}

}  // namespace troupe::cluster
