#include "runtime/service/fault_agent.hpp"

#include <sys/prctl.h>

#include <troupe/published.hpp>

#include <csignal>
#include <thread>

#include "runtime/node/agent_setup.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/service/harness_link.hpp"

namespace troupe::detail {
namespace {

struct agent_parts {
  agent_setup setup;
  harness_link harness{setup.socket};
  std::atomic<std::uint32_t> ended_hangs = 0;
};

class watched_worker final : public live_seam {
 public:
  static constexpr duration healthy{-1};

  watched_worker(agent_parts& agent, std::string path, fault_agent::planter planter)
      : plant(std::move(planter)), agent_(agent), path_(std::move(path)) {}

  void note_hello() override { is_starting = false; }
  [[nodiscard]] bool is_slow() const override { return sickness.load() > duration{0}; }

  [[nodiscard]] request_fault next_fault(const service_job& job) override {
    if (const process_fault defect = poison_in(job); defect != process_fault::none) return {defect};
    const duration delay = sickness;
    if (delay == healthy || !job.request) return {};
    agent_.harness.send({{"type", "sick"}, {"path", path_}});
    if (delay > duration{0}) return {.delay = delay};
    return {.failure = {errc::internal, "injected failure"}};
  }

  [[nodiscard]] error before_handler(const service_job& job, time_point /*now*/) override {
    const std::uint32_t ended_hangs = agent_.ended_hangs;
    const request_fault fault = next_fault(job);
    std::this_thread::sleep_for(fault.delay);
    if (fault.defect == process_fault::none) return fault.failure;
    if (fault.defect == process_fault::segfault) {
      ::prctl(PR_SET_DUMPABLE, 0);  // It leaves no core file.
      std::raise(SIGSEGV);
    }
    agent_.ended_hangs.wait(ended_hangs);
    return {errc::unavailable, "injected hang"};
  }

  const fault_agent::planter plant;
  std::atomic<bool> is_starting = plant != nullptr;
  std::atomic<duration> sickness = healthy;  // the delay of each request; 0: each fails

 private:
  // The harness decides, because a poison outlasts this process.
  process_fault poison_in(const service_job& job) {
    const std::string* const key = agent_.setup.intercepts_timers ? timed_key(job) : nullptr;
    if (key == nullptr && !is_poisoned(job)) return process_fault::none;
    nlohmann::json question{
        {"type", "poison"},
        {"path", path_},
        {"ends_node", !plant},
        {"time_left", (job.deadline - std::chrono::steady_clock::now()).count()}};
    if (key != nullptr) question["timer"] = std::hash<std::string>()(*key);
    return agent_.harness.request(std::move(question)).at("defect").get<process_fault>();
  }

  agent_parts& agent_;
  const std::string path_;
};

class connected_agent final : public fault_agent {
 public:
  explicit connected_agent(const agent_setup& setup) : parts_{setup} {
    parts_.harness.start(std::bind_front(&connected_agent::execute, this));
    list_actors();
  }

  void note_actor(const std::string& path, const caf::actor_addr& started) override {
    actors_.update([&](actor_table& all) {
      all[path].address = started;
      ++all[path].starts;
    });
  }

  void note_service(const std::string& branch, const service_options& options) override {
    parts_.harness.send({{"type", "service"},
                         {"path", branch},
                         {"workers", options.worker_count()},
                         {"batch_size", options.batch.max_size},
                         {"isolated", options.isolated},
                         {"blocking", options.blocking},
                         {"breaker", options.breaker.enabled},
                         {"deadline", options.deadline.count()},
                         {"hang_time", options.hang_time.count()}});
  }

  void note_listening(std::uint16_t http_port) override {
    list_actors();
    parts_.harness.send({{"type", "listening"}, {"port", http_port}});
  }

  [[nodiscard]] std::shared_ptr<live_seam> seam_of(const std::string& path,
                                                   planter plant) override {
    auto worker = std::make_shared<watched_worker>(parts_, path, std::move(plant));
    actors_.update([&](actor_table& all) { all[path].worker = worker; });
    return worker;
  }

  [[nodiscard]] error use_store(duration timeout, const std::function<void()>& call) override {
    const nlohmann::json response = parts_.setup.intercepts_store
                                        ? parts_.harness.request({{"type", "store"}})
                                        : nlohmann::json{{"delay", 0}};
    const duration delay{response.value("delay", timeout.count())};
    std::this_thread::sleep_for(std::min(delay, timeout));
    if (response.contains("delay")) call();
    if (delay < timeout) return {};
    return {errc::unavailable, "the stalled store did not respond within store.timeout"};
  }

 private:
  struct known_actor {
    caf::actor_addr address;
    std::uint64_t starts = 0;
    std::weak_ptr<watched_worker> worker;
  };
  using actor_table = std::map<std::string, known_actor>;

  void execute(const nlohmann::json& order) {
    const std::string type = order.at("type");
    if (type == "list") return list_actors();
    if (type == "end_hangs") {
      ++parts_.ended_hangs;
      return parts_.ended_hangs.notify_all();
    }
    const auto all = actors_.get();
    const auto found = all->find(order.at("path").get<std::string>());
    if (found == all->end()) return;
    if (type == "kill") return caf::anon_send_exit(found->second.address, caf::exit_reason::kill);
    const std::shared_ptr<watched_worker> worker = found->second.worker.lock();
    if (!worker) return;
    if (type == "sicken") worker->sickness = duration{order.at("delay").get<duration::rep>()};
    if (type == "cure") worker->sickness = watched_worker::healthy;
    if (type == "plant" && worker->plant && worker->plant(order.at("defect").get<process_fault>()))
      parts_.harness.send(
          {{"type", "planted"}, {"path", found->first}, {"defect", order.at("defect")}});
  }

  void list_actors() {
    nlohmann::json running = nlohmann::json::object();
    const auto all = actors_.get();
    for (const auto& [path, actor] : *all) {
      if (!caf::actor_cast<caf::actor>(actor.address)) continue;
      const std::shared_ptr<watched_worker> worker = actor.worker.lock();
      running[path] = {{"starts", actor.starts},
                       {"isolated", worker && worker->plant},
                       {"starting", worker && worker->is_starting}};
    }
    parts_.harness.send({{"type", "actors"}, {"actors", running}});
  }

  agent_parts parts_;
  published<actor_table> actors_;
};

}  // namespace

fault_agent* fault_agent::of_this_process() {
  const std::optional<agent_setup>& setup = agent_setup::of_this_process();
  if (!setup || order_of_this_process()) return nullptr;
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): its thread runs until the process ends
  static auto* const agent = new connected_agent(*setup);
  return agent;
}

}  // namespace troupe::detail
