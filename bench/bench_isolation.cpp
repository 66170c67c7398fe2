// What a call to an isolated service costs, and how soon the service responds again after a segfault.

#include <troupe/node.hpp>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <latch>
#include <vector>

namespace {

using namespace std::chrono_literals;
using echo_service = troupe::service<std::string, std::string>;
using steady = std::chrono::steady_clock;

constexpr std::size_t payload_bytes = 100;
constexpr int rounds = 7;

struct echo {
  std::string operator()(const std::string& request) const {
    if (request.empty()) static_cast<void>(std::raise(SIGSEGV));
    return request;
  }
};

double median_of(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

double microseconds_since(steady::time_point start) {
  return std::chrono::duration<double, std::micro>(steady::now() - start).count();
}

void require_response(const troupe::result<std::string>& response) {
  if (response) return;
  static_cast<void>(std::fprintf(stderr, "a call has failed: %s\n", response.error().text.c_str()));
  std::_Exit(1);
}

/// Each callback sends the next call.
struct chain {
  const echo_service* target = nullptr;
  std::latch* ended = nullptr;
  int calls_left = 0;

  void send() {
    if (calls_left-- == 0) return ended->count_down();
    target->call(std::string(payload_bytes, 'x'), 10s, [this](const auto& response) {
      require_response(response);
      send();
    });
  }
};

double microseconds_of_callbacks(const echo_service& target, int outstanding, int calls) {
  std::latch ended(outstanding);
  std::vector<chain> chains(static_cast<std::size_t>(outstanding),
                            {&target, &ended, calls / outstanding});
  const auto start = steady::now();
  for (chain& each : chains) each.send();
  ended.wait();
  return microseconds_since(start) / calls;
}

double microseconds_of_waiting(const echo_service& target, int calls) {
  const auto start = steady::now();
  for (int call = 0; call < calls; ++call)
    require_response(target.call(std::string(payload_bytes, 'x'), 10s));
  return microseconds_since(start) / calls;
}

void print_costs(const char* name, const echo_service& target) {
  std::vector<double> waiting(rounds);
  std::vector<double> alone(rounds);
  std::vector<double> many(rounds);
  for (std::size_t round = 0; round < rounds; ++round) {
    waiting[round] = microseconds_of_waiting(target, 4000);
    alone[round] = microseconds_of_callbacks(target, 1, 4000);
    many[round] = microseconds_of_callbacks(target, 64, 64'000);
  }
  std::printf("%-12s waiting thread %6.1f us   callback %6.1f us   64 outstanding %9.0f calls/s\n",
              name, median_of(waiting), median_of(alone), 1e6 / median_of(many));
}

// From the call that segfaults until the response to the next call.
void print_recovery(const char* name, const echo_service& target) {
  std::vector<double> times(21);
  for (double& time : times) {
    // The next spare starts meanwhile.
    for (const auto end = steady::now() + 200ms; steady::now() < end;)
      require_response(target.call("x", 10s));
    const auto start = steady::now();
    static_cast<void>(target.call("", 10s));
    require_response(target.call("x", 10s));
    time = microseconds_since(start) / 1000;
  }
  std::printf("%-12s serves again after %5.1f ms (median), %5.1f ms (most)\n", name,
              median_of(times), std::ranges::max(times));
}

}  // namespace

int main() try {
  troupe::options settings;
  settings.log.level = "off";
  troupe::node node(settings);
  troupe::service_options once{.breaker = {.enabled = false}, .isolated = true};
  const echo_service inside = node.add<echo>("inside");
  const echo_service isolated = node.add<echo>("isolated", {.isolated = true});
  const echo_service idempotent =
      node.add<echo>("idempotent", {.idempotent = true, .isolated = true});
  const echo_service with_spare = node.add<echo>("with-spare", once);
  once.isolation.spares = 0;
  const echo_service without_spare = node.add<echo>("without-spare", once);
  print_costs("in the node", inside);
  print_costs("isolated", isolated);
  print_costs("isolated, idempotent", idempotent);
  print_recovery("one spare", with_spare);
  print_recovery("no spare", without_spare);
} catch (const std::exception& failure) {
  static_cast<void>(std::fprintf(stderr, "%s\n", failure.what()));
  return 1;
}
