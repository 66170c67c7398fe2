// The workloads of README.md in plain CAF 0.17. Two further arguments choose the scheduler (`stealing`
// or `sharing`) and whether the clients' requests have a timeout (`timeout` or `infinite`).

#include <caf/all.hpp>

#include <memory>
#include <stdexcept>
#include <unordered_map>

#include "bench/peers/workload.hpp"

namespace troupe::bench::peers::plain_caf {

caf::behavior server() {
  return {[](std::int64_t number) { return number + 1; }};
}

caf::behavior counter(caf::stateful_actor<std::int64_t>* self) {
  self->state = 0;
  return {[self](std::int64_t) { return ++self->state; }};
}

caf::behavior crashing_server(caf::stateful_actor<int>* self) {
  self->state = 0;
  // The default handler would print each exception.
  self->set_exception_handler(
      [](std::exception_ptr&) -> caf::error { return caf::sec::runtime_error; });
  return {[self](std::int64_t number) {
    if (++self->state == crash_period) throw std::runtime_error("planned crash");
    return number + 1;
  }};
}

/// Replaces the server when it ends. Clients request the new handle only after an error.
caf::behavior supervisor(caf::stateful_actor<caf::actor>* self) {
  self->state = self->spawn<caf::monitored>(crashing_server);
  self->set_down_handler(
      [self](const caf::down_msg&) { self->state = self->spawn<caf::monitored>(crashing_server); });
  return {[self](caf::get_atom) { return self->state; }};
}

struct partial_sum {
  caf::response_promise promise;
  std::int64_t sum = 0;
  int missing = fan_width;
};

caf::behavior aggregator(caf::event_based_actor* self) {
  std::vector<caf::actor> servers(fan_width);
  for (caf::actor& target : servers) target = self->spawn(server);
  return {[self, servers](std::int64_t number) {
    const auto partial = std::make_shared<partial_sum>();
    partial->promise = self->make_response_promise();
    for (const caf::actor& target : servers) {
      self->request(target, request_timeout, number).then([partial](std::int64_t response) {
        partial->sum += response;
        if (--partial->missing == 0) partial->promise.deliver(partial->sum);
      });
    }
    return partial->promise;
  }};
}

caf::behavior stage(caf::event_based_actor* self, const caf::actor& next) {
  return {[self, next](std::int64_t number) {
    caf::response_promise promise = self->make_response_promise();
    self->request(next, request_timeout, number).then([promise](std::int64_t response) mutable {
      promise.deliver(response + 1);
    });
    return promise;
  }};
}

/// What all clients have in common. It does not change while they run.
struct directory {
  caf::duration timeout;
  caf::actor supervisor;
  std::unordered_map<std::string, caf::actor> counters;
};

/// Each request to it is one round.
class client : public caf::event_based_actor {
 public:
  client(caf::actor_config& config, const directory* shared, client_progress* progress,
         caf::actor target)
      : caf::event_based_actor(config),
        shared_(shared),
        progress_(progress),
        target_(std::move(target)) {}

  caf::behavior make_behavior() override {
    return {[this](caf::ok_atom) {
      caf::response_promise promise = round_ = make_response_promise();
      next_request();
      return promise;
    }};
  }

 private:
  void next_request() {
    if (!progress_->begin_request()) {
      round_.deliver(true);
      return;
    }
    if (progress_->kind == workload::keys) target_ = shared_->counters.at(progress_->key());
    attempt();
  }

  void attempt() {
    request(target_, shared_->timeout, progress_->number)
        .then(
            [this](std::int64_t response) {
              progress_->end_request(response);
              next_request();
            },
            [this](const caf::error& reason) { retry(reason); });
  }

  void retry(const caf::error& reason) {
    if (!progress_->may_retry()) fail(system().render(reason));
    request(shared_->supervisor, shared_->timeout, caf::get_atom::value)
        .then([this](const caf::actor& replacement) {
          target_ = replacement;
          attempt();
        });
  }

  const directory* shared_;
  client_progress* progress_;
  caf::actor target_;
  caf::response_promise round_;
};

caf::actor make_target(caf::actor_system& system, workload kind, const caf::actor& common_server) {
  if (kind == workload::fan_out) return system.spawn(aggregator);
  if (kind != workload::chain) return common_server;
  caf::actor head = system.spawn(server);
  for (int i = 1; i < chain_length; ++i) head = system.spawn(stage, head);
  return head;
}

[[noreturn]] void run(const run_plan& plan, const std::string& policy, const std::string& timeout) {
  caf::actor_system_config config;
  config.set("scheduler.policy", caf::atom_from_string(policy));
  config.set("scheduler.max-threads", std::size_t{plan.threads});
  caf::actor_system system(config);
  caf::scoped_actor self(system);
  const auto on_error = [&](const caf::error& reason) { fail(system.render(reason)); };

  directory shared;
  shared.timeout =
      timeout == "infinite" ? caf::duration(caf::infinite) : caf::duration(request_timeout);
  caf::actor common_server = system.spawn(server);
  if (plan.kind == workload::keys) {
    for (int i = 0; i < key_count; ++i) shared.counters[std::to_string(i)] = system.spawn(counter);
  } else if (plan.kind == workload::crash) {
    shared.supervisor = system.spawn(supervisor);
    self->request(shared.supervisor, caf::infinite, caf::get_atom::value)
        .receive([&](const caf::actor& first) { common_server = first; }, on_error);
  }
  std::vector<caf::actor> clients;
  run_rounds(plan, [&](std::vector<client_progress>& progress) {
    while (clients.size() < progress.size()) {
      clients.push_back(system.spawn<client>(&shared, &progress[clients.size()],
                                             make_target(system, plan.kind, common_server)));
    }
    for (const caf::actor& caller : clients) self->send(caller, caf::ok_atom::value);
    for (int i = 0; i < client_count; ++i) self->receive([](bool) {}, on_error);
  });
}

}  // namespace troupe::bench::peers::plain_caf

int main(int argc, char** argv) {
  namespace peers = troupe::bench::peers;
  if (argc != 7)
    peers::fail("arguments: WORKLOAD THREADS ROUNDS ROUND_MILLISECONDS SCHEDULER timeout|infinite");
  try {
    peers::plain_caf::run(peers::parse_plan(argc, argv), argv[5], argv[6]);
  } catch (const std::exception& error) {
    peers::fail(error.what());
  }
}
