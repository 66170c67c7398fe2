#include "chaos/programs/life_book.hpp"

#include <fmt/format.h>

#include <utility>

namespace troupe::chaos::programs {

void life_book::violate(const std::string& text) {
  if (violate_) std::exchange(violate_, nullptr)(text);
}

void life_book::require(bool holds, std::size_t actor, const char* defect) {
  if (!holds) violate(fmt::format("lifetime: actor {} {}", actor, defect));
}

bool life_book::lives(object_id object) const {
  const actor_entry& entry = actors_.at(object.actor);
  return entry.has_object && entry.objects == object.number;
}

std::size_t life_book::add(std::optional<object_id> parent) {
  actors_.push_back({parent});
  return actors_.size() - 1;
}

life_book::object_id life_book::construct(std::size_t actor) {
  actor_entry& entry = actors_.at(actor);
  require(!entry.has_ended, actor, "was revived");
  require(!entry.has_object, actor, "has two objects");
  require(!entry.parent || lives(*entry.parent), actor, "has restarted after its parent");
  if (entry.parent) ++actors_.at(entry.parent->actor).children;
  entry.has_object = true;
  entry.has_started = entry.has_run_end_hook = false;
  return {actor, ++entry.objects};
}

void life_book::start(object_id object) {
  actor_entry& entry = actors_.at(object.actor);
  require(!std::exchange(entry.has_started, true), object.actor, "has started twice");
}

void life_book::handle(object_id object, bool needs_start) {
  const actor_entry& entry = actors_.at(object.actor);
  require(!entry.has_ended && !entry.has_run_end_hook, object.actor, "was revived by a message");
  require(entry.has_started || !needs_start, object.actor, "has a message before its start hook");
}

void life_book::end(object_id object, const actor_end& event) {
  actor_entry& entry = actors_.at(object.actor);
  require(entry.has_started, object.actor, "has run its end hook without its start hook");
  require(!std::exchange(entry.has_run_end_hook, true), object.actor, "has ended twice");
  require(entry.children == 0, object.actor, "has run its end hook before its children");
  entry.has_ended = !event.will_restart;
}

void life_book::destroy(object_id object) {
  actor_entry& entry = actors_.at(object.actor);
  require(entry.children == 0, object.actor, "was destroyed before its children");
  entry.has_object = false;
  if (entry.parent) --actors_.at(entry.parent->actor).children;
}

void life_book::report_end(std::size_t actor) {
  actor_entry& entry = actors_.at(actor);
  require(!entry.has_object, actor, "was reported as ended while it lives");
  entry.has_ended = true;
}

void life_book::settle() {
  for (std::size_t actor = 0; actor < actors_.size(); ++actor)
    require(!actors_[actor].has_object, actor, "has leaked");
}

}  // namespace troupe::chaos::programs
