#include "chaos/discovery/simulator/simulated_discovery.hpp"

#include <algorithm>
#include <utility>

#include "chaos/discovery/simulator/attempt_counts.hpp"
#include "chaos/discovery/world/discovery_invariants.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "runtime/apps/discovery/completion.hpp"

namespace troupe::chaos {

simulated_discovery::simulated_discovery(world_options options)
    : simulated_world(options.seed),
      options_(std::move(options)),
      stages_(options_, simulated_world::clock(), inputs_, faults()),
      store_(std::make_shared<modelled_store>(simulated_world::clock())),
      models_{.options = options_,
              .stages = stages_,
              .store = *store_,
              .warm_from_peer = std::bind_front(&simulated_discovery::warm_from_peer, this)} {
  for (std::uint32_t count = 0; count < options_.nodes; ++count) {
    add_node<simulated_discovery_node>(models_);
  }
}

void simulated_discovery::start() {
  for (std::uint32_t number = 1; number <= nodes(); ++number) node(number).start();
  clock().settle();
  clock().run_until(clock().now() + simulated_discovery_node::start_time);
}

void simulated_discovery::submit(std::uint32_t number, discovery_request request,
                                 outcome_callback done) {
  auto& own_node = node(number);
  auto caller = std::make_shared<detail::completion>(
      [this, id = request.id.value, done = std::move(done)](discovery_outcome outcome) {
        clock().log().add_to_hash(id);
        done(std::move(outcome), clock().now());
      });
  if (!own_node.is_up())
    return caller->deliver(error{errc::unavailable, "the node is not running"});
  static_cast<void>(inputs_.find_or_add(request.input));
  if (!options_.settings.cache.warm_from.empty()) {
    auto unchecked_caller = std::move(caller);
    caller = std::make_shared<detail::completion>(
        [this, unchecked_caller, request, sent = clock().now()](discovery_outcome outcome) {
          check_age(request, outcome, sent);
          unchecked_caller->deliver(std::move(outcome));
        });
  }
  own_node.core().discover(std::move(request), [caller](discovery_outcome outcome) {
    caller->deliver(std::move(outcome));
  });
}

double simulated_discovery::extra_attempts() {
  const auto& requests = history().requests;
  if (requests.empty()) return 0;
  const auto elapsed = requests.back().deadline - requests.front().intended;
  double max_excess = 0;
  visit_metrics([&](const auto& metrics) {
    max_excess =
        std::max(max_excess, attempts_beyond_budget(metrics, options_.settings.retry, elapsed));
  });
  return max_excess;
}

std::map<std::string, double> simulated_discovery::answer_counts() {
  std::map<std::string, double> out{
      {"whole", 0}, {"partial", 0}, {"cached", 0}, {"failed", 0}, {"in time", 0}};
  visit_metrics([&](const auto& metrics) { add_answers(metrics, out); });
  return out;
}

// Reads the pages of the next node that is up now. Without one, the cache starts empty.
warm_source simulated_discovery::warm_from_peer(std::uint32_t number) {
  for (std::uint32_t step = 1; step < nodes(); ++step) {
    auto& peer = node((number - 1 + step) % nodes() + 1);
    if (!peer.is_up()) continue;
    return [this, &peer, pages = std::make_shared<cache::page_sequence>("the other node")](
               std::function<void(warm_batch)> deliver) {
      peer.post([this, &peer, pages, begin = clock().now(), deliver = std::move(deliver)] {
        const auto page = peer.exists() ? peer.core().discovery().cache().page(pages->next_from())
                                        : error{errc::unavailable, "the other node has ended"};
        if (page) page_request_time_ += clock().now() - begin;
        deliver(page ? pages->read(*page, clock().now() - begin)
                     : warm_batch{.entries = {}, .rejected = {}, .first_error = page.error()});
      });
    };
  }
  return [](const std::function<void(warm_batch)>& deliver) { deliver({}); };
}

// The reported age counts from when the answer was cached. That is after it was computed, by the
// time of its last stage and of the messages in between.
void simulated_discovery::check_age(const discovery_request& request,
                                    const discovery_outcome& outcome, time_point sent) {
  constexpr duration transit_time = std::chrono::seconds(2);
  if (!outcome || !(*outcome)->from_cache) return;
  for (std::uint32_t number = 1; number <= nodes(); ++number) {
    if (!node(number).clock().is_exact()) return;
  }
  const auto computed = inputs_.at(*request.input).last_computed;
  if (!computed) return;
  if ((*outcome)->age + transit_time < sent - *computed) ++history().breaches[age_is_true];
}

}  // namespace troupe::chaos
