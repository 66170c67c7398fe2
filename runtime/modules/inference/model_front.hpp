#pragma once

#include <troupe/module.hpp>
#include <troupe/serving.hpp>

#include <atomic>
#include <map>
#include <mutex>

#include "actors/modules/serving/inference_wire.hpp"

namespace troupe::inference {

/// What the protocol does in the same way over HTTP and gRPC. Thread-safe.
class model_front {
 public:
  /// Is called on any thread. Its argument does the work that is left, which may take long.
  using completion = std::function<void(std::function<result<inference_response>()>)>;

  explicit model_front(const module_context& node)
      : node_(node), served_(node.find<serving_handle>()) {}

  [[nodiscard]] const serving_handle& served() const { return served_; }
  /// Of the routes that all models share. Only the server can say who is `local`, so it is `anybody` only if all are.
  [[nodiscard]] http_access shared_access() const;
  [[nodiscard]] bool is_live() const { return node_.actors.lifecycle().live(); }
  [[nodiscard]] time_point now() const { return node_.now(); }
  /// What a client may learn of an error. The rest goes to the log.
  [[nodiscard]] std::string text_for_client(const error& reason, const http_request& request) const;

  void stop() { is_stopping_ = true; }

  // These block. An empty version stands for any, and "1" also for "1.0" and "1.0.0".
  [[nodiscard]] bool is_ready();
  [[nodiscard]] bool is_ready(std::string_view name, std::string_view version) const;
  /// Returns `nullopt` for an unknown name or version.
  [[nodiscard]] std::optional<proto::ModelMetadataResponse> describe(
      std::string_view name, std::string_view version) const;

  [[nodiscard]] static proto::ServerMetadataResponse describe_server();
  /// It does not wait for the model.
  void infer(const served_model& model, std::string_view version, inference_request content,
             const http_request& request, call_attributes passed, time_point deadline,
             completion done);

 private:
  struct known_number {
    std::string version;
    time_point until;
  };

  [[nodiscard]] std::string version_for(const served_model& model, std::string_view version);

  const module_context node_;
  const serving_handle& served_;
  std::atomic<bool> is_stopping_ = false;
  // Anybody may ask, and each model costs a walk through the tree.
  std::atomic<bool> was_ready_ = false;
  std::atomic<time_point> next_check_ = time_point::min();
  std::mutex lock_;  // because the threads of the server share the map below
  std::map<std::pair<const served_model*, std::string>, known_number> numbers_;
};

inline constexpr const char* unknown_model =
    "this node serves no such model or version; GET /v1/services lists them";

[[nodiscard]] std::vector<http_route> rest_routes(model_front& front);
[[nodiscard]] std::vector<http_route> grpc_routes(model_front& front);

}  // namespace troupe::inference
