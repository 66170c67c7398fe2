#pragma once

// Models in Python, and files of LightGBM and XGBoost, as services that the configuration declares. A program
// that includes this header links the target troupe::serving. docs/guides/serving.md is the guide.
//
//   settings.of<troupe::serving_settings>().services["scorer.code"] = "model.py:Scorer";
//   troupe::node node(settings, {troupe::serving_module(), troupe::models_module(),
//                                troupe::rollouts_module(), troupe::store_module()});
//   const troupe::served_model* scorer = node.find_module<troupe::serving_handle>().find("scorer");
//   auto score = scorer->calls.call({troupe::payload::form::json, R"({"x": [1, 2]})"}, 1s);

#include <troupe/group.hpp>
#include <troupe/http.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/payload.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

namespace serving {
class handler_traits;
}  // namespace serving

/// The section `serving` of the configuration.
struct serving_settings {
  std::string python = "python3";
  std::map<std::string, std::string> services = {};  // by "NAME.FIELD", such as "scorer.code"
  std::size_t max_json_values = 1U << 20U;           // of a request by HTTP; 0 means any number
};

struct tensor_description {
  std::string name = {};
  std::string datatype = {};             // as in `tensor`
  std::vector<std::int64_t> shape = {};  // -1 stands for any size

  friend bool operator==(const tensor_description&, const tensor_description&) = default;
};

/// What does not change while a node serves a model.
struct served_model {
  std::string name = {};
  std::string platform = {};  // "python", "trees", or "remote" if only other nodes run it
  // Empty if they are not known. Only trees check them.
  std::vector<tensor_description> inputs = {};
  std::vector<tensor_description> outputs = {};
  // What a route for it should allow.
  http_access access = http_access::local;
  duration deadline{0};
  // In a cluster it reaches any node that has the model. `with_attributes` pins a version.
  service<payload, payload> calls = {};
  std::shared_ptr<serving::handler_traits> handler = {};  // for the module itself
};

struct served_model_status {
  std::string active = {};                 // empty for a remote model
  std::vector<std::string> versions = {};  // the active one, the previous one, and those on trial
  std::string problem = {};                // why it is not ready; empty if it is
};

/// The served models of a node: `node.find_module<serving_handle>()`, or `find` of a module that needs "serving".
/// Use it once the module has added its services. Thread-safe.
class serving_handle : public interface {
 public:
  /// In the order of their names. They are valid as long as the node is.
  [[nodiscard]] virtual const std::vector<served_model>& models() const = 0;
  /// Null if there is none.
  [[nodiscard]] virtual const served_model* find(std::string_view name) const = 0;
  /// It blocks like `node::health_report`.
  [[nodiscard]] virtual served_model_status status(const served_model& model) const = 0;
};

/// The module "serving", which needs "models" and uses "cluster".
[[nodiscard]] module_definition serving_module();
/// `serve` for <troupe/program.hpp>, in the target troupe::serving_commands.
void serving_commands(cli::command_table& program);

}  // namespace troupe
