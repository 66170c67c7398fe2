#pragma once

#include <troupe/actor_ref.hpp>
#include <troupe/group.hpp>
#include <troupe/keyed.hpp>
#include <troupe/node.hpp>

#include <memory>
#include <string>
#include <utility>

// Light actors: the keys of a service on one node. docs/guides/actors.md is the guide.
//
//   struct counter {
//     long total = 0;
//     long operator()(const long& added) { return total += added; }
//   };
//   auto counters = node.add_keyed<counter>("counters");
//   counters.for_key("alice").send(2);  // a named key, which begins with its first message
//   counters.spawn(40L).send(2);        // an actor with one life
//
// A key handles one message at a time, on any thread of the node. If its class is a `keyed_worker`, a message that
// fails changes nothing. Otherwise its changes stay, and an exception destroys the object: see `failure_policy`.

namespace troupe {

namespace detail {

template <class Worker>
concept returns_state = !std::is_void_v<decltype(std::declval<Worker&>().save())>;

/// Without `make` the service has no named keys. Throws std::invalid_argument for options that need a cluster, or cannot hold.
[[nodiscard]] service_definition define_local_keys(const std::string& name,
                                                   const keyed_options& options,
                                                   const service_codecs& codecs, keyed_factory make,
                                                   suspension_test suspends, bool saves,
                                                   const keyed_class& worker = {});

template <class Worker>
[[nodiscard]] service_definition define_actors(const std::string& name,
                                               const keyed_options& options, keyed_factory make) {
  static_assert(service_worker<Worker>,
                "an actor has one operator(), or lists its messages as `requests`");
  static_assert(
      keyed_worker<Worker> || !returns_state<Worker>,
      "`save` must return a serializable state that `restore` takes; an actor needs neither");
  return define_local_keys(name, options, codecs_of<service_of<Worker>>(), std::move(make),
                           &entity_handlers<Worker>::suspends, keyed_worker<Worker>,
                           class_of<Worker>());
}

}  // namespace detail

template <class Worker, class Make>
auto group::add_keyed(const std::string& name, const keyed_options& options, Make make) {
  auto make_worker = [make = std::move(make)](const std::string& key) {
    return std::make_shared<detail::typed_keyed_worker<Worker, false>>(make, key);
  };
  return keyed_service<Worker>(
      add_service(detail::define_actors<Worker>(name, options, std::move(make_worker))));
}

template <class Worker>
auto group::add_keyed(const std::string& name, const keyed_options& options) {
  return add_keyed<Worker>(name, options, detail::construct<Worker>());
}

template <class Worker>
auto group::add_keyed(const std::string& name) {
  return add_keyed<Worker>(name, keyed_options());
}

template <class Worker>
auto group::add_spawned(const std::string& name, const keyed_options& options) {
  return keyed_service<Worker>(add_service(detail::define_actors<Worker>(name, options, nullptr)));
}

template <class Worker>
auto group::add_spawned(const std::string& name) {
  return add_spawned<Worker>(name, keyed_options());
}

}  // namespace troupe
