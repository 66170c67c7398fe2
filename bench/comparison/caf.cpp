// The service `pricing` in plain CAF 0.17. docs/design/comparison.md compares it with the other versions.

// Part: service
#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

struct order {
  std::string item;
  int count = 1;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(order)

using worker_actor = caf::typed_actor<caf::replies_to<order>::with<double>>;

worker_actor::behavior_type pricing_worker(worker_actor::pointer) {
  return {[](const order& request) {
    if (request.count < 1) throw std::invalid_argument("the count must be positive");
    return 2.5 * request.count;
  }};
}

using request_counts = std::map<std::string, std::uint64_t>;

// A request names its deadline, because CAF does not send the timeout of a request.
using pricing_actor = caf::typed_actor<caf::replies_to<order, caf::timespan>::with<double>,
                                       caf::replies_to<caf::get_atom>::with<request_counts>>;

struct pricing_state {
  std::vector<worker_actor> workers;
  std::size_t next = 0;
  request_counts requests;  // by outcome
};

/// Distributes orders to three workers, and replaces a worker that has ended.
pricing_actor::behavior_type pricing(pricing_actor::stateful_pointer<pricing_state> self,
                                     decltype(&pricing_worker) worker) {
  auto& state = self->state;
  for (int i = 0; i < 3; ++i) state.workers.push_back(self->spawn<caf::monitored>(worker));
  self->set_down_handler([self, worker, &state](const caf::down_msg& down) {
    std::ranges::replace(state.workers, caf::actor_cast<worker_actor>(down.source),
                         self->spawn<caf::monitored>(worker));
  });
  return {[self, &state](const order& request, caf::timespan deadline) {
            auto promise = self->make_response_promise<double>();
            const auto& target = state.workers[state.next++ % state.workers.size()];
            self->request(target, deadline, request)
                .then(
                    [promise, &state](double price) mutable {
                      ++state.requests["answered"];
                      promise.deliver(price);
                    },
                    [promise, &state](caf::error& error) mutable {
                      ++state.requests[error == caf::sec::request_timeout ? "expired" : "crashed"];
                      promise.deliver(std::move(error));
                    });
            return promise;
          },
          [&state](caf::get_atom) { return state.requests; }};
}

// Part: tests
#include <caf/scheduler/test_coordinator.hpp>

struct test_config : caf::actor_system_config {
  test_config() { set("scheduler.policy", caf::atom("testing")); }
};

/// Runs the service on the calling thread, in virtual time.
struct test_service {
  explicit test_service(decltype(&pricing_worker) worker) : prices(system.spawn(pricing, worker)) {}

  void run_for(caf::timespan time) {
    scheduler.run();
    scheduler.advance_time(time);
    scheduler.run();
  }

  test_config config;
  caf::actor_system system{config};
  caf::scheduler::test_coordinator& scheduler =
      dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler());
  pricing_actor prices;
  caf::scoped_actor client{system};
};

bool replaces_workers_that_crash() {
  test_service test(pricing_worker);
  for (const int count : {0, 0, 0, 2, 2, 2}) {
    test.client->send(test.prices, order{"tea", count}, caf::timespan(50ms));
    test.run_for(50ms);
  }
  request_counts requests;
  auto response = test.client->request(test.prices, caf::infinite, caf::get_atom::value);
  test.run_for(50ms);
  response.receive([&](request_counts& counts) { requests = std::move(counts); },
                   [](const caf::error&) {});
  return requests == request_counts{{"answered", 3}, {"crashed", 3}};
}

/// Loses each order: it never responds.
worker_actor::behavior_type losing_worker(worker_actor::pointer self) {
  return {[self](const order&) { return self->make_response_promise<double>(); }};
}

bool responds_once_and_in_time_after_a_loss() {
  test_service test(losing_worker);
  auto response =
      test.client->request(test.prices, caf::infinite, order{"tea", 2}, caf::timespan(50ms));
  test.run_for(50ms);
  const auto responses_in_time = test.client->mailbox().size();
  test.run_for(1s);
  const auto responses = test.client->mailbox().size();
  bool has_expired = false;
  response.receive([](double) {},
                   [&has_expired](const caf::error& error) {
                     has_expired = error == caf::sec::request_timeout;
                   });
  return responses_in_time == 1 && responses == 1 && has_expired;
}

// Part: measurement
#include <iostream>

using clock_type = std::chrono::steady_clock;
using microseconds = std::chrono::duration<double, std::micro>;

constexpr std::size_t calls = 100'000;

void call_from_actor(caf::event_based_actor* self, const pricing_actor& prices,
                     std::vector<microseconds>& latencies) {
  const auto start = clock_type::now();
  const auto on_response = [=, &latencies] {
    latencies.emplace_back(clock_type::now() - start);
    if (latencies.size() < calls) call_from_actor(self, prices, latencies);
  };
  self->request(prices, caf::infinite, order{"tea", 2}, caf::timespan(50ms))
      .then([=](double) { on_response(); }, [=](const caf::error&) { on_response(); });
}

void call_from_thread(caf::scoped_actor& self, const pricing_actor& prices,
                      std::vector<microseconds>& latencies) {
  while (latencies.size() < calls) {
    const auto start = clock_type::now();
    self->request(prices, caf::infinite, order{"tea", 2}, caf::timespan(50ms))
        .receive([](double) {}, [](const caf::error&) {});
    latencies.emplace_back(clock_type::now() - start);
  }
}

/// Prints the median latency in microseconds and the calls per second.
template <class Call>
void measure(const char* caller, const Call& call) {
  std::vector<microseconds> latencies;
  const auto start = clock_type::now();
  call(latencies);
  const std::chrono::duration<double> elapsed = clock_type::now() - start;
  std::ranges::nth_element(latencies, latencies.begin() + calls / 2);
  std::cout << caller << '\t' << latencies[calls / 2].count() << '\t' << calls / elapsed.count()
            << '\n';
}

int main() {
  if (!replaces_workers_that_crash() || !responds_once_and_in_time_after_a_loss()) return 1;
  caf::actor_system_config config;
  // Troupe has the same settings. They suit requests that follow each other.
  config.set("scheduler.policy", caf::atom("sharing"));
  config.set("scheduler.max-threads", std::size_t{1});
  caf::actor_system system(config);
  const auto prices = system.spawn(pricing, pricing_worker);
  caf::scoped_actor self(system);
  measure("CAF, an actor calls", [&](std::vector<microseconds>& latencies) {
    self->wait_for(self->spawn(
        [&](caf::event_based_actor* client) { call_from_actor(client, prices, latencies); }));
  });
  measure("CAF, a thread calls",
          [&](std::vector<microseconds>& latencies) { call_from_thread(self, prices, latencies); });
}
