// The service `pricing` with Troupe. docs/design/comparison.md compares it with the other versions.

// Part: service
#include <troupe/node.hpp>

#include <chrono>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

struct order {
  std::string item;
  int count = 1;
};

struct pricing {
  double operator()(const order& request) {
    if (request.count < 1) throw std::invalid_argument("the count must be positive");
    return 2.5 * request.count;
  }
};

using pricing_service = troupe::service<order, double>;

pricing_service add_pricing(troupe::group& parent) {
  return parent.add<pricing>("pricing", {.workers = 3, .idempotent = true});
}

/// Returns the number of requests with this outcome.
double requests(const troupe::node& node, const std::string& outcome) {
  const std::string metrics = node.metrics_text();
  const std::string name =
      "troupe_router_jobs_total{outcome=\"" + outcome + "\",router=\"services/pricing\"} ";
  return std::stod(metrics.substr(metrics.find(name) + name.size()));
}

// Part: tests
#include <troupe/simulation.hpp>

#include <vector>

bool replaces_workers_that_crash(const troupe::node& node, const pricing_service& prices) {
  for (const int count : {0, 0, 0, 2, 2, 2}) static_cast<void>(prices.call({"tea", count}, 1s));
  return requests(node, "answered") == 3 && requests(node, "poisoned") == 3;
}

// A simulation has virtual time, so this test does not wait.
bool responds_once_and_in_time_after_a_loss() {
  troupe::simulation world;
  const auto prices = add_pricing(world.node("shop"));
  world.inject("loss", "share: 100%, target: '*/pricing/workers/*'");
  std::vector<troupe::errc> responses;
  const auto has_expired_once = [&responses] {
    return responses == std::vector{troupe::errc::deadline_exceeded};
  };
  world.at(1s, [&] {
    prices.call({"tea", 2}, 50ms, [&responses](const troupe::result<double>& price) {
      responses.push_back(price ? troupe::errc::none : price.error().code);
    });
  });
  world.at(1s + 51ms, [&] {
    if (!has_expired_once()) world.violate("the response arrives in time");
  });
  world.require("there is exactly one response", has_expired_once);
  return world.run(2s).passed();
}

// Part: measurement
#include <algorithm>
#include <future>
#include <iostream>

using clock_type = std::chrono::steady_clock;
using microseconds = std::chrono::duration<double, std::micro>;

constexpr std::size_t calls = 100'000;

void call_with_callback(const pricing_service& prices, std::vector<microseconds>& latencies,
                        std::promise<void>& done) {
  const auto start = clock_type::now();
  prices.call({"tea", 2}, 50ms, [=, &prices, &latencies, &done](const troupe::result<double>&) {
    latencies.emplace_back(clock_type::now() - start);
    if (latencies.size() == calls) return done.set_value();
    call_with_callback(prices, latencies, done);
  });
}

void call_from_thread(const pricing_service& prices, std::vector<microseconds>& latencies) {
  while (latencies.size() < calls) {
    const auto start = clock_type::now();
    static_cast<void>(prices.call({"tea", 2}, 50ms));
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
  troupe::options settings;
  settings.log.level = "off";
  troupe::node node(settings);
  const auto prices = add_pricing(node);
  if (!replaces_workers_that_crash(node, prices) || !responds_once_and_in_time_after_a_loss()) {
    return 1;
  }
  measure("Troupe, a callback calls", [&](std::vector<microseconds>& latencies) {
    std::promise<void> done;
    call_with_callback(prices, latencies, done);
    done.get_future().wait();
  });
  measure("Troupe, a thread calls",
          [&](std::vector<microseconds>& latencies) { call_from_thread(prices, latencies); });
}
