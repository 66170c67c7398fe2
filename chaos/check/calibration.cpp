#include "chaos/check/calibration.hpp"

#include <fmt/format.h>

#include <cmath>
#include <numeric>

#include "chaos/engine/runner/scenario_runner.hpp"
#include "runtime/service/worker/worker_seam.hpp"

namespace troupe::chaos {
namespace {

constexpr std::uint32_t max_callers = 512;

/// Callers that each send their next request when they have a response.
class closed_loop {
 public:
  closed_loop(started_program& running, const service_profile& profile)
      : running_(running), profile_(profile) {}

  /// Returns the successes a second.
  double run(std::uint32_t callers, duration time) {
    const time_point begin = running_.world().clock().now();
    end_ = begin + time;
    for (std::uint32_t caller = 0; caller < callers; ++caller)
      send(1 + caller % running_.world().nodes());
    running_.wait_until([this] { return open_ == 0; });
    // Callers who never wait for each other are measured by Little's law, which a last slow request does not distort.
    const duration elapsed = callers <= profile_.all_workers()
                                 ? busy_time_ / callers
                                 : running_.world().clock().now() - begin;
    return static_cast<double>(latencies.size()) / seconds_of(elapsed);
  }

  std::vector<duration> latencies;  // of the successes
  std::size_t failures = 0;

 private:
  void send(std::uint32_t node) {
    process_world& world = running_.world();
    ++open_;
    const std::size_t index = random_.below(profile_.samples);
    world.request(
        fmt::format("n{}", node), running_.request_of(index, random_()),
        [this, &world, node, begin = world.clock().now()](const result<http_response>& response) {
          const time_point now = world.clock().now();
          --open_;
          busy_time_ += now - begin;
          if (response && response->status < 400) {
            latencies.push_back(now - begin);
          } else {
            ++failures;
          }
          if (now < end_) send(node);
        });
  }

  started_program& running_;
  const service_profile& profile_;
  seeded_rng random_{1, "calibration"};
  time_point end_;
  duration busy_time_{0};
  std::size_t open_ = 0;
};

// While no poison is on, the mark only makes the worker report that gets the request.
http_request marked(http_request sent) {
  sent.headers.emplace_back("traceparent",
                            fmt::format("00-{0:x}{0:x}-{0:x}-00", detail::poisoned_trace));
  return sent;
}

/// Returns the seconds that each has taken.
std::vector<double> try_samples(started_program& running,
                                const std::vector<request_sample>& samples) {
  const run_clock& clock = running.world().clock();
  const time_point end = clock.now() + std::chrono::seconds(20);
  std::vector<double> latencies;
  for (std::size_t index = 0; index < samples.size() && clock.now() < end; ++index) {
    const http_request sent = running.request_of(index, index);
    const time_point begin = clock.now();
    const result<http_response> response = running.call("n1", index == 0 ? marked(sent) : sent);
    latencies.push_back(seconds_of(clock.now() - begin));
    if (!response)
      running.fail(samples[index].origin + ": the program ended without a response to this sample");
    if (response->status < 400) continue;
    throw std::runtime_error(
        fmt::format("{}: POST {} rejects this sample with status {}: {}\nEach sample must succeed "
                    "without faults; correct or remove it.",
                    samples[index].origin, sent.path, response->status,
                    trimmed(response->body).substr(0, 500)));
  }
  return latencies;
}

// The first sample has been written to this key.
void try_read(started_program& running) {
  const http_request sent = running.read_request(0);
  const result<http_response> response = running.call("n1", sent);
  if (!response) running.fail("--read: the program ended without a response to this request");
  if (response->status < 400) return;
  throw std::runtime_error(fmt::format(
      "--read: {} {} rejects this request with status {}: {}\nIt must succeed after the first "
      "sample; correct it.",
      sent.method, sent.path, response->status, trimmed(response->body).substr(0, 500)));
}

void find_service(const process_world& world, service_profile& profile) {
  constexpr double max_seconds = 30;
  profile.max_deadline = max_seconds;
  const std::optional<marked_arrival>& arrival = world.first_marked_arrival();
  if (!arrival) return;
  // The request has used a little of its time on its way.
  const double time_left = std::max(seconds_of(arrival->time_left), 0.01);
  const double step = time_left > 0.5 ? 0.1 : 0.01;
  profile.max_deadline = std::min(max_seconds, std::ceil(time_left / step) * step);
  for (const auto& [branch, options] : world.agent(arrival->worker.node).services()) {
    if (!arrival->worker.path.starts_with(branch + "/workers/")) continue;
    profile.branch = branch;
    profile.options = options;
  }
}

// A node accepts settings for a service that it may get later.
void check_service_names(const process_world& world, const scenario& played) {
  std::set<std::string> names;
  for (const auto& [branch, options] : world.agent(1).services()) {
    const std::string name = branch.substr(branch.rfind('/') + 1);
    names.insert(name.substr(0, name.find('@')));
  }
  for (const auto& setting : played.overrides) {
    const std::string& key = setting.first;
    const auto is_named = [&](const std::string& name) {
      return key.starts_with(concat({"services.", name, "."}));
    };
    if (key.starts_with("services.") && std::ranges::none_of(names, is_named))
      throw std::runtime_error(
          fmt::format("{}: the program has no such service; it has {}", key, join(names, ", ")));
  }
}

// More callers than workers help a service with batches or coroutines.
void measure_capacity(started_program& running, double time_of_samples, service_profile& profile) {
  const std::chrono::seconds time(
      std::clamp(std::lround(4 * time_of_samples / profile.all_workers()), 2L, 10L));
  constexpr double min_gain = 1.2;
  for (std::uint32_t callers = std::min(profile.all_workers(), max_callers); callers <= max_callers;
       callers *= 2) {
    closed_loop load(running, profile);
    const double rate = load.run(callers, time);
    const double latency = seconds_of(quantile(load.latencies, 0.9));
    const double earlier = std::exchange(profile.capacity, std::max(profile.capacity, rate));
    if (earlier == 0) profile.latency = latency;
    const bool may_gain =
        rate > min_gain * earlier || callers < profile.all_workers() * profile.options.batch_size;
    if (!may_gain || load.failures > 0 || rate > max_offered_rate ||
        3 * latency > profile.max_deadline)
      break;
  }
  if (profile.capacity == 0)
    running.fail(
        "the service fails its samples when they are repeated; choose some that it always accepts");
}

}  // namespace

std::optional<fault_target> preferred_worker(started_program& running) {
  const result<http_response> response = running.call("n1", marked(running.request_of(0, 0)));
  const std::optional<marked_arrival>& arrival = running.world().first_marked_arrival();
  return response && arrival ? std::optional(arrival->worker) : std::nullopt;
}

void warm_up(started_program& running, const service_profile& profile) {
  closed_loop(running, profile).run(std::min(profile.all_workers(), max_callers), duration{0});
}

service_profile calibrate(const checked_program& program, const scenario& played,
                          std::optional<duration> deadline) {
  const time_point begin = std::chrono::steady_clock::now();
  started_program running(program, played);
  service_profile profile{.route = running.route(),
                          .takes_deadline = running.takes_deadline(),
                          .nodes = played.nodes,
                          .start_time = seconds_of(running.world().clock().now() - begin)};
  const std::vector<double> latencies = try_samples(running, program.samples);
  profile.samples = latencies.size();
  profile.has_read = !program.read.empty();
  if (profile.has_read) try_read(running);
  find_service(running.world(), profile);
  check_service_names(running.world(), played);
  warm_up(running, profile);
  measure_capacity(running, std::accumulate(latencies.begin(), latencies.end(), 0.0), profile);
  // A queue needs more than a deadline to fill, so a long one makes each fault last long.
  const double ample =
      profile.takes_deadline
          ? std::round(std::max({2.0, 20 * profile.latency, 4 * std::ranges::max(latencies)}))
          : profile.max_deadline;
  profile.deadline = std::min(profile.max_deadline, deadline ? seconds_of(*deadline) : ample);
  profile.is_deadline_stated = deadline.has_value();
  if (profile.latency < profile.deadline) return profile;
  throw std::runtime_error(
      fmt::format("a request takes {:.3g} s without any fault, and its deadline is {:.3g} s: raise "
                  "that of the service, --deadline, or load.deadline",
                  profile.latency, profile.deadline));
}

}  // namespace troupe::chaos
