// Draws the form of a handler, its placement, its interceptors and a fault. Each combination keeps the table of
// docs/guides/services.md, or `add` rejects it.

#include <troupe/cluster_simulation.hpp>
#include <troupe/rollouts.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/contains.hpp"
#include "tests/support/without_general_rules.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using serial_message = google::protobuf::UInt64Value;

constexpr duration drawn_deadline = 500ms;

bool is_poisonous(const serial_message& request) { return request.value() % 97 == 0; }

struct drawn_worker {
  std::map<std::uint64_t, int>* runs = nullptr;

  void begin(const serial_message& request, const call_context& context) const {
    EXPECT_LT(context.now(), context.deadline());
    ++(*runs)[request.value()];
    if (is_poisonous(request)) throw std::runtime_error("thrown");
  }
  [[nodiscard]] static serial_message save() { return {}; }
  static void restore(const serial_message& /*saved*/) {}
};

struct returning_worker : drawn_worker {
  serial_message operator()(const serial_message& request, call_context& context) const {
    begin(request, context);
    return request;
  }
};

struct replying_worker : drawn_worker {
  void operator()(const serial_message& request, call_context& context,
                  const reply<serial_message>& respond) const {
    begin(request, context);
    respond(request);
  }
};

struct awaiting_worker : drawn_worker {
  task<serial_message> operator()(const serial_message& request, call_context& context) const {
    begin(request, context);
    co_await context.sleep(3ms);
    co_return request;
  }
};

struct delaying_interceptor : interceptor {
  interception before(intercepted_call& /*call*/) override { return interception::delay(1ms); }
};

template <class Worker>
class drawn_service {
 public:
  explicit drawn_service(const simulation_options& options)
      : world_(without_general_rules(options)),
        random_(options.seed),
        place_(static_cast<place>(options.seed % 5)) {}

  simulation_report play() {
    const service_options options = draw_options();
    cluster_.add_node(
        "n1", [&](group& node, cluster_handle& members) { install(node, members, options); },
        {rollouts_module()});
    EXPECT_EQ(!rejection_.empty(), place_ == place::keyed && options.cache.time_to_live > 0s);
    if (!rejection_.empty()) {
      EXPECT_TRUE(contains(rejection_, "a keyed service or a singleton can have no cache"));
      return {};
    }
    if (place_ == place::remote)
      cluster_.add_node("n2", [](group&, cluster_handle&) {}, {rollouts_module()});
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, 1s);
    if (place_ == place::versioned) {
      EXPECT_EQ(world_.find_module<rollouts_handle>("n1")
                    .start("a", {"2.0"}, {.steps = {{50, 1h}, {100}}})
                    .text,
                "");
    }
    if (has_fault_) inject_fault();
    for (const char* key : {"x", "y"}) add_load(key);
    return world_.run(2s);
  }

 private:
  enum class place : std::uint8_t { local, blocking, remote, keyed, versioned };

  service_options draw_options() {
    service_options out{.workers = random_.chance(0.5) ? 1U : 3U,
                        .blocking = place_ == place::blocking,
                        .idempotent = true};
    if (random_.chance(0.25)) out.rate_limit.total = 1000;
    if (random_.chance(0.25)) out.bulkhead = {.concurrent = 2, .waiting = 100};
    if (random_.chance(0.25)) out.cache.time_to_live = 1s;
    if (random_.chance(0.25)) out.interceptors = {interceptor_of<delaying_interceptor>("delay")};
    out.admission.enabled = random_.chance(0.25);
    return out;
  }

  void install(group& node, cluster_handle& members, const service_options& options) try {
    const auto make = [this](const auto& /*key or context*/) { return Worker{{&runs_}}; };
    if (place_ == place::keyed) {
      members.add_keyed<Worker>("a", {.service = options}, make);
      return;
    }
    node.add_workers("a", make, options);
    if (place_ == place::versioned) node.add_version_workers("a", "2.0", make);
  } catch (const std::invalid_argument& problem) {
    rejection_ = problem.what();
  }

  void inject_fault() {
    const std::array faults{std::pair{"crash", "share: 5%"},
                            std::pair{"crash", "share: 5%, when: after"},
                            std::pair{"crash", "how: kill"},
                            std::pair{"loss", "share: 5%"},
                            std::pair{"latency", "share: 5%, delay: 1s"},
                            std::pair{"duplication", "share: 5%"}};
    const auto& [name, settings] = faults.at(random_.below(faults.size()));
    // A simulation has no watchdog, so nothing keeps the deadline of a call that is delayed before its router.
    const char* target = name == std::string_view("latency") ? "workers/*" : "*";
    world_.inject(name, std::string(settings) +
                            ", from: 1s, lasts: 500ms, target: '*/services/a*/" + target + "'");
  }

  void add_load(const char* key) {
    const auto target = cluster_.service<serial_message, serial_message>(
        place_ == place::remote ? "n2" : "n1", "a", place_ == place::keyed ? key : "");
    const auto next = [this, target](rng&) {
      serial_message out;
      out.set_value(sent_.size());
      sent_.push_back(target.client()->now());
      return out;
    };
    const auto check = [this, target](const serial_message& request,
                                      const result<serial_message>& response) {
      if (target.client()->now() > sent_.at(request.value()) + drawn_deadline + 2ms)
        world_.violate("each response comes in time");
      if (response && (is_poisonous(request) || response->value() != request.value()))
        world_.violate("each response is right");
      if (!has_fault_ || target.client()->now() < sent_.front() + 500ms)
        check_undisturbed(request, response ? error{} : response.error());
    };
    world_.load(target,
                {.rate = 50, .deadline = drawn_deadline, .request = next, .on_response = check});
  }

  void check_undisturbed(const serial_message& request, const error& problem) {
    if (problem.code != (is_poisonous(request) ? errc::poisoned : errc::none))
      world_.violate("only a request that throws fails: " + problem.text);
    if (runs_[request.value()] != (is_poisonous(request) ? 2 : 1))
      world_.violate("only a request that throws is repeated, and only once");
  }

  std::map<std::uint64_t, int> runs_;
  std::vector<time_point> sent_;
  std::string rejection_;
  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
  rng random_;
  const place place_;
  const bool has_fault_ = random_.chance(0.6);
};

template <class Worker>
void expect_guarantees() {
  const exploration found = explore(
      60, [](const simulation_options& options) { return drawn_service<Worker>(options).play(); });
  EXPECT_TRUE(found.passed()) << found;
}

TEST(drawn_services, that_return_keep_the_guarantees) { expect_guarantees<returning_worker>(); }
TEST(drawn_services, that_reply_keep_the_guarantees) { expect_guarantees<replying_worker>(); }
TEST(drawn_services, that_await_keep_the_guarantees) { expect_guarantees<awaiting_worker>(); }

}  // namespace
}  // namespace troupe
