#include "chaos/programs/installation.hpp"

#include <troupe/actors.hpp>
#include <troupe/validate.hpp>

#include "chaos/programs/option_table.hpp"
#include "chaos/programs/workers.hpp"

namespace troupe::chaos::programs {
namespace {

/// All that a worker uses is there before the first one starts, since a service gets calls at once.
struct node_installation {
  run_state& run;
  interpreter& handlers;
  group& node;
  cluster_handle& cluster;
  const program& played = run.played;

  void install() const {
    for (const std::size_t index : played.used_services())
      handlers.services[index] =
          cluster.service<Work, Applied>(service_name(index), options_for(index).calls);
    add_topic(true);
    add_topic(false);
    for (const std::size_t index : played.used_operations()) {
      if (played.operations[index].via == route::feed) add_feed(index);
    }
    for (const std::size_t index : played.used_services()) {
      if (!handlers.lacks(release_change::service, index)) add_service(index);
    }
  }

  [[nodiscard]] bool is_target(trouble_kind kind, std::size_t index) const {
    const trouble_plan* trouble = played.find(kind);
    return trouble != nullptr && played.operations[trouble->target].service == index;
  }

  /// A sleep counts as `await`.
  [[nodiscard]] std::set<route> routes_from(std::size_t index) const {
    std::set<route> routes;
    for (const std::size_t used : played.used_operations()) {
      const operation& handled = played.operations[used];
      if (handled.service != index) continue;
      if (handled.sleep > duration{0}) routes.insert(route::await);
      for (const std::size_t child : handled.children) routes.insert(played.operations[child].via);
    }
    return routes;
  }

  [[nodiscard]] interceptor_definition validator() const {
    const auto check = [&shared = run](const Work& work) -> std::optional<validate::violation> {
      const trouble_plan* flaw = shared.flaw_of(work);
      if (flaw == nullptr || flaw->kind != trouble_kind::invalid) return std::nullopt;
      return validate::violation{"the request", "invalid", "valid"};
    };
    return validate::rules<Work>().request("the request", check).rejecting();
  }

  [[nodiscard]] all_options options_for(std::size_t index) const {
    const service_plan& plan = played.services[index];
    all_options all =
        options_of(handlers.lacks(release_change::options, index) ? service_plan{plan.kind} : plan);
    if (is_target(trouble_kind::invalid, index)) all.service.interceptors = {validator()};
    all.keys.service = all.service;
    return all;
  }

  void use_local_keys(std::size_t index, const service<Work, Applied>& keys) const {
    handlers.services[index] = cluster_service<Work, Applied>(keys.client());
    run.local_keys[{cluster.view().self, index}] = keys;
  }

  template <class Worker>
  void add_workers(std::size_t index) const {
    const service_kind kind = played.services[index].kind;
    const std::string name = service_name(index);
    const all_options all = options_for(index);
    const auto make = [worker = Worker{{&handlers, index, kind == service_kind::stored}}](
                          auto&& /*context*/) { return worker; };
    const bool has_version = is_target(trouble_kind::rollout, index);
    if constexpr (std::is_same_v<Worker, returning_worker> ||
                  std::is_same_v<Worker, coroutine_worker>) {
      if (kind == service_kind::local)
        return use_local_keys(index, node.add_keyed<Worker>(name, all.keys, make).as_service());
      if (kind == service_kind::singleton) cluster.add_singleton<Worker>(name, all.service, make);
      if (has_keys(kind)) cluster.add_keyed<Worker>(name, all.keys, make);
      if (has_keys(kind) && has_version) cluster.add_keyed_version<Worker>(name, "2.0", make);
    }
    if (has_keys(kind) || kind == service_kind::singleton) return;
    node.add_workers(name, make, all.service);
    if (has_version) node.add_version_workers(name, "2.0", make);
  }

  void add_service(std::size_t index) const {
    using enum service_kind;
    const service_kind kind = played.services[index].kind;
    const bool waits = routes_from(index).contains(route::await);
    if (kind == remote && played.nodes > 1 && cluster.view().self == "n1") return;
    if (kind == batched) return add_workers<batch_worker>(index);
    if (waits && (kind == plain || kind == remote)) return add_workers<replying_worker>(index);
    if (waits || kind == coroutine || kind == streaming)
      return add_workers<coroutine_worker>(index);
    add_workers<returning_worker>(index);
  }

  void add_topic(bool is_stored) const {
    const std::set<std::size_t> subscribers = subscribers_of(played, is_stored);
    if (subscribers.empty()) return;
    topic_options chosen = options_for(*subscribers.begin()).topic;
    chosen.stored = is_stored;
    const topic<Work> added(cluster, is_stored ? "journal" : "news", chosen);
    handlers.topics.emplace(is_stored, added);
    if (is_stored) return;
    for (const std::size_t index : subscribers) {
      added.subscribe(
          service_name(index), handlers.services.at(index),
          [](const Work& work) { return "news-" + std::to_string(work.caller()); },
          options_for(index).subscription);
    }
  }

  void add_feed(std::size_t index) const {
    using item = std::vector<Work>;
    const std::size_t target = played.operations[index].service;
    const all_options all = options_for(target);
    const auto key_of = [&shared = run](const Work& work) {
      const std::string key = shared.key_of(work);
      return key.empty() ? work.id() : key;
    };
    const auto park = [&shared = run](const failed_item<item>& failed) {
      for (const Work& work : *failed.value) shared.book.park(work, failed.reason);
    };
    add_pipeline(node, "feed" + std::to_string(index),
                 handlers.inlets.try_emplace(index, 10'000).first->second.source(),
                 pipeline_stages<item>().flatten().then("stage", handlers.services.at(target),
                                                        all.stage, key_of),
                 sink_function<Applied>([](const Applied& /*response*/) {}), all.pipeline,
                 sink_function<failed_item<item>>(park));
  }
};

}  // namespace

void install_program(run_state& run, interpreter& handlers, group& node, cluster_handle& cluster) {
  node_installation{.run = run, .handlers = handlers, .node = node, .cluster = cluster}.install();
}

std::set<std::size_t> subscribers_of(const program& played, bool is_stored) {
  std::set<std::size_t> subscribers;
  for (const std::size_t index : played.used_operations()) {
    const operation& parent = played.operations[index];
    if ((played.kind_of(parent) == service_kind::stored) != is_stored) continue;
    for (const std::size_t child : parent.children) {
      if (played.operations[child].via == route::publish)
        subscribers.insert(played.operations[child].service);
    }
  }
  return subscribers;
}

}  // namespace troupe::chaos::programs
