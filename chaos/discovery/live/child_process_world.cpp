#include "chaos/discovery/live/child_process_world.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "chaos/discovery/live/node_protocol.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;

constexpr duration start_timeout = 20s;
constexpr duration stop_timeout = 20s;
constexpr duration metrics_timeout = 1s;
constexpr std::uint64_t disk_bytes = 4U << 20U;

std::vector<std::string> arguments_of(std::uint32_t number,
                                      const child_process_world::overrides& settings,
                                      const small_disk* disk) {
  const auto name = concat({"n", std::to_string(number)});
  child_process_world::overrides keys{
      {"http.port", "0"},
      {"node.name", name},
      {"log.file", disk != nullptr ? (disk->folder() / name).string() : "/dev/null"},
      {"log.level", disk != nullptr ? "debug" : "warn"}};
  keys.insert(keys.end(), settings.begin(), settings.end());
  std::vector<std::string> out{"node"};
  for (const auto& [key, value] : keys) {
    out.emplace_back("--set");
    out.push_back(concat({key, "=", value}));
  }
  return out;
}

// Returns whether `condition` became true in time.
template <class Condition>
bool run_until(event_loop& loop, duration timeout, Condition condition) {
  constexpr duration poll_interval = 10ms;
  const auto deadline = loop.now() + timeout;
  while (!condition() && loop.now() < deadline) loop.run_until(loop.now() + poll_interval);
  return condition();
}

}  // namespace

child_process_world::child_process_world(std::uint64_t seed, std::uint32_t nodes,
                                         const overrides& settings, bool needs_disk)
    : live_world(seed, nodes),
      disk_(needs_disk ? std::make_unique<small_disk>(fault_watchdog(), disk_bytes) : nullptr),
      environment_{
          .run = *this, .cleanup = fault_watchdog(), .troupe = find_troupe(), .disk = disk_.get()} {
  for (std::uint32_t number = 1; number <= nodes; ++number) {
    nodes_.try_emplace(number, number, arguments_of(number, settings, disk_.get()), environment_);
  }
}

child_process_world::~child_process_world() { faults().switch_all_off(); }

void child_process_world::start() {
  for (auto& [number, node] : nodes_) node.start();
  const bool ready = run_until(loop(), start_timeout, [this] {
    return std::ranges::none_of(nodes_, [](auto& entry) { return entry.second.url().empty(); });
  });
  if (!ready) throw std::runtime_error("a child node did not start; its message is above");
}

void child_process_world::stop() {
  for (auto& [number, node] : nodes_) node.stop();
  run_until(loop(), stop_timeout, [this] { return actors_running() == 0; });
}

std::size_t child_process_world::actors_running() {
  return static_cast<std::size_t>(
      std::ranges::count_if(nodes_, [](auto& entry) { return entry.second.is_running(); }));
}

std::vector<fault_target> child_process_world::existing_targets() const {
  std::vector<fault_target> out;
  for (const auto& [number, node] : nodes_) {
    if (node.is_running()) out.push_back({number, "", actor_kind::supervisor});
  }
  return out;
}

// Only nodes that can respond are asked, not those that are paused.
open_jobs child_process_world::count_jobs() {
  open_jobs out;
  for (const auto& [number, node] : nodes_) {
    if (node.url().empty() || node.is_paused()) continue;
    const auto page = client_.get(node.url() + "/metrics", metrics_timeout);
    if (page.status == 200) {
      count_jobs_in_page(page.body, out);
    } else {
      out.known = false;
    }
  }
  return out;
}

void child_process_world::submit(std::uint32_t, std::uint32_t served_by, discovery_request request,
                                 outcome_callback done) {
  const auto& url = nodes_.at(served_by).url();
  if (url.empty()) return done(error{errc::unavailable, "the node is not running"}, loop().now());
  post_discovery(client_, loop(), url, request, std::move(done));
}

}  // namespace troupe::chaos
