#include <troupe/support/text.hpp>

#include "runtime/interceptors/response_cache.hpp"
#include "runtime/node/node_context.hpp"

namespace troupe {

std::string process_crash::text() const {
  if (signal.empty())
    return "the process has ended without a stop, as after SIGKILL or a lack of memory";
  if (site.service.empty()) return concat({signal, ", not from the worker of a service"});
  const std::string call = trace.empty() ? "" : concat({", request ", request, ", trace ", trace});
  return concat({signal, " in ", site.service, " ", site.version, call});
}

std::vector<node_module*> module_context::modules() const {
  std::vector<node_module*> constructed;
  for (const auto& module : detail::modules_of(runtime)) {
    if (module) constructed.push_back(module.get());
  }
  return constructed;
}

std::span<const module_declaration* const> module_context::declarations() const {
  return runtime->declarations;
}

std::chrono::system_clock::time_point module_context::wall_time() const {
  if (!parts.is_simulated) return std::chrono::system_clock::now();
  return std::chrono::system_clock::time_point(now().time_since_epoch() +
                                               runtime->parts.simulated_epoch);
}

std::uint64_t module_context::seed() const {
  return (runtime->tree.new_seed() << 32U) ^ runtime->tree.new_seed();
}

std::optional<cluster_view> module_context::cluster() const {
  const std::function<cluster_view()>& view = *runtime->parts.cluster;
  return view ? std::optional(view()) : std::nullopt;
}

std::shared_ptr<detail::service_client> detail::member_client(const node_context* node,
                                                              const std::string& member,
                                                              const std::string& name,
                                                              const service_codecs& codecs) {
  const auto& client_of = *node->parts.member_client;
  if (!client_of) throw std::logic_error("service_on needs a node that is in a cluster");
  return client_of(name, codecs, member);
}

std::string module_context::name() const {
  const std::optional<cluster_view> view = cluster();
  return view ? view->self : parts.settings.node.name;
}

bool module_context::has_started() const { return runtime->has_started(); }

std::vector<component_health> module_context::health_report() const {
  return runtime->health_report();
}

std::vector<objective_status_ptr> module_context::objectives() const {
  return runtime->parts.objectives->statuses();
}

void module_context::note_change(node_change change) const {
  runtime->parts.changes->add(std::move(change));
}

std::vector<node_change> module_context::changes_since(time_point start) const {
  return runtime->parts.changes->since(start);
}

const std::optional<process_crash>& module_context::last_crash() const {
  return *runtime->parts.last_crash;
}

std::vector<std::string> module_context::cached_responses() const {
  std::vector<std::string> responses;
  for (const auto& cache : runtime->parts.caches->all())
    std::ranges::move(cache->encoded_responses(), std::back_inserter(responses));
  return responses;
}

void module_context::empty_caches() const {
  for (const auto& cache : runtime->parts.caches->all()) cache->invalidate(nullptr);
}

std::optional<std::uint64_t> module_context::simulated_memory_bytes() const {
  const auto& work = runtime->tree.work();
  return work ? std::optional(work->memory_bytes()) : std::nullopt;
}

}  // namespace troupe
