// The functions of the public interface for the lives of actors (runtime/include/troupe/actor_ref.hpp and actor_life.hpp).

#include <troupe/actor_ref.hpp>

#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe {

namespace detail {
namespace {

std::shared_ptr<entity_cell> local_cell_of(service_client& client) {
  std::shared_ptr<entity_cell> cell = client.key_in_memory();
  return cell && !cell->keys().setup().cluster ? cell : nullptr;
}

error no_local_actor() {
  return {errc::bad_input,
          "only an actor of group::add_keyed or add_spawned on a running node can be stopped or "
          "linked"};
}

}  // namespace

any_value notice_with_reason(std::function<any_value(const actor_down&)> make, bool is_actor_down) {
  auto maker = make_transient<notice_maker>(notice_maker{std::move(make), is_actor_down});
  return enclose<notice_maker>(maker, maker);
}

error link_actors(service_client& first, service_client& second) {
  const std::shared_ptr<entity_cell> first_cell = local_cell_of(first);
  const std::shared_ptr<entity_cell> second_cell = local_cell_of(second);
  if (!first_cell || !second_cell) return no_local_actor();
  if (!is_output_held()) return key_watches::link(*first_cell, *second_cell);
  turn_output::of_thread->has_watch = true;
  return hold_effect(*first_cell,
                     [second_cell](service_client& own) { return link_actors(own, *second_cell); });
}

error stop_actor(service_client& actor) {
  const std::shared_ptr<entity_cell> cell = local_cell_of(actor);
  if (!cell) return no_local_actor();
  if (is_output_held()) return hold_effect(*cell, &stop_actor);
  cell->keys().supervisor().stop(*cell, {end_reason::stopped});
  return {};
}

std::shared_ptr<service_client> spawn_actor(service_client& keys, spawn_order order) {
  std::shared_ptr<service_client> actor = keys.spawn(order);
  if (!actor) {
    throw std::logic_error(
        "spawn needs a service of group::add_keyed or add_spawned, and not one of a cluster");
  }
  return actor;
}

// The order is the same in each run of a simulation, unless two nodes have the same names.
std::strong_ordering compare_actors(const service_client& a, const service_client& b) {
  if (&a == &b) return std::strong_ordering::equal;
  if (const auto order = a.key_name() <=> b.key_name(); std::is_neq(order)) return order;
  const service_address first = a.address();
  const service_address second = b.address();
  if (const auto order = first.name <=> second.name; std::is_neq(order)) return order;
  return std::compare_three_way()(first.node, second.node);
}

std::size_t hash_of_actor(const service_client& actor) {
  const std::string_view key = actor.key_name();
  return std::hash<std::string_view>()(key.empty() ? actor.address().name : key);
}

}  // namespace detail
}  // namespace troupe
