#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>

#include <nlohmann/json.hpp>

#include "runtime/pipeline/pipeline_metrics.hpp"

namespace troupe::pipelines {

/// The files of the tab, by their names. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> page_files();

namespace {

nlohmann::json json_of(const pipeline_status& status) {
  nlohmann::json stages = nlohmann::json::array();
  for (const stage_status& step : status.stages) {
    stages.push_back({{"name", step.name},
                      {"waiting", step.waiting},
                      {"open", step.open},
                      {"completed", step.completed},
                      {"retries", step.retries},
                      {"failed", step.failed},
                      {"held_seconds", step.held_seconds}});
  }
  return {{"name", status.name},
          {"read", status.read},
          {"acknowledged", status.acknowledged},
          {"dropped", status.dropped},
          {"under_way", status.under_way},
          {"max_items", status.max_items},
          {"bottleneck", status.bottleneck},
          {"stages", std::move(stages)}};
}

class status_module final : public node_module {
 public:
  explicit status_module(const module_context& node) : metrics_(node.parts.node_metrics) {}

  [[nodiscard]] std::vector<http_route> routes() override {
    const auto list = [metrics = metrics_](const http_request&, const http_responder& respond) {
      nlohmann::json all = nlohmann::json::array();
      for (const pipeline_status& status : read_metrics(*metrics)) all.push_back(json_of(status));
      respond({.body = nlohmann::json{{"pipelines", std::move(all)}}.dump(
                   -1, ' ', false, nlohmann::json::error_handler_t::replace)});
    };
    return {{.path = "/v1/pipelines",
             .name = "pipelines",
             .description = "The pipelines of this node, and the stage that holds each one up.",
             .access = http_access::viewer,
             .executor = http_executor::status,
             .handler = list}};
  }

 private:
  std::shared_ptr<metric_registry> metrics_;
};

}  // namespace
}  // namespace troupe::pipelines

troupe::module_definition troupe::pipelines_module() {
  return define_module<pipelines::status_module>("pipelines")
      .built_in()
      .tab({"pipelines", "Pipelines", pipelines::page_files()});
}
