#include "runtime/service/keys/key_watches.hpp"

#include <troupe/actor_ref.hpp>
#include <troupe/module/external_request.hpp>

#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

using shared_watch = std::shared_ptr<key_watch>;

key_watches& owner_of(const key_watch& watch) { return watch.watched->keys().watches(); }

void remove_from_watcher(key_watch& watch) {
  if (!watch.watcher_cell) return;
  const std::lock_guard hold(watch.watcher_cell->lock);
  if (const auto position = std::exchange(watch.at_watcher, {}))
    watch.watcher_cell->life->watches->erase(*position);
}

/// The envelope of a notice on its way. Its watcher can cancel it for as long as this exists.
struct sent_notice {
  sent_notice(shared_watch its_watch, any_value its_content)
      : watch(std::move(its_watch)), content(std::move(its_content)) {}
  ~sent_notice() { remove_from_watcher(*watch); }
  sent_notice(const sent_notice&) = delete;
  sent_notice& operator=(const sent_notice&) = delete;

  const shared_watch watch;
  const any_value content;
};

any_value notice_of(key_watch& watch, const key_end& end) try {
  const auto* const maker = envelope_of<notice_maker>(watch.notice);
  if (maker == nullptr) return std::move(watch.notice);
  return maker->make({watch.watched->name, end.reason, end.problem_or_none()});
} catch (...) {
  watch.watched->losses()->count(
      {errc::crashed, "the function of `monitor` threw: " + text_of(std::current_exception())});
  return nullptr;
}

std::vector<shared_watch> watches_between(const entity_cell& watched, const entity_cell& watcher) {
  std::vector<shared_watch> found;
  const std::lock_guard hold(watcher.lock);
  if (!watcher.life || !watcher.life->watches) return found;
  const auto [first, last] = watcher.life->watches->equal_range({watched.hash, &watched});
  for (auto next = first; next != last; ++next) found.push_back(next->second);
  return found;
}

// A key of a cluster may live on another node now.
bool may_live(const entity_cell& watcher) {
  const key_cluster* const cluster = watcher.keys().setup().cluster.get();
  return watcher.exists() || (cluster != nullptr && !cluster->is_own(watcher.name));
}

}  // namespace

error key_watches::add(entity_cell& cell, std::shared_ptr<service_client> watcher, any_value notice,
                       bool may_begin) {
  const auto watch = make_transient<key_watch>();
  watch->watched = cell.shared_from_this();
  watch->watcher_cell = watcher->key_in_memory();
  watch->watcher = std::move(watcher);
  watch->notice = std::move(notice);
  return add(watch, may_begin);
}

error key_watches::link(entity_cell& first, entity_cell& second) {
  const auto is_link = [](const shared_watch& watch) {
    return watch->is_link && !watch->is_cancelled;
  };
  if (std::ranges::any_of(watches_between(first, second), is_link)) return {};
  const auto make = [](entity_cell& watched, entity_cell& watcher) {
    auto watch = make_transient<key_watch>();
    watch->watched = watched.shared_from_this();
    watch->watcher_cell = watcher.shared_from_this();
    watch->is_link = true;
    return watch;
  };
  const shared_watch there = make(first, second);
  error problem = first.keys().watches().add(there, false);
  if (!problem) problem = second.keys().watches().add(make(second, first), false);
  if (problem) cancel(there);
  return problem;
}

bool key_watches::try_add(const shared_watch& watch, bool may_begin, bool is_dormant) {
  entity_cell& cell = *watch->watched;
  cell_lock hold(cell.lock);
  if (watch->is_cancelled) return true;
  if (keys_.closure() || !(cell.exists() || cell.is_new || may_begin)) {
    key_end end{keys_.closure() ? end_reason::node_gone : end_reason::absent};
    if (cell.is_closed) end = cell.life->end;
    hold.unlock();
    notify(watch, end);
    return true;
  }
  const std::size_t own = cell.extras ? cell.extras->watches.size() : 0;
  if (!count_.is_below(max_watches_) || own >= max_watches_ / 2) return false;
  watch->at_watched = cell.more().watches.insert(cell.more().watches.end(), watch);
  cell.pin();
  count_.add(keys_.thread(), 1);
  if (is_dormant) set_dormant(watch, true);
  return true;
}

error key_watches::add(const shared_watch& watch, bool may_begin) {
  entity_cell& cell = *watch->watched;
  bool has_watcher = true;
  if (entity_cell* const watcher = watch->watcher_cell.get()) {
    const std::lock_guard hold(watcher->lock);
    if (watcher->is_closed) return {};
    key_life& life = watcher->own_life();
    if (!life.watches) life.watches = std::make_unique<own_watches>();
    watch->at_watcher = life.watches->emplace(std::pair(cell.hash, &cell), watch);
    life.has_awake_watches = true;
    has_watcher = watcher->exists();
  }
  do {
    if (try_add(watch, may_begin, !has_watcher)) return {};
  } while (drop_dormant_watch());
  cancel(watch);
  return caused_by(failure_cause::limit,
                   {errc::overloaded, "there are as many watches as max_messages allows"});
}

// The caller has a reference, so the watch does not end under the lock.
void key_watches::set_dormant(const shared_watch& watch, bool is_dormant) {
  const std::lock_guard hold(lock_);
  if (const auto position = std::exchange(watch->among_dormant, {})) dormant_.erase(*position);
  if (is_dormant) watch->among_dormant = dormant_.insert(dormant_.end(), watch);
}

bool key_watches::drop_dormant_watch() {
  std::unique_lock hold(lock_);
  if (dormant_.empty()) return false;
  const shared_watch oldest = std::move(dormant_.front());
  dormant_.pop_front();
  oldest->among_dormant.reset();
  hold.unlock();
  cell_lock watcher_hold(oldest->watcher_cell->lock);
  const bool lives = may_live(*oldest->watcher_cell);
  oldest->watcher_cell->own_life().has_awake_watches |= lives;
  watcher_hold.unlock();
  if (!lives) cancel(oldest);
  return true;
}

void key_watches::cancel(entity_cell& cell, service_client& watcher) {
  std::vector<shared_watch> found;
  if (const std::shared_ptr<entity_cell> own = watcher.key_in_memory()) {
    found = watches_between(cell, *own);
  } else {
    const std::lock_guard hold(cell.lock);
    if (!cell.extras) return;
    std::ranges::copy_if(cell.extras->watches, std::back_inserter(found), [&](const auto& watch) {
      return watch->watcher && !watch->watcher_cell &&
             std::is_eq(compare_actors(*watch->watcher, watcher));
    });
  }
  for (const shared_watch& watch : found) {
    if (!watch->is_link) cancel(watch);
  }
}

void key_watches::unlink(const entity_cell& cell, const entity_cell& other) {
  for (const shared_watch& watch : watches_between(cell, other)) {
    if (watch->is_link) cancel(watch);
  }
}

void key_watches::cancel(const shared_watch& watch) {
  watch->is_cancelled = true;
  remove_from_watcher(*watch);
  entity_cell& cell = *watch->watched;
  key_watches& owner = owner_of(*watch);
  const std::lock_guard hold(cell.lock);
  const auto position = std::exchange(watch->at_watched, {});
  if (!position) return;
  cell.extras->watches.erase(*position);
  owner.count_.add(owner.keys_.thread(), -1);
  owner.set_dormant(watch, false);
  if (!cell.exists() && cell.listed_in == 0) cell.self.reset();  // The watch has a reference too.
}

life_mark* key_watches::mark_of(const entity_cell& cell) {
  return !cell.extras || cell.extras->watches.empty() ? nullptr
                                                      : cell.extras->watches.front()->mark.get();
}

life_mark& key_watches::add_mark(entity_cell& cell) {
  const auto watch = make_transient<key_watch>();
  watch->watched = cell.shared_from_this();
  watch->mark = std::make_unique<life_mark>();
  cell.more().watches.push_front(watch);
  cell.pin();
  return *watch->mark;
}

void key_watches::take_all(entity_cell& cell, const key_end& end, key_effects& effects) {
  if (!cell.extras || cell.extras->watches.empty()) return;
  watch_list& watches = cell.extras->watches;
  count_.add(keys_.thread(), (watches.front()->mark ? 1 : 0) - std::ssize(watches));
  for (const shared_watch& watch : watches) watch->at_watched.reset();
  key_effects::watch_changes& changes = effects.more().watches;
  changes.due.splice(changes.due.end(), watches);
  changes.end = end;
}

[[gnu::noinline]] void key_watches::end_own(entity_cell& watcher, bool will_restart,
                                            key_effects& effects) {
  key_life& life = *watcher.life;
  if (!life.watches || !life.has_awake_watches) return;
  const key_setup& setup = watcher.keys().setup();
  const bool ends_all = watcher.is_spawned || (setup.worker().has_start_hook && !setup.saves());
  life.has_awake_watches = will_restart;
  for (const auto& [watched, watch] : *life.watches) {
    if (watch->is_link ? !will_restart : ends_all) {
      watch->is_cancelled = true;  // before the next object can take its notice
      effects.more().watches.cancelled.push_back(watch);
    } else if (!will_restart) {
      effects.more().watches.dormant.push_back(watch);
    }
  }
}

void key_watches::apply(key_effects::watch_changes& changes) {
  for (const shared_watch& watch : changes.cancelled) cancel(watch);
  for (const shared_watch& watch : changes.dormant) {
    const std::lock_guard hold(watch->watched->lock);
    if (watch->at_watched) owner_of(*watch).set_dormant(watch, true);
  }
  for (const shared_watch& watch : changes.due) {
    owner_of(*watch).set_dormant(watch, false);
    notify(watch, changes.end);
  }
}

// The watchers end too if the node stops.
void key_watches::notify(const shared_watch& watch, const key_end& end) {
  const bool is_due =
      !watch->is_cancelled && watch->watched->keys().closure().code != errc::stopping;
  if (const life_mark* const mark = watch->mark.get()) {
    if (is_due) mark->report_end(*watch->watched, mark->life, end);
    return;
  }
  const any_value content = is_due && !watch->is_link ? notice_of(*watch, end) : nullptr;
  if (content) {  // The watcher counts a failure.
    auto sent = make_transient<sent_notice>(watch, content);
    std::ignore = watch->watcher->post(enclose<sent_notice>(content, std::move(sent)), nullptr,
                                       send_mode::if_alive);
    return;
  }
  remove_from_watcher(*watch);
  if (is_due && watch->is_link && end.reason != end_reason::finished) {
    entity_cell& other = *watch->watcher_cell;
    other.keys().supervisor().stop(other, {end_reason::link_ended, true, end.problem});
  }
}

bool key_watches::is_cancelled(key_message& notice) {
  if (notice.operations != &shared_content) return false;
  const auto* const sent = envelope_of<sent_notice>(*static_cast<any_value*>(storage_of(notice)));
  return sent != nullptr && sent->watch->is_cancelled;
}

}  // namespace troupe::detail
