#include "chaos/kit/live_node.hpp"

#include <troupe/module.hpp>
#include <troupe/process.hpp>
#include <troupe/published.hpp>

#include <unistd.h>

#include <csignal>
#include <set>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/kit/live_run.hpp"
#include "runtime/node/node_core.hpp"
#include "runtime/service/service_module.hpp"

namespace troupe::chaos {
namespace {

struct started_actor {
  caf::actor_addr address;
  std::uint64_t starts = 0;
};
using started_actors = published<std::map<std::string, started_actor>>;

class actor_killer final : public node_module {
 public:
  actor_killer(const module_context& /*node*/, const started_actors* actors) : actors_(*actors) {}

  [[nodiscard]] std::vector<http_route> routes() override {
    http_route listing{.path = live_actors_path,
                       .name = "chaos_actors",
                       .description = "For live runs.",
                       .access = http_access::admin,
                       .executor = http_executor::event_loop,
                       .response_body = {{.type = "text/plain"}},
                       .handler = std::bind_front(&actor_killer::list, this),
                       .is_traced = false};
    http_route killing = listing;
    killing.method = "DELETE";
    killing.parameters = {{.name = "path", .description = "Of the actor.", .required = true}};
    killing.handler = std::bind_front(&actor_killer::kill, this);
    http_route planting = killing;
    planting.method = "PUT";
    planting.parameters.push_back(
        {.name = "fault", .description = "segfault, hang, leak or none.", .required = true});
    planting.handler = std::bind_front(&actor_killer::plant, this);
    return {listing, killing, planting};
  }

  void add_services(group& services) override { services_.set(services); }

 private:
  void list(const http_request& /*request*/, const http_responder& respond) const {
    std::set<std::string, std::less<>> isolated;
    const auto note_path = [&isolated](std::string_view path) {
      isolated.emplace(path);
      return false;
    };
    inject(note_path, process_fault::none);
    std::string lines;
    const started_actors::version all = actors_.get();
    for (const auto& [path, actor] : *all) {
      if (!caf::actor_cast<caf::actor>(actor.address)) continue;
      lines += concat(
          {path, " ", std::to_string(actor.starts), isolated.contains(path) ? " 1\n" : " 0\n"});
    }
    respond({.content_type = "text/plain", .body = lines});
  }

  void kill(const http_request& request, const http_responder& respond) const {
    const started_actors::version all = actors_.get();
    const auto found = all->find(std::string(request.parameter("path").value_or("")));
    if (found == all->end()) return respond({.status = 404});
    caf::anon_send_exit(found->second.address, caf::exit_reason::kill);
    respond({.status = 204});
  }

  void plant(const http_request& request, const http_responder& respond) const {
    const std::map<std::string_view, process_fault> faults{{"none", process_fault::none},
                                                           {"segfault", process_fault::segfault},
                                                           {"hang", process_fault::hang},
                                                           {"leak", process_fault::leak}};
    const auto fault = faults.find(request.parameter("fault").value_or(""));
    if (fault == faults.end()) return respond({.status = 400});
    const auto is_named = [&](std::string_view path) { return request.parameter("path") == path; };
    respond({.status = inject(is_named, fault->second) > 0 ? 204 : 404});
  }

  std::size_t inject(const std::function<bool(std::string_view)>& matches,
                     process_fault fault) const {
    const std::optional<group> services = *services_.get();
    return services ? inject_process_fault(*services, matches, fault) : 0;
  }

  const started_actors& actors_;
  published<std::optional<group>> services_;
};

options options_of_live_node(const workload_ptr& played, std::span<const char* const> arguments) {
  scenario keys = default_scenario(played);
  add_overrides(keys, {arguments.begin() + 4, arguments.end()});
  options settings = live_node_options(keys);
  settings.log.file = arguments[3];
  settings.http.enabled = true;
  return detail::with_served_objectives(std::move(settings),
                                        detail::serve_built_in_objectives(played->modules));
}

}  // namespace

int serve_live_node(std::span<const char* const> arguments, const workload_list& workloads) {
  sigset_t stop_signal;
  sigemptyset(&stop_signal);
  sigaddset(&stop_signal, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop_signal, nullptr);

  const workload_ptr played = find_workload(workloads, arguments[2]);
  started_actors actors;
  std::vector<module_definition> modules = played->modules;
  modules.push_back(module_of<actor_killer>(&actors));
  const auto note_start = [&actors](const std::string& path, const caf::actor& spawned) {
    actors.update([&](auto& all) { all[path] = {spawned.address(), all[path].starts + 1}; });
    return spawned;
  };
  detail::node_core core(options_of_live_node(played, arguments),
                         detail::module_factories(modules, {detail::make_service_module}),
                         {.decorate = note_start});
  const std::string greeting =
      concat({"it listens on http://127.0.0.1:", std::to_string(core.http_port()), "\n"});
  if (::write(STDOUT_FILENO, greeting.data(), greeting.size()) < 0) return 1;

  constexpr timespec period{.tv_sec = 0, .tv_nsec = 200'000'000};
  while (sigtimedwait(&stop_signal, nullptr, &period) != SIGTERM) {
    if (!core.live()) throw std::runtime_error("the node has given up; its log says why");
  }
  core.stop();
  return 0;
}

}  // namespace troupe::chaos
