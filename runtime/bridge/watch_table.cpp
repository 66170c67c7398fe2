#include "runtime/bridge/watch_table.hpp"

#include <troupe/actor_ref.hpp>

#include "runtime/bridge/outgoing_calls.hpp"
#include "runtime/service/keys/distant_watches.hpp"

namespace troupe::bridge {
namespace {

end_reason end_reason_of(const caf::error& reason) {
  if (!reason) return end_reason::finished;
  if (reason == caf::exit_reason::remote_link_unreachable) return end_reason::node_gone;
  if (reason == caf::exit_reason::unknown) return end_reason::absent;
  const bool is_stopped =
      reason == caf::exit_reason::user_shutdown || reason == caf::exit_reason::kill;
  return is_stopped ? end_reason::stopped : end_reason::failed;
}

}  // namespace

void watch_table::add(const result<caf::actor>& watched, caf_watch watch) {
  if (!watched) return notify(watch, end_reason::node_gone, watched.error());
  const caf::actor_addr address = watched->address();
  const auto [entry, is_new] = by_target_.try_emplace(address.get());
  auto& [all, next_sweep] = entry->second;
  if (all.size() >= next_sweep) {
    std::erase_if(all, [](const caf_watch& old) { return !old.watcher && old.stand_in.expired(); });
    next_sweep = 2 * all.size();
  }
  all.push_back(std::move(watch));
  if (!is_new) return;
  (*watched)->attach_functor(
      [this, basp = basp_.shared_from_this(), address](const caf::error& end) {
        basp->post([this, address, end] {
          const end_reason reason = end_reason_of(end);
          const bool has_problem = reason == end_reason::failed || reason == end_reason::node_gone;
          const error problem = has_problem ? end_of_actor(basp_, address.node(), end) : error();
          const auto ended = by_target_.extract(address.get());
          for (const caf_watch& due : ended.mapped().all) notify(due, reason, problem);
        });
      });
}

void watch_table::remove(const result<caf::actor>& watched, const std::string& name,
                         const detail::service_client& watcher) {
  const auto entry = watched ? by_target_.find(watched->address().get()) : by_target_.end();
  if (entry == by_target_.end()) return;
  std::erase_if(entry->second.all, [&](const caf_watch& watch) {
    return watch.watcher && watch.name == name &&
           std::is_eq(detail::compare_actors(*watch.watcher, watcher));
  });
}

void watch_table::notify(const caf_watch& watch, end_reason reason, const error& problem) const
    try {
  if (const std::shared_ptr<detail::entity_cell> stand_in = watch.stand_in.lock())
    return detail::end_stand_in(*stand_in, detail::key_end::by(reason, problem));
  if (!watch.watcher) return;
  const auto* const maker = detail::envelope_of<detail::notice_maker>(watch.notice);
  std::ignore = watch.watcher->post(  // The watcher counts a failure.
      maker == nullptr ? detail::any_value(watch.notice)
                       : maker->make({watch.name, reason, problem}),
      nullptr, detail::send_mode::if_alive);
} catch (...) {
  basp_.connections().settings().count_loss(
      {errc::crashed, "the function of `monitor` threw: " + text_of(std::current_exception())});
}

}  // namespace troupe::bridge
