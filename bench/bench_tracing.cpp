// Claim: tracing that is off, or does not sample, adds at most 50 ns to a call, and a recorded span at most 0.5 us. The
// sampler by errors costs a service at most 15 % of its rate. The analysis takes 500,000 spans in a second.
// All times are processor time of the whole process, so they include the collection of the spans.

#include <troupe/module.hpp>
#include <troupe/node.hpp>

#include <cstdio>
#include <ctime>
#include <latch>

#include "actors/modules/tracing/latency.hpp"
#include "actors/modules/tracing/root_cause.hpp"
#include "bench/support/samples.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"

namespace troupe::bench {
namespace {

double process_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

void call_in_turn(const service<int, int>& echo, int left, std::latch& done) {
  if (left == 0) return done.count_down();
  echo.call(left, std::chrono::seconds(30), [&](const result<int>& response) {
    if (!response) std::abort();
    call_in_turn(echo, *response - 1, done);
  });
}

double nanoseconds_of_call(node& running, const service<int, int>& echo) {
  constexpr int callers = 16;
  constexpr int calls = 400;
  std::latch done(callers);
  const double start = process_seconds();
  for (int caller = 0; caller < callers; ++caller) call_in_turn(echo, calls, done);
  done.wait();
  do_not_optimize(running.find_module<tracing_handle>().show({1, 1}));  // collects the rest
  return (process_seconds() - start) * 1e9 / callers / calls;
}

// The samplers take short turns in one node, so that other load affects all alike. A node without the
// module does for a call what it does with "none". The row of "none" shows the noise.
void measure_samplers() {
  options settings;
  settings.log.level = "off";
  node running(settings, {tracing_module()});
  const auto echo = running.add_function("echo", [](const int& number) { return number; });
  const auto time_with = [&](const char* sampler) {
    settings.of<tracing_settings>() = {.sampler = sampler, .ratio = 0};
    if (const auto report = running.reload(settings); !report)
      throw std::runtime_error(report.error().text);
    return nanoseconds_of_call(running, echo);
  };
  for (const char* sampler : {"none", "random", "adaptive", "errors", "all"}) {
    std::vector<double> plain;
    std::vector<double> extra;
    for (int round = 0; round < 61; ++round) {
      plain.push_back(time_with("none"));
      extra.push_back(time_with(sampler) - plain.back());
    }
    std::printf("%-8s %+5.0f ns for a call of %.0f ns and two spans: %3.0f %% of the rate\n",
                sampler, median(extra), median(plain),
                100 * median(plain) / (median(plain) + median(extra)));
  }
}

void measure_trace_analysis() {
  tracing::span_maker maker;
  rng random(1);
  for (std::uint64_t trace = 1; trace <= 25'000; ++trace) {
    for (std::uint64_t id = 1; id <= 20; ++id) {
      const int start = 10 * static_cast<int>(id);
      maker.add(trace, {{id, id / 2, std::to_string(id), start, 500 - start - random.between(0, 9),
                         random.chance(0.01) ? errc::internal : errc::none}});
    }
  }
  const auto count = static_cast<double>(maker.spans.size());
  const double start = process_seconds();
  const auto traces = tracing::assemble(std::move(maker.spans));
  do_not_optimize(tracing::analyse_latency(traces));
  do_not_optimize(tracing::find_root_cause(traces));
  std::printf("trees, latency and root cause: %.0f spans in a second\n",
              count / (process_seconds() - start));
}

}  // namespace
}  // namespace troupe::bench

int main() try {
  troupe::bench::measure_samplers();
  troupe::bench::measure_trace_analysis();
} catch (const std::exception& failure) {
  std::fprintf(stderr, "%s\n", failure.what());
  return 1;
}
