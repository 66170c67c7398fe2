// What docs/guides/cluster.md promises about discovery in a cluster. The routes and the services of the members
// are real. The history plays the links between them, their HTTP servers and their discovery.

#include <map>

#include "chaos/kit/service_world.hpp"
#include "chaos/selftest/puppet.hpp"
#include "chaos/selftest/random_discovery.hpp"
#include "chaos/selftest/random_histories.hpp"
#include "runtime/apps/discovery/cluster_access.hpp"
#include "runtime/apps/discovery/discovery_routes.hpp"

namespace troupe::chaos {

namespace {

using namespace std::chrono_literals;
using detail::any_result;
using detail::outgoing_request;
using response_callback = std::function<void(any_result)>;

class member_clock final : public thread_clock {
 public:
  explicit member_clock(run_clock& clock) : clock_(clock) {}
  [[nodiscard]] time_point now() const override { return clock_.now(); }

 private:
  run_clock& clock_;
};

/// Passes the calls of a cluster service to a function.
class scripted_link final : public detail::service_client {
 public:
  using send_function = std::function<void(outgoing_request, response_callback)>;

  scripted_link(run_clock& clock, send_function send) : clock_(clock), send_(std::move(send)) {}

  [[nodiscard]] time_point now() const override { return clock_.now(); }
  void send(outgoing_request request, response_callback done) override {
    send_(std::move(request), std::move(done));
  }
  [[nodiscard]] any_result call(outgoing_request) override {
    throw std::logic_error("no thread waits for another member");
  }
  void count_rejection() override {}

 private:
  run_clock& clock_;
  send_function send_;
};

/// Stands in for the HTTP server.
class recorded_exchange final : public detail::http_exchange {
 public:
  recorded_exchange(run_clock& clock, request_events& events, duration thread_delay)
      : clock_(clock), events_(events), thread_delay_(thread_delay) {}

  void respond(http_response response) override {
    events_.add_response(clock_.now(), response);
    body = std::move(response.body);
  }
  void resume(std::function<void()> work) override {
    clock_.call_after(thread_delay_, std::move(work));
  }
  void expire_at(time_point deadline) override {
    events_.add(clock_.now(), "expires " + std::to_string(deadline.time_since_epoch() / 1us));
  }

  std::string body;

 private:
  run_clock& clock_;
  request_events& events_;
  duration thread_delay_;
};

class random_forwarding_run {
 public:
  explicit random_forwarding_run(const simulation_options& options)
      : random_(options.seed ^ 0xf02d), world_(options) {
    settings_.http.threads = static_cast<std::uint32_t>(random_.between(1, 2));
    settings_.http.max_requests = static_cast<std::uint32_t>(random_.between(3, 9));
    if (random_.chance(0.4))
      settings_.cluster.message_limit_bytes = static_cast<std::uint32_t>(udp_capture(3, 0).size());
    plan_.settings = settings_;
  }

  simulation_report play() {
    try {
      for (const auto* name : {"a", "b", "c"}) add_member(name);
      for (int step = 0; step < 12; ++step) play_request();
      for (int step = 0; step < 4; ++step) play_invalidation();
      // A member that cannot begin the work says so at once, and the first one does it.
      world_.node("b").remove("discovery-threads");
      has_remote_threads_ = false;
      play_request();
    } catch (const std::exception& problem) {
      world_.violate(problem.what());
    }
    return world_.run(0s);
  }

 private:
  struct member_record {
    std::map<std::string, std::shared_ptr<detail::service_client>> services = {};
    std::size_t begun_groups = 0;
    // An invalidation reaches it after this delay, or fails then.
    duration call_delay{0};
    errc call_error = errc::none;
  };

  [[nodiscard]] run_clock& clock() { return detail::world_of(world_).clock(); }
  [[nodiscard]] time_point now() { return clock().now(); }
  void require(bool holds, const char* rule) {
    if (!holds) world_.violate(rule);
  }

  [[nodiscard]] detail::discovery_backend backend_of(const std::string& name) {
    detail::discovery_backend out;
    out.clock = std::make_shared<member_clock>(clock());
    out.settings = [this] { return std::make_shared<options>(plan_.settings); };
    out.count_rejection = [this, name] { events_.add(now(), name + " counts a rejection"); };
    out.invalidate = [this, name](std::optional<std::uint64_t> version) {
      events_.add(now(), invalidation_text(name, version));
      return error{};
    };
    out.discover = [this, name](const discovery_request& request, auto done) {
      events_.add_group(now(), name, request);
      const auto& scripts = name == "a" ? plan_.local_groups : plan_.remote_groups;
      const auto& script = scripts.at(members_.at(name).begun_groups++);
      clock().call_after(script.cost, std::bind_front(std::move(done), script.outcome));
    };
    return out;
  }

  static std::string invalidation_text(const std::string& member,
                                       std::optional<std::uint64_t> version) {
    return concat({member, " invalidates ", version ? std::to_string(*version) : "all"});
  }

  [[nodiscard]] detail::cluster_access access_of(const std::string& name) {
    using access = detail::cluster_access;
    const auto link = [this](auto send) { return std::make_shared<scripted_link>(clock(), send); };
    return {.view =
                [this, name] {
                  return cluster_view{
                      .self = name, .partitioned = plan_.is_partitioned, .members = listed_};
                },
            .discovery =
                [=, this](const std::string& service, const call_options& calls, std::string key) {
                  check_key(key);
                  return access::discovery_client(link(std::bind_front(
                      &random_forwarding_run::send_discovery, this, service, calls)));
                },
            .cache =
                [=, this](const std::string& service, const call_options& calls) {
                  return access::cache_client(link(std::bind_front(
                      &random_forwarding_run::send_invalidation, this, service, calls)));
                }};
  }

  void add_member(const std::string& name) {
    auto& node = world_.node(name);
    const auto& running = detail::world_of(world_).named(name).core().find_module<group>();
    running.implementation()->environment().observer->service_added =
        [this, name](const auto&, const detail::service_definition& added, auto client) {
          members_[name].services[added.name] = std::move(client);
          check_options(added.name, added.options);
        };
    auto backend = backend_of(name);
    const auto others = std::make_shared<const detail::discovery_cluster>(
        detail::share_discovery(node, access_of(name), backend));
    if (name != "a") return;
    backend.cluster = [this, others] { return plan_.is_in_cluster ? others : nullptr; };
    for (auto& route : detail::discovery_routes(backend)) routes_[route.path] = route.handler;
  }

  void check_options(const std::string& service, const service_options& options) {
    if (service == "discovery") {
      require(
          options.concurrent == settings_.http.max_requests && !options.breaker.enabled &&
              options.retries.attempts > 1,
          "a member takes as many forwarded requests as its HTTP server, whatever their outcome");
    } else {
      const auto threads = service == "discovery-threads" ? settings_.http.threads : 1;
      require(options.blocking && options.workers == threads,
              "what other members ask for does not block the actors");
    }
  }

  void check_key(const std::string& key) {
    auto input = plan_.body.capture;
    for (const auto& message : plan_.body.messages) input += message.bytes + ",";
    require(keys_.try_emplace(input, key).first->second == key &&
                inputs_.try_emplace(key, input).first->second == input,
            "requests have the same key exactly if they have the same input");
  }

  void deliver(const std::shared_ptr<detail::service_client>& service, duration delay, errc code,
               outgoing_request request, response_callback done) {
    clock().call_after(delay, [=] {
      if (code != errc::none) return done(error{code, "as planned"});
      service->send(request, done);
    });
  }

  void send_discovery(const std::string& service, const call_options& calls,
                      outgoing_request request, response_callback done) {
    events_.add_call(now(), calls, request.deadline, {request.id, request.trace});
    deliver(members_.at("b").services.at(service), plan_.call_delay, plan_.call_error,
            std::move(request), std::move(done));
  }

  void send_invalidation(const std::string& service, const call_options& calls,
                         outgoing_request request, response_callback done) {
    events_.add_call(now(), calls, request.deadline, {});
    const auto& member = members_.at(calls.member);
    deliver(member.services.at(service), member.call_delay, member.call_error, std::move(request),
            std::move(done));
  }

  /// Returns the body of the response.
  std::string handle(const std::string& path, http_request request,
                     const request_events& expected) {
    const auto exchange = std::make_shared<recorded_exchange>(clock(), events_, plan_.thread_delay);
    routes_.at(path)(std::move(request), http_responder(exchange));
    clock().run_until(now() + 4s);
    std::exchange(events_, {}).compare_with(expected);
    require(exchange.use_count() == 1, "nothing keeps a request that has ended");
    return exchange->body;
  }

  void play_request() {
    plan_ = random_discovery(random_, settings_, now());
    for (auto& [name, member] : members_) member.begun_groups = 0;
    std::stop_source client;
    plan_.request.stop = client.get_token();
    if (plan_.leave_time)
      clock().call_at(*plan_.leave_time, [client]() mutable { client.request_stop(); });
    auto predicted = plan_;
    if (!has_remote_threads_ && plan_.call_error == errc::none)
      predicted.call_error = errc::unavailable;
    handle("/v1/discover", plan_.request, predict_discovery(predicted, now()));
  }

  void list_members() {
    listed_.clear();
    for (auto& [name, member] : members_) {
      member.call_error = random_.chance(0.5)   ? errc::none
                          : random_.chance(0.5) ? errc::deadline_exceeded
                                                : errc::unavailable;
      member.call_delay =
          member.call_error == errc::deadline_exceeded ? 3s : 1ms * random_.between(0, 2999);
      listed_.push_back({.name = name,
                         .state = random_.chance(0.7) ? member_state::up : member_state::suspect,
                         .draining = random_.chance(0.3),
                         .services = {"discovery"},
                         .linked = random_.chance(0.7)});
      if (random_.chance(0.8)) listed_.back().services.emplace_back("discovery-cache");
    }
  }

  void play_invalidation() {
    plan_.is_in_cluster = random_.chance(0.9);
    plan_.is_partitioned = random_.chance(0.3);
    list_members();
    std::optional<std::uint64_t> version;
    if (random_.chance(0.6)) version = random_.below(3);
    request_events expected;
    expected.add(now(), invalidation_text("a", version));
    auto end = now();
    std::string missed;
    for (const auto& listed : listed_) {
      if (!plan_.is_in_cluster || listed.name == "a" || listed.services.size() == 1) continue;
      const auto& member = members_.at(listed.name);
      expected.add_call(now(), {.priority = call_priority::urgent, .member = listed.name},
                        now() + 3s, {});
      end = std::max(end, now() + member.call_delay);
      if (member.call_error != errc::none) {
        missed += listed.name;
      } else {
        expected.add(now() + member.call_delay, invalidation_text(listed.name, version));
      }
    }
    expected.add_response(end, missed.empty() ? http_response{.body = "{\"invalidated\":true}\n"}
                                              : error_response({errc::unavailable, "any text"}));
    http_request request;
    if (version) request.parameters = {{"model", std::to_string(*version)}};
    compare_with_model("the members that have missed an invalidation",
                       members_in(handle("/v1/cache/invalidate", request, expected)), missed);
  }

  [[nodiscard]] std::string members_in(const std::string& body) const {
    std::string out;
    for (const auto& [name, member] : members_) {
      if (body.find(concat({" ", name, ","})) != std::string::npos ||
          body.find(concat({" ", name, "\""})) != std::string::npos)
        out += name;
    }
    return out;
  }

  rng random_;
  options settings_;
  planned_discovery plan_;
  bool has_remote_threads_ = true;
  request_events events_;
  std::vector<cluster_member> listed_;
  std::map<std::string, std::string> keys_;    // by input
  std::map<std::string, std::string> inputs_;  // by key
  std::map<std::string, member_record> members_;
  std::map<std::string, http_handler> routes_;  // of the member "a", by path
  troupe::simulation world_;  // It ends first, because its callbacks use the other members.
};

}  // namespace

simulation_report play_random_forwarding(const simulation_options& options) {
  return random_forwarding_run(options).play();
}

}  // namespace troupe::chaos
