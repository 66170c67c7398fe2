// The program `troupe` with one more module, in which each kind of handler throws. See secrets_test.py.

#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
#include <troupe/error.hpp>
#include <troupe/group.hpp>
#include <troupe/grpc.hpp>
#include <troupe/grpc_status.hpp>
#include <troupe/http.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/jobs.hpp>
#include <troupe/module.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_ends.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/program.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/request_batch.hpp>
#include <troupe/result.hpp>
#include <troupe/service.hpp>
#include <troupe/task.hpp>
#include <troupe/topic.hpp>
#include <troupe/worker.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/main/troupe_program.hpp"

namespace troupe::throwing {
namespace {

using namespace std::chrono_literals;
using text = google::protobuf::StringValue;
using text_service = service<text, text>;

constexpr auto max_time = 30s;

// The quotes and the line end must not end what is hidden.
[[noreturn]] void leak(const std::string& kind) {
  throw std::runtime_error("SECRET_" + kind + " \"SECRET\" \\\nSECRET");
}

struct thrower {
  std::string kind;
  text operator()(const text& /*request*/) const { leak(kind); }
};

/// Its first request ends it, and no later one starts.
struct lost_worker {
  explicit lost_worker(const worker_context& context) {
    if (context.incarnation > 1) leak("constructor");
  }
  text operator()(const text& /*request*/) const {
    throw std::runtime_error("the first worker ends");
  }
};

struct entity {
  text operator()(const text& /*request*/) const { leak("entity"); }
};

struct saved_entity {
  text state;

  text operator()(const text& /*request*/) const { leak("saved_entity"); }
  [[nodiscard]] text save() const { return state; }
  void restore(const text& saved) { state = saved; }
};

struct throwing_interceptor : interceptor {
  interception before(intercepted_call& /*call*/) override { leak("interceptor"); }
};

http_route open_to_all(http_route route) {
  route.access = http_access::anybody;
  return route;
}

class throwers final : public node_module {
 public:
  explicit throwers(const module_context& node) : cluster_(node.find<cluster_handle>()) {
    node.find<jobs_handle>().schedule("0 0 1 1 *", "job", [] { leak("job"); });
  }

  std::vector<http_route> routes() override {
    std::vector<http_route> all = own_routes();
    for (const char* kind :
         {"isolated", "plain", "blocking", "batch", "coroutine", "timer", "constructor",
          "interceptor", "passed_on", "fallback", "entity", "saved_entity", "background"}) {
      all.push_back(open_to_all(service_route(kind, services_[kind], max_time)));
    }
    all.push_back(open_to_all(grpc_route("test.Throwers/Plain", services_["plain"], max_time)));
    return all;
  }

  void add_services(group& root) override {
    services_["isolated"] = root.add_function("isolated", thrower{"isolated"}, {.isolated = true});
    add_handlers(root);
    add_relays(root);
    services_["entity"] = text_service(root.add_keyed<entity>("entity").for_key("a").client());
    services_["saved_entity"] =
        text_service(cluster_.add_keyed<saved_entity>("saved_entity").for_key("a").client());
    add_background_work(root);
  }

 private:
  void add_handlers(group& root) {
    services_["plain"] = root.add_function("plain", thrower{"plain"});
    services_["blocking"] = root.add_function("blocking", thrower{"blocking"}, {.blocking = true});
    services_["batch"] = root.add_function(
        "batch", [](const request_batch<text>&) -> std::vector<text> { leak("batch"); },
        {.batch = {.max_size = 4}});
    services_["coroutine"] =
        root.add_function("coroutine", [](const text&, call_context& context) -> task<text> {
          static_cast<void>(co_await context.sleep(1ms));
          leak("coroutine");
        });
    services_["timer"] = root.add_workers("timer", [](worker_context& context) {
      return [timers = context.timers](const text& request) {
        timers.after(1ms, [](call_context&) { leak("timer"); });
        return request;
      };
    });
    services_["constructor"] = root.add<lost_worker>(
        "constructor", {.restarts = {.max_restarts = 100'000, .pause = 500ms}});
    services_["interceptor"] =
        root.add_function("interceptor", [](const text& request) { return request; },
                          {.interceptors = {interceptor_of<throwing_interceptor>("throws")}});
  }

  // Both give the text of an exception another code than `crashed`.
  void add_relays(group& root) {
    const text_service inner = root.add_function("inner", thrower{"passed_on"});
    services_["passed_on"] =
        root.add_function("passed_on", [inner](const text& request) -> task<text> {
          const result<text> response = co_await inner.call(request);
          co_return error{errc::unavailable, "the stock has failed: " + response.error().text};
        });
    root.add_function("spare", thrower{"fallback"});
    services_["fallback"] = root.add_function(
        "fallback", [](const text&) -> result<text> { return error{errc::unavailable, "down"}; },
        {.fallback = {.service = "spare"}});
  }

  // A call of "background" gives each pipeline an item, and the topic an event.
  void add_background_work(group& root) {
    const text_service echo =
        root.add_function("echo", [](const text& request) { return request; });
    const auto drop = sink_function<text>([](const text&) {});
    const pipeline_inlet<text> to_stage(10);
    const pipeline_inlet<text> to_map(10);
    const pipeline_inlet<text> to_sink(10);
    add_pipeline(root, "by_stage", to_stage.source(),
                 stage("throws", root.add_function("stage", thrower{"stage"})), drop);
    add_pipeline(root, "by_map", to_map.source(),
                 stage("echo", echo).map([](const text&) -> text { leak("map"); }), drop);
    add_pipeline(root, "by_sink", to_sink.source(), stage("echo", echo),
                 sink_function<text>([](const text&) { leak("sink"); }));
    topic<text> events(cluster_, "events");
    events.subscribe("subscriber", root.add_function("subscriber", thrower{"subscriber"}));
    root.every(1h, "task", [] { leak("task"); }, {.first_after = 1ms});
    services_["background"] =
        root.add_function("background", [=](const text& request) -> result<text> {
          for (const pipeline_inlet<text>& inlet : {to_stage, to_map, to_sink}) {
            if (const error problem = inlet.offer(request)) return problem;
          }
          if (const error problem = events.publish(request)) return problem;
          return request;
        });
  }

  std::vector<http_route> own_routes() {
    const auto quote = [this](const grpc_call_ptr& call) {
      services_.at("plain").call({}, max_time, [call](const result<text>& response) {
        call->finish({grpc_code::unavailable, response.error().text});
      });
    };
    return {
        open_to_all({.path = "/throws",
                     .name = "throws",
                     .description = "Throws.",
                     .handler = [](const http_request&, const http_responder&) { leak("route"); }}),
        open_to_all(grpc_route({.name = "test.Throwers/Method",
                                .handler = [](const grpc_call_ptr&) { leak("grpc"); }})),
        open_to_all(grpc_route({.name = "test.Throwers/Quote", .handler = quote}))};
  }

  cluster_handle& cluster_;
  std::map<std::string, text_service> services_;
};

}  // namespace
}  // namespace troupe::throwing

int main(int count, char** arguments) {
  troupe::program definition = troupe::app::troupe_program();
  definition.modules.emplace_back(
      troupe::define_module<troupe::throwing::throwers>("throwers").needs("cluster").needs("jobs"));
  return troupe::run_program(definition, count, arguments);
}
