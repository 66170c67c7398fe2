#pragma once

// Tests of whole services and modules in virtual time: nodes, load and faults, repeatable from a seed.
//
//   troupe::simulation_report play(const troupe::simulation_options& options) {
//     troupe::simulation world(options);
//     auto prices = world.node("shop").add<pricing>("pricing", {.workers = 3});
//     world.inject("crash", "share: 1%, target: '*/pricing/workers/*'");
//     world.load(prices, {.rate = 1000, .request = [](troupe::rng& random) {
//                           return order{"tea", random.between(1, 9)};
//                         }});
//     return world.run(30s);
//   }
//
//   TEST(pricing, answers_every_order_whatever_dies) {
//     const auto found = troupe::explore(100, play);
//     EXPECT_TRUE(found.passed()) << found;
//   }

#include <troupe/group.hpp>
#include <troupe/node.hpp>
#include <troupe/options.hpp>
#include <troupe/rng.hpp>
#include <troupe/simulated_server.hpp>

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe {

struct simulation_options {
  std::uint64_t seed = 1;        // the same seed gives the same run
  options settings = options();  // of every node
  // `explore` sets these to find the smallest run that fails.
  std::set<std::string> without_faults = {};
  duration max_time = duration::max();
  // Records spans for `simulation_report::trace`, also on nodes without `tracing_module`.
  bool records_traces = true;
  // Whether `run` and `play` check the general rules (<troupe/simulation_rules.hpp>), with their default options.
  bool checks_general_rules = true;
};

/// What happened in a simulation.
struct simulation_report {
  std::uint64_t seed = 0;
  duration time{0};            // virtual, without the time after the load has ended
  std::uint64_t requests = 0;  // of all loads
  std::uint64_t unanswered = 0;
  std::uint64_t answered_twice = 0;
  std::map<std::string, std::uint64_t> errors;  // responses with an error, by code
  std::uint64_t restarts = 0;                   // of actors
  std::map<std::string, std::uint64_t> faults;  // how often each had an effect
  // Rules that did not hold, beginning with those that hold for every service: each request has
  // exactly one response, and no actor is left after all nodes have stopped.
  std::vector<std::string> violations;
  std::uint64_t events = 0;  // messages that actors have handled
  std::uint64_t hash = 0;    // of these events; equal hashes mean equal runs
  // A waterfall of the first request that broke a rule: one without exactly one response, or for whose
  // response `violate` was called. Empty if no violation belongs to a request.
  std::string trace = {};
  // Accepted work that was not done at the end. The general rules make it a violation.
  std::vector<std::string> pending = {};

  [[nodiscard]] bool passed() const noexcept { return violations.empty(); }
};

std::ostream& operator<<(std::ostream& out, const simulation_report& report);

/// Requests that arrive at random moments. It is an open loop, so a slow service does not slow its
/// callers down.
template <class Request, class Response>
struct service_load {
  double rate = 100;                            // requests per second
  duration deadline = std::chrono::seconds(1);  // for each response
  std::function<Request(rng&)> request;
  // Called with each response. To report a wrong one, call `simulation::violate`.
  std::function<void(const Request&, const result<Response>&)> on_response = {};
};

class simulation;

namespace detail {

class service_world;
[[nodiscard]] service_world& world_of(simulation& running);

/// A load without its types.
struct any_load {
  double rate = 0;
  duration deadline{0};
  std::shared_ptr<service_client> client;
  std::function<any_value(rng&)> request;
  std::function<void(const any_value& request, const any_result& response)> on_response;
  shared_attributes attributes = {};
};

}  // namespace detail

/// Runs nodes with the services, actors and modules of a program in virtual time. The runtime is the
/// real one; time, processor, sockets and faults are simulated, and no two threads run at the same
/// time. A worker needs no time unless it calls `call_context::simulated_cost`.
///
/// Calls without a callback work outside of handlers only: the simulation then runs until the response
/// is there. Workers that are `blocking` cannot call other services in this way here.
///
/// To give the same run for the same seed, services must take time and random numbers from their
/// `call_context` and must not depend on addresses, threads or files.
class simulation {
 public:
  explicit simulation(const simulation_options& options = simulation_options());
  ~simulation();
  simulation(const simulation&) = delete;
  simulation& operator=(const simulation&) = delete;

  /// The node with this name. The first call starts it. Its services are added like those of a real
  /// node, and start again after the node has crashed.
  group& node(const std::string& name);
  /// Starts a node with these modules. They are constructed anew at each of its starts. Its store is
  /// a temporary SQLite file that outlasts its crashes. Nodes with `cluster_module` join and share
  /// one, see <troupe/cluster_simulation.hpp>. Throws std::runtime_error if it does not
  /// start, and std::logic_error if the name is taken.
  group& node(const std::string& name, const std::vector<module_definition>& modules);

  // The functions up to `reload` throw std::invalid_argument if no node has this name.

  /// The module of the node's latest start. The reference is valid until the node starts again.
  /// Throws std::logic_error if the node has no such module, and std::runtime_error while it starts.
  template <class Module>
  [[nodiscard]] Module& find_module(const std::string& node_name) {
    return detail::find_module<Module>(modules_of(node_name));
  }

  /// A handle of a module's service that also reaches the service after a crash of the node. `get` is
  /// a member of the module, or a function of it, that gives the handle of one start.
  ///
  ///   world.load(world.find_service<shop>("shop", &shop::prices), {.request = random_order});
  template <class Module, class Get>
  [[nodiscard]] auto find_service(const std::string& node_name, Get get) {
    using handle = std::remove_cvref_t<std::invoke_result_t<const Get&, Module&>>;
    static_cast<void>(find_module<Module>(node_name));
    return handle(lasting_client(node_name, [this, node_name, get] {
      return std::invoke(get, find_module<Module>(node_name)).client();
    }));
  }

  /// Sends a request to the HTTP server of the node. Method (else GET), path, parameters, headers and
  /// body are used. Without a header Authorization it comes from an admin; the tokens are "viewer",
  /// "operator" and "admin". `done` is called exactly once, with `unavailable` if the node is down or
  /// crashes.
  void request(const std::string& node_name, const http_request& sent,
               std::move_only_function<void(result<http_response>)> done);
  /// The same without a callback.
  [[nodiscard]] result<http_response> request(const std::string& node_name,
                                              const http_request& sent);

  /// Like `node::reload`, and a call without a callback. If the node accepts the settings, it also
  /// has them when it starts again. Returns `unavailable` if it is down.
  [[nodiscard]] result<reload_report> reload(const std::string& node_name, options settings);

  /// Answers what the HTTP clients of all nodes (<troupe/http_client.hpp>) send to this URL or below it. The
  /// server gets the rest of the path. The longest URL that fits counts, and without one a call is `unavailable`.
  void serve(const std::string& url, simulated_server server);

  /// Injects a fault while `run` plays. `fault` and `settings` are those of a scenario file
  /// (docs/reference/chaos.md, `troupe-chaos explain faults`), for example "latency" and
  /// "share: 20%, from: 10s, lasts: 2s, target: '*/pricing/router'". Paths begin with the number of
  /// the node: "n1/services/pricing/router". Two faults of one kind need a `name`. Throws
  /// std::invalid_argument if the settings are not allowed.
  void inject(const std::string& fault, const std::string& settings = {});

  template <class Request, class Response>
  void load(
      const service<Request, Response>& target,
      const service_load<std::type_identity_t<Request>, std::type_identity_t<Response>>& load) {
    detail::any_load any{
        .rate = load.rate,
        .deadline = load.deadline,
        .client = target.client(),
        .request =
            [make = load.request](rng& random) { return detail::to_any<Request>(make(random)); },
        .on_response = {},
        .attributes = target.attributes()};
    if (load.on_response) {
      any.on_response = [call = load.on_response](const detail::any_value& request,
                                                  const detail::any_result& response) {
        call(*static_cast<const Request*>(request.get()), detail::typed<Response>(response));
      };
    }
    add_load(std::move(any));
  }

  /// Calls `action` after this time of `run`.
  void at(duration time, std::move_only_function<void()> action);

  /// Checks a rule of the program after all requests have been answered, while the nodes still run.
  void require(const std::string& rule, std::move_only_function<bool()> holds);
  /// Reports that a rule of the program was violated.
  void violate(const std::string& rule);

  /// From now on, `sink` gets the log lines of all nodes from the level `info` up, each with the field `node`.
  /// `settings.log.sink` gets none, since it may be that of production.
  void log_to(std::shared_ptr<log_sink> sink);

  /// Plays loads and faults for this time, waits for the open requests, and stops all nodes. To be
  /// called once.
  [[nodiscard]] simulation_report run(duration time);
  /// The same with the times and the faults of a scenario file (docs/reference/chaos.md). Its workload, load,
  /// drills, settings and expectations are not used. Throws std::runtime_error if the
  /// file is invalid.
  [[nodiscard]] simulation_report play(const std::string& scenario_file);

 private:
  friend detail::service_world& detail::world_of(simulation& running);
  void add_load(detail::any_load load);
  [[nodiscard]] const detail::module_list& modules_of(const std::string& node_name);
  [[nodiscard]] std::shared_ptr<detail::service_client> lasting_client(
      const std::string& node_name, std::function<std::shared_ptr<detail::service_client>()> find);

  std::unique_ptr<detail::service_world> world_;
};

/// The result of `explore`.
struct exploration {
  std::uint64_t runs = 0;  // without those that made the failure smaller
  // The smallest run that failed. It has no violations if all runs passed.
  simulation_report failure;
  std::set<std::string> without_faults;  // faults that the failure does not need

  [[nodiscard]] bool passed() const noexcept { return failure.passed(); }
};

/// Prints the failure and how to replay it.
std::ostream& operator<<(std::ostream& out, const exploration& found);

/// Plays a simulation with the seeds 1, 2, ... until one fails. It then plays this seed again with
/// fewer faults and less time, to find the smallest run that violates the same rule. It is also a
/// failure if a fault had no effect in any run. If the variable TROUPE_SEED is set, only this seed is
/// played.
[[nodiscard]] exploration explore(
    std::uint64_t seeds, const std::function<simulation_report(const simulation_options&)>& play);

/// The main function of a program that plays scenarios with the services of the caller:
///
///   int main(int argc, char** argv) {
///     return troupe::chaos_main(argc, argv, [](troupe::simulation& world) {
///       auto prices = world.node("shop").add<pricing>("pricing");
///       world.load(prices, {.request = random_order});
///     });
///   }
///
/// `program simulate SCENARIO --seed 3` plays a scenario file, `program swarm --seeds 1000` random
/// faults, and `program explain faults` lists the faults. Returns 0 if all runs passed, 1 if one
/// failed, and 2 after wrong usage.
[[nodiscard]] int chaos_main(int count, const char* const* arguments,
                             const std::function<void(simulation&)>& install);

class call_history;       // <troupe/linearizability.hpp>
struct sequential_model;  // the same

/// Where a workload records what the `expect.invariants` of a scenario cannot see in responses
/// (docs/guides/general-rules.md). An item is work that outlasts its request, and has a name that is unique in the
/// run. Call it from the callbacks and rules of the run, or from simulated handlers; it is not thread-safe.
class workload_ledger : public interface {
 public:
  /// The application has promised to handle the item. Within the `on_response` of a load, the item of a poisoned or
  /// excused request is excused too.
  virtual void accept(const std::string& item) = 0;
  /// Call it once for each time that the item has taken effect.
  virtual void effect(const std::string& item) = 0;
  virtual void dead_letter(const std::string& item, const std::string& reason) = 0;
  /// The item may fail or be lost, for example because it is a bad one. It still must not have two effects.
  virtual void excuse(const std::string& item) = 0;
  /// The request may fail. Throws std::logic_error outside of the `on_response` of a load.
  virtual void excuse_request() = 0;
  /// A handler began this work so long after its caller's deadline; 0 or less if in time.
  virtual void began(const std::string& work, duration after_deadline) = 0;
  /// Adds a history that must be linearizable by this model. It is valid until the run ends.
  [[nodiscard]] virtual call_history& add_history(const sequential_model& model) = 0;
};

/// What a scenario asks of its workload.
struct workload_plan {
  std::vector<std::string> nodes;  // "n1", "n2", ...; they run already
  double rate = 0;                 // requests per second, over all nodes
  duration deadline{0};
  duration time{0};                                // of the whole load
  std::map<std::string, std::string> config = {};  // the keys that workload and scenario set
  std::shared_ptr<workload_ledger> ledger = {};    // never null in a scenario
};

/// The clients and operators of a workload. They reach its nodes over HTTP alone, so the same code plays in a
/// simulation and against real processes. The functions are those of `simulation`. All callbacks run on one thread.
class scenario_clients : public interface {
 public:
  virtual void request(const std::string& node, const http_request& sent,
                       std::move_only_function<void(result<http_response>)> done) = 0;
  /// A response is good if its status is below 400 and it comes by the deadline.
  virtual void load(const std::string& node, service_load<http_request, http_response> load) = 0;
  virtual void at(duration time, std::move_only_function<void()> action) = 0;
  virtual void require(const std::string& rule, std::move_only_function<bool()> holds) = 0;
  virtual void violate(const std::string& rule) = 0;

  // These two let time pass. Outside of the rules of `require` and of drills they throw std::logic_error.
  [[nodiscard]] virtual result<http_response> request(const std::string& node,
                                                      const http_request& sent) = 0;
  virtual void wait(time_limit time) = 0;
};

/// All that scenarios need to play an application. A scenario chooses it with `workload: NAME`.
struct workload_definition {
  std::string name;
  std::string about = {};
  std::vector<module_definition> modules = {};  // of each node; `config` may set their keys
  // Adds services, loads and rules. It is called once for each simulated run.
  std::function<void(simulation&, const workload_plan&)> install = {};
  // What an operator tries on one node when all is at rest, by the names that `drills` may list. A
  // drill fails by an exception or by `simulation::violate`.
  std::map<std::string, std::function<void(simulation&, const std::string& node)>> drills = {};
  // Like the last two, but also for live runs, whose nodes have only `modules`.
  std::function<void(scenario_clients&, const workload_plan&)> clients = {};
  std::map<std::string, std::function<void(scenario_clients&, const std::string& node)>>
      client_drills = {};
  std::map<std::string, std::string> config = {};  // keys of its nodes, unless a scenario sets them
  // Outside HTTP servers, by the key of the nodes that gets their URL. In a live run they listen on loopback.
  std::map<std::string, simulated_server> servers = {};
};

/// The same main function for workloads, of which the first is the default. It plays whole scenarios,
/// with their nodes, load, settings, drills and expectations, and returns 3 if a run is inconclusive.
/// `program run SCENARIO` plays one in real time, on further processes of this program.
[[nodiscard]] int chaos_main(int count, const char* const* arguments,
                             const std::vector<workload_definition>& workloads);

}  // namespace troupe
