#include "chaos/engine/simulator/simulated_world.hpp"

#include <algorithm>
#include <utility>

#include "chaos/engine/simulator/attempt_counts.hpp"
#include "runtime/discovery/cache/saved_answers.hpp"

namespace troupe::chaos {

namespace {

constexpr duration stop_timeout = std::chrono::seconds(60);

}  // namespace

simulated_world::simulated_world(world_options options)
    : world(options.seed, options.nodes, threading::single),
      options_(std::move(options)),
      sim_(options_.seed),
      stages_(options_, sim_, inputs_, faults()),
      links_(*this, options_),
      store_(std::make_shared<modelled_store>(sim_)),
      actors_(*this),
      environment_{.options = options_,
                   .sim = sim_,
                   .run = *this,
                   .actors = actors_,
                   .stages = stages_,
                   .links = links_,
                   .store = *store_,
                   .warm_from_peer = std::bind_front(&simulated_world::warm_from_peer, this)} {
  for (std::uint32_t number = 1; number <= nodes(); ++number) {
    nodes_.try_emplace(number, number, environment_);
  }
}

simulated_world::~simulated_world() {
  recorder().remove_listeners();  // They may have ended before this world.
  faults().switch_all_off();
  for (auto& [number, node] : nodes_) node.destroy();
  // Only leaked actors are still running. They use this world, and CAF waits for all actors.
  actors_.kill_all();
  sim_.settle();
}

void simulated_world::start() {
  for (auto& [number, node] : nodes_) node.start();
  sim_.settle();
  sim_.run_until(sim_.now() + simulated_node::start_time);
}

void simulated_world::stop() {
  for (auto& [number, node] : nodes_) node.stop();
  sim_.run_until(sim_.now() + stop_timeout);
}

std::vector<fault_target> simulated_world::existing_targets() const {
  std::vector<fault_target> out;
  for (const auto& [number, node] : nodes_) {
    if (node.exists()) out.push_back({number, "", actor_kind::supervisor});
    for (const auto& [other, unused] : nodes_) {
      if (other != number) out.push_back(link_target(number, other));
    }
  }
  std::ranges::move(actors_.targets(), std::back_inserter(out));
  return out;
}

void simulated_world::submit(std::uint32_t number, std::uint32_t served_by,
                             discovery_request request, outcome_callback done) {
  auto& node = nodes_.at(number);
  auto caller = std::make_shared<detail::completion>(
      [this, id = request.id.value, done = std::move(done)](discovery_outcome outcome) {
        sim_.log().add_to_hash(id);
        done(std::move(outcome), sim_.now());
      });
  if (!node.is_up()) return caller->deliver(error{errc::unavailable, "the node is not running"});
  const auto input = inputs_.find_or_add(request.input).hash;
  if (!options_.settings.cache.warm_from.empty()) {
    auto unchecked_caller = std::move(caller);
    caller = std::make_shared<detail::completion>(
        [this, unchecked_caller, request, sent = sim_.now()](discovery_outcome outcome) {
          check_age(request, outcome, sent);
          unchecked_caller->deliver(std::move(outcome));
        });
  }
  if (served_by == number) {
    return node.actors().core().discover(std::move(request), [caller](discovery_outcome outcome) {
      caller->deliver(std::move(outcome));
    });
  }
  const auto now = node.clock().at(sim_.now());
  const auto deadline = now + request.budget;
  coordinator_job job{
      .request = std::move(request), .input = input, .accepted = now, .deadline = deadline};
  const auto& server = nodes_.at(served_by);
  if (!server.exists())
    return caller->deliver(error{errc::unavailable, "the other node is not running"});
  node.actors().forward(server.actors(), std::move(job), std::move(caller));
}

open_jobs simulated_world::count_jobs() {
  open_jobs out;
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) add_jobs(node.actors().metrics(), out);
  }
  return out;
}

double simulated_world::extra_attempts() {
  const auto& requests = history().requests;
  if (requests.empty()) return 0;
  const auto elapsed = requests.back().deadline - requests.front().intended;
  double max_excess = 0;
  for (const auto& [number, node] : nodes_) {
    if (!node.is_up()) continue;
    max_excess = std::max(max_excess, attempts_beyond_budget(node.actors().metrics(),
                                                             options_.settings.retry, elapsed));
  }
  return max_excess;
}

double simulated_world::probes_lost() {
  double sum = 0;
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) sum += count_lost_probes(node.actors().metrics());
  }
  return sum;
}

std::map<std::string, double> simulated_world::answer_counts() {
  std::map<std::string, double> out{
      {"whole", 0}, {"partial", 0}, {"cached", 0}, {"failed", 0}, {"in time", 0}};
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) add_answers(node.actors().metrics(), out);
  }
  return out;
}

std::map<std::string, double> simulated_world::counters() {
  std::map<std::string, double> out;
  for (const auto& [number, node] : nodes_) {
    if (node.is_up()) add_counters(node.actors().metrics(), out);
  }
  return out;
}

// Reads the pages of the next node that is up now. Without one, the cache starts empty.
warm_source simulated_world::warm_from_peer(std::uint32_t number) {
  for (std::uint32_t step = 1; step < nodes(); ++step) {
    auto& peer = nodes_.at((number - 1 + step) % nodes() + 1);
    if (!peer.is_up()) continue;
    return [this, &peer, pages = std::make_shared<cache::page_sequence>("the other node")](
               std::function<void(warm_batch)> deliver) {
      peer.post([this, pages, begin = sim_.now(),
                 deliver = std::move(deliver)](detail::discovery_core* core) {
        const auto page = core != nullptr ? core->discovery().cache().page(pages->next_from())
                                          : error{errc::unavailable, "the other node has ended"};
        if (page) history().page_request_time += sim_.now() - begin;
        deliver(page ? pages->read(*page, sim_.now() - begin)
                     : warm_batch{.entries = {}, .rejected = {}, .first_error = page.error()});
      });
    };
  }
  return [](const std::function<void(warm_batch)>& deliver) { deliver({}); };
}

// The reported age counts from when the answer was cached. That is after it was computed, by the
// time of its last stage and of the messages in between.
void simulated_world::check_age(const discovery_request& request, const discovery_outcome& outcome,
                                time_point sent) {
  constexpr duration transit_time = std::chrono::seconds(2);
  if (!outcome || !(*outcome)->from_cache) return;
  const bool clocks_agree =
      std::ranges::all_of(nodes_, [](auto& entry) { return entry.second.clock().is_exact(); });
  const auto computed = inputs_.at(*request.input).last_computed;
  if (!clocks_agree || !computed) return;
  if ((*outcome)->age + transit_time < sent - *computed) ++history().understated_ages;
}

}  // namespace troupe::chaos
