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
//   counters.for_key("alice").send(2);
//
// A key handles one message at a time, on any thread of the node. If its class is a `keyed_worker`, a message that
// fails changes nothing. Otherwise its changes stay, and an exception leaves the key empty.

namespace troupe {

namespace detail {

template <class Worker>
concept returns_state = !std::is_void_v<decltype(std::declval<Worker&>().save())>;

/// Throws std::invalid_argument for options that need a cluster, or cannot hold.
[[nodiscard]] service_definition define_local_keys(const std::string& name,
                                                   const keyed_options& options,
                                                   const service_codecs& codecs, keyed_factory make,
                                                   suspension_test suspends, bool saves);

}  // namespace detail

template <class Worker, class Make>
auto group::add_keyed(const std::string& name, const keyed_options& options, Make make) {
  static_assert(detail::service_worker<Worker>,
                "an actor has one operator(), or lists its messages as `requests`");
  static_assert(
      keyed_worker<Worker> || !detail::returns_state<Worker>,
      "`save` must return a serializable state that `restore` takes; an actor needs neither");
  auto make_worker = [make = std::move(make)](const std::string& key) {
    return std::make_shared<detail::typed_keyed_worker<Worker, false>>(make, key);
  };
  return keyed_service<Worker>(add_service(detail::define_local_keys(
      name, options, detail::codecs_of<detail::service_of<Worker>>(), std::move(make_worker),
      &detail::typed_worker<Worker>::suspends, keyed_worker<Worker>)));
}

template <class Worker>
auto group::add_keyed(const std::string& name, const keyed_options& options) {
  return add_keyed<Worker>(name, options, detail::construct<Worker>());
}

template <class Worker>
auto group::add_keyed(const std::string& name) {
  return add_keyed<Worker>(name, keyed_options());
}

}  // namespace troupe
