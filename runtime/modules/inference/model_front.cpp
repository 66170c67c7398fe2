#include "runtime/modules/inference/model_front.hpp"

#include <troupe/grpc_services.hpp>
#include <troupe/support/text.hpp>
#include <troupe/version.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

namespace troupe::inference {
namespace {

bool is_number(std::string_view version) {
  return !version.empty() && version.find_first_not_of("0123456789") == std::string_view::npos;
}

// Triton numbers its versions.
std::optional<std::string> find_version(const served_model_status& status,
                                        std::string_view version) {
  for (const char* zeros : {"", ".0", ".0.0"}) {
    std::string name = concat({version, zeros});
    if (std::ranges::count(status.versions, name) > 0) return name;
    if (!is_number(version)) break;
  }
  return std::nullopt;
}

// The versions of a remote model are not known here.
bool has_version(const served_model_status& status, std::string_view version) {
  return version.empty() || status.versions.empty() || find_version(status, version);
}

template <class List>
void describe_tensors(const std::vector<tensor_description>& tensors, List& out) {
  for (const auto& [name, datatype, shape] : tensors) {
    auto& added = *out.Add();
    added.set_name(name);
    added.set_datatype(datatype);
    added.mutable_shape()->Add(shape.begin(), shape.end());
  }
}

class inference_server final : public node_module {
 public:
  explicit inference_server(const module_context& node) : front_(node) {}

  std::vector<http_route> routes() override {
    if (front_.served().models().empty()) return {};
    std::vector<http_route> all = rest_routes(front_);
    std::ranges::move(grpc_routes(front_), std::back_inserter(all));
    return all;
  }
  void prepare_stop(time_point /*until*/) override { front_.stop(); }

 private:
  model_front front_;
};

// This protocol has no place for the status of a reply, and a refusal must not pass for a result.
error refusal_in(const payload& answer) {
  const auto status = answer.headers.find(":status");
  if (status == answer.headers.end() || status->second.starts_with('2')) return {};
  return {status->second == "429" ? errc::rate_limited : errc::bad_input,
          concat({"the handler has answered with the status ", status->second})};
}

}  // namespace

http_access model_front::shared_access() const {
  const auto [lowest, highest] =
      std::ranges::minmax_element(served_.models(), {}, &served_model::access);
  return highest->access == http_access::anybody ? http_access::anybody
                                                 : std::max(lowest->access, http_access::local);
}

bool model_front::is_ready() {
  if (is_stopping_) return false;
  if (node_.now() >= next_check_.load()) {
    was_ready_ = std::ranges::all_of(
        served_.models(), [this](const served_model& model) { return is_ready(model.name, {}); });
    next_check_ = node_.now() + std::chrono::seconds(1);
  }
  return was_ready_;
}

bool model_front::is_ready(std::string_view name, std::string_view version) const {
  const served_model* model = served_.find(name);
  if (model == nullptr || is_stopping_) return false;
  const served_model_status status = served_.status(*model);
  return status.problem.empty() && has_version(status, version);
}

std::optional<proto::ModelMetadataResponse> model_front::describe(std::string_view name,
                                                                  std::string_view version) const {
  const served_model* model = served_.find(name);
  if (model == nullptr) return std::nullopt;
  const served_model_status status = served_.status(*model);
  if (!has_version(status, version)) return std::nullopt;
  proto::ModelMetadataResponse out;
  out.set_name(model->name);
  out.set_platform(model->platform);
  for (const std::string& each : status.versions) out.add_versions(each);
  describe_tensors(model->inputs, *out.mutable_inputs());
  describe_tensors(model->outputs, *out.mutable_outputs());
  return out;
}

proto::ServerMetadataResponse model_front::describe_server() {
  proto::ServerMetadataResponse out;
  out.set_name("troupe");
  out.set_version(
      concat({std::to_string(TROUPE_VERSION_MAJOR), ".", std::to_string(TROUPE_VERSION_MINOR), ".",
              std::to_string(TROUPE_VERSION_PATCH)}));
  out.add_extensions("binary_tensor_data");
  out.add_extensions("model_configuration");
  return out;
}

std::string model_front::text_for_client(const error& reason, const http_request& request) const {
  const http_response response = error_response(reason);
  if (!response.hidden_reason.empty()) {
    node_.parts.log.warn("http_call_failed",
                         {{"path", request.path}, {"reason", response.hidden_reason}},
                         {request.id, request.trace});
  }
  return nlohmann::json::parse(response.body).at("error").at("what");
}

// To list the versions costs a walk through the tree, so what a number stands for is kept for a second.
std::string model_front::version_for(const served_model& model, std::string_view version) {
  if (!is_number(version)) return std::string(version);
  const std::pair key{&model, std::string(version)};
  std::unique_lock hold(lock_);
  const auto known = numbers_.find(key);
  if (known != numbers_.end() && now() < known->second.until) return known->second.version;
  hold.unlock();
  const std::optional<std::string> found = find_version(served_.status(model), version);
  if (!found) return key.second;
  hold.lock();
  numbers_[key] = {*found, now() + std::chrono::seconds(1)};
  return *found;
}

void model_front::infer(const served_model& model, std::string_view version,
                        inference_request content, const http_request& request,
                        call_attributes passed, time_point deadline, completion done) {
  const auto attributes = std::make_shared<call_attributes>(std::move(passed));
  attributes->receipt = std::make_shared<call_receipt>();
  if (!version.empty()) attributes->version = version_for(model, version);
  const auto complete = [name = model.name, receipt = attributes->receipt,
                         unnamed = model.outputs.size() == 1 ? model.outputs[0].name : "output",
                         form = std::move(content.form)](
                            const detail::any_result& outcome) -> result<inference_response> {
    if (!outcome) return outcome.error();
    const auto& answer = *static_cast<const payload*>(outcome->get());
    if (const error refusal = refusal_in(answer)) return refusal;
    auto outputs = outputs_of(answer, form, unnamed);
    if (!outputs) return outputs.error();
    return inference_response{name, receipt->version, *std::move(outputs)};
  };
  model.calls.client()->send({.content = detail::to_any(std::move(content.inputs)),
                              .deadline = deadline,
                              .id = request.id,
                              .trace = request.trace,
                              .attributes = attributes},
                             [complete, done = std::move(done)](const detail::any_result& outcome) {
                               done(std::bind_front(complete, outcome));
                             });
}

}  // namespace troupe::inference

troupe::module_definition troupe::inference_module() {
  return define_module<inference::inference_server>("inference").built_in().needs("serving");
}
