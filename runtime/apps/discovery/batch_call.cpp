#include "runtime/apps/discovery/batch_call.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <utility>

#include "runtime/apps/discovery/result_findings.hpp"

namespace troupe::detail {
namespace {

// Enough to keep the workers busy. More would only wait in the node, where they count against its limits.
constexpr std::size_t max_parallel_inputs = 8;

std::string entry_of(const http_response& response) {
  std::string entry = concat({R"({"status":)", std::to_string(response.status)});
  for (const auto& [name, value] : response.headers) {
    if (name == "Troupe-Version") entry += concat({R"(,"version":)", nlohmann::json(value).dump()});
  }
  if (response.status == 200) return concat({entry, R"(,"result":)", trimmed(response.body), "}"});
  const auto body = nlohmann::json::parse(response.body, nullptr, false);
  const nlohmann::json reason = body.is_object() ? body.value("error", nlohmann::json()) : nullptr;
  return concat({entry, R"(,"error":)", reason.dump(), "}"});
}

class batch_call : public std::enable_shared_from_this<batch_call> {
 public:
  batch_call(std::shared_ptr<const discovery_backend> node, http_request request,
             http_responder respond)
      : node_(std::move(node)), request_(std::move(request)), respond_(std::move(respond)) {}

  void start() {
    if (auto problem = read_deadline()) return respond_(error_response(problem));
    if (auto rejection = project_rejection(node_->learning, request_);
        rejection && rejection->status == 403)
      return respond_(*std::move(rejection));
    if (auto problem = read_inputs()) return respond_(error_response(problem));
    respond_.expire_at(deadline_ + std::chrono::seconds(3));  // only if the node is stuck
    unanswered_ = inputs_.size();
    for (std::size_t count = 0; count < max_parallel_inputs; ++count) begin_next();
  }

 private:
  /// Stands in for the HTTP server while one input is handled.
  class input_exchange final : public http_exchange {
   public:
    input_exchange(std::shared_ptr<batch_call> batch, std::size_t index)
        : batch_(std::move(batch)), index_(index) {}
    input_exchange(const input_exchange&) = delete;
    input_exchange& operator=(const input_exchange&) = delete;
    ~input_exchange() override {
      finish(error_response({errc::internal, "it has got no response"}));
    }

    void respond(http_response response) override { finish(std::move(response)); }
    void resume(std::move_only_function<void()> work) override {
      batch_->respond_.resume(std::move(work));
    }
    void expire_at(time_point /*deadline*/) override {}

   private:
    void finish(http_response response) {
      if (has_responded_.exchange(true)) return;
      resume([batch = batch_, index = index_, response = std::move(response)] {
        batch->finish(index, response);
      });
    }

    const std::shared_ptr<batch_call> batch_;
    const std::size_t index_;
    std::atomic<bool> has_responded_ = false;
  };

  // The other parameters are checked here as well, so that a mistake is said once.
  error read_deadline() {
    wire::discover_body named;
    for (const auto& [name, value] : request_.parameters) {
      if (name == "details" || name == "project") continue;
      if (auto problem = wire::apply_parameter(named, name, value)) return problem;
    }
    std::erase_if(request_.parameters,
                  [](const auto& each) { return each.first == "deadline_ms"; });
    const auto settings = node_->settings();
    const duration budget = named.deadline.value_or(settings->discovery.deadline);
    deadline_ = request_.received + budget;
    if (budget <= settings->discovery.deadline_limit) return {};
    return {errc::bad_input,
            "the deadline is longer than this node allows (discovery.deadline_limit)"};
  }

  error read_inputs() {
    const std::string body = std::exchange(request_.body, {});
    if (auto excess = check_json_limits(body)) return excess;
    const auto tree = nlohmann::json::parse(body, nullptr, false);
    if (!tree.is_object() || tree.size() != 1 || !tree.contains("inputs") ||
        !tree["inputs"].is_array() || tree["inputs"].empty()) {
      return {errc::bad_input,
              R"(the body is {"inputs": [...]}, with a body of /v1/discover for each input)"};
    }
    if (tree["inputs"].size() > max_batch_inputs)
      return {errc::too_large, "a batch has 1,000 inputs at most; send several"};
    for (const nlohmann::json& input : tree["inputs"]) inputs_.push_back(input.dump());
    request_.headers = {{"Content-Type", "application/json"}};
    return {};
  }

  void begin_next() {
    const std::size_t index = next_++;
    if (index >= inputs_.size()) return;
    const http_responder responder(std::make_shared<input_exchange>(shared_from_this(), index));
    http_request single = request_;
    single.received = node_->clock->now();
    const double left_ms = in_milliseconds(deadline_ - single.received);
    if (left_ms < 1 || request_.stop.stop_requested())
      return responder(error_response(
          {errc::deadline_exceeded, "the deadline of the batch came before its turn"}));
    single.body = std::move(inputs_[index]);
    single.parameters.emplace_back("deadline_ms", exact_number(left_ms));
    handle_discover(node_, std::move(single), responder);
  }

  // The text of an input makes room for its entry.
  void finish(std::size_t index, const http_response& response) {
    inputs_[index] = entry_of(response);
    if (--unanswered_ > 0) return begin_next();
    respond_({.body = concat({R"({"results":[)", join(inputs_, ","), "]}\n"})});
  }

  const std::shared_ptr<const discovery_backend> node_;
  http_request request_;
  const http_responder respond_;
  time_point deadline_;
  std::vector<std::string> inputs_;
  std::atomic<std::size_t> next_ = 0;
  std::atomic<std::size_t> unanswered_ = 0;
};

}  // namespace

void handle_batch(std::shared_ptr<const discovery_backend> node, http_request request,
                  http_responder respond) {
  std::make_shared<batch_call>(std::move(node), std::move(request), std::move(respond))->start();
}

}  // namespace troupe::detail
