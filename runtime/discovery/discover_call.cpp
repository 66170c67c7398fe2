#include "runtime/discovery/discover_call.hpp"

#include <troupe/discovery/capture.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "runtime/discovery/accept_header.hpp"
#include "runtime/discovery/request_memo.hpp"
#include "runtime/discovery/wire/body_kind.hpp"
#include "runtime/discovery/wire/discover_body.hpp"
#include "runtime/discovery/wire/discover_response.hpp"

namespace troupe::detail {

namespace {

ingest_options ingest_of(const options& settings) {
  ingest_options out;
  out.group_budget_bytes = settings.ingest.group_budget_bytes;
  out.group_budget_messages = settings.ingest.group_budget_messages;
  out.stream_budget_bytes = settings.ingest.stream_budget_bytes;
  out.message_limit_bytes = settings.ingest.message_limit_bytes;
  out.seed = settings.node.seed;
  // A compressed body must not expand without limit.
  out.input_limit_bytes = 4 * settings.http.body_limit_bytes;
  return out;
}

// How many groups of one request are analysed in parallel. This is enough to keep every worker
// busy, but does not let one client fill the coordinators.
constexpr std::size_t max_parallel_groups = 32;

// The actors respond by the deadline. The server steps in only if the node is stuck.
constexpr duration stuck_node_grace = std::chrono::seconds(2);

/// One request from its body to its response. The callbacks of its groups keep it alive.
class discover_call : public std::enable_shared_from_this<discover_call> {
 public:
  discover_call(std::shared_ptr<const discovery_backend> node, http_request request,
                http_responder respond)
      : node_(std::move(node)),
        settings_(node_->settings()),
        request_(std::move(request)),
        respond_(std::move(respond)) {}

  void start() {
    if (node_->memo) memo_key_ = node_->memo->key_of(request_, wants_binary_, *settings_);
    if (memo_key_) known_ = node_->memo->find(*memo_key_, started_);
    if (auto error = known_ ? recall() : decode()) return reject_body(error);
    if (auto error = check_deadline()) return respond_(error_response(error));
    if (!cluster_) return run_locally();
    respond_.expire_at(deadline_ + stuck_node_grace);
    cluster_->forward(request_, body_, deadline_,
                      [self = shared_from_this()](std::optional<http_response> response) {
                        if (response) return self->send(*std::move(response));
                        self->respond_.resume([self] { self->run_locally(); });
                      });
  }

 private:
  void reject_body(const error& reason) const {
    constexpr int unsupported_media_type = 415;
    auto response = error_response(reason);
    if (!wire::body_kind_of(request_.header("Content-Type").value_or("")))
      response.status = unsupported_media_type;
    respond_(std::move(response));
  }

  void run_locally() {
    if (!known_) {
      if (auto error = read_input()) return respond_(error_response(error));
      select_groups();
    }
    // This function counts as well, so that it can respond itself if the cache has all results.
    unanswered_ = answer_.groups.size() + 1;
    for (std::size_t count = 0; count < max_parallel_groups; ++count) discover_next_group();
    if (--unanswered_ == 0) return respond();
    respond_.expire_at(std::max(deadline_, node_->clock->now()) + stuck_node_grace);
  }

  void send(http_response response) const {
    for (auto& header : cluster_ ? cluster_->headers() : http_fields()) {
      if (std::ranges::count(response.headers, header.first, &http_fields::value_type::first) == 0)
        response.headers.push_back(std::move(header));
    }
    respond_(std::move(response));
  }

  error check_deadline() {
    const auto& rules = settings_->discovery;
    const auto budget = body_.deadline.value_or(rules.deadline);
    if (budget > rules.deadline_limit) {
      using std::chrono::milliseconds;
      const auto limit_ms = std::chrono::duration_cast<milliseconds>(rules.deadline_limit).count();
      return {errc::bad_input, "the deadline is longer than this node allows: at most " +
                                   std::to_string(limit_ms) + " ms (discovery.deadline_limit)"};
    }
    // Without this rule, a long queue would leave every request with no time for its work.
    if (started_ - request_.received > std::max(budget / 2, settings_->admission.target)) {
      node_->count_rejection();
      return {errc::overloaded,
              "the request has waited for half of its time before it could be read"};
    }
    deadline_ = request_.received + budget;
    return {};
  }

  error decode() {
    const wire::body_limits limits{settings_->http.body_limit_bytes,
                                   settings_->ingest.group_budget_messages,
                                   settings_->ingest.message_limit_bytes};
    auto decoded = wire::decode_body(request_.header("Content-Type").value_or(""),
                                     std::exchange(request_.body, {}), limits);
    if (!decoded) return decoded.error();
    body_ = *std::move(decoded);
    for (const auto& [name, value] : request_.parameters) {
      if (name == "details") {
        answer_.has_details = value == "true";
      } else if (auto error = wire::apply_parameter(body_, name, value)) {
        return error;
      }
    }
    return {};
  }

  // Stands for `decode`, `read_input` and `select_groups`. Each outcome is replaced later.
  error recall() {
    body_ = known_->body;
    answer_ = known_->response.original();
    for (const auto& [name, value] : request_.parameters) {
      if (name != "deadline_ms") continue;
      if (auto error = wire::apply_parameter(body_, name, value)) return error;
    }
    return {};
  }

  error read_input() {
    answer_.input = body_.name.empty() ? "request" : body_.name;
    if (body_.capture.empty()) {
      inputs_.push_back(wire::group_of(body_));
      return {};
    }
    const std::string capture = memo_key_ ? body_.capture : std::move(body_.capture);
    auto read = read_capture(as_bytes(capture), answer_.input, ingest_of(*settings_));
    if (!read) return read.error();
    auto& result = *read;
    inputs_ = std::move(result.groups);
    answer_.unused = std::move(result.report.rejected);
    answer_.read_as = std::move(result.report.read_as);
    answer_.notes = std::move(result.report.notes);
    if (!result.report.problem.empty()) {
      answer_.error = {errc::bad_input, std::move(result.report.problem)};
    }
    return {};
  }

  void select_groups() {
    const auto& names = body_.groups;
    for (const auto& input : inputs_) {
      const bool is_wanted = names.empty() || std::ranges::find(names, input->name) != names.end();
      if (is_wanted && !input->messages.empty()) answer_.groups.emplace_back().input = input;
    }
    if (!answer_.groups.empty() || answer_.error) return;
    answer_.error = {errc::bad_input, names.empty()
                                          ? "the input has no message with payload"
                                          : "no group with payload has one of these names"};
  }

  // All groups share the deadline of the request.
  [[nodiscard]] discovery_request request_for(traffic_group_ptr input) const {
    const auto& defaults = settings_->discovery;
    discovery_request request;
    request.id = request_.id;
    request.trace = request_.trace;
    request.input = std::move(input);
    request.budget = deadline_ - node_->clock->now();  // the node rejects it if no time is left
    request.mode =
        body_.mode.value_or(wire::mode_named(defaults.mode).value_or(quality_mode::balanced));
    request.level = body_.level.value_or(
        wire::level_named(defaults.level).value_or(validation_level::standard));
    request.seed = body_.seed.value_or(settings_->node.seed);
    request.use_cache = body_.use_cache;
    request.client = request_.client;
    // The header counts unless the body or the parameter has another priority than normal.
    request.priority = body_.priority == request_priority::normal
                           ? static_cast<request_priority>(request_.attributes.priority)
                           : body_.priority;
    request.caller = request_.attributes.caller;
    request.routing_key = request_.attributes.routing_key;
    if (body_.fallbacks) request.fallbacks = *body_.fallbacks;
    return request;
  }

  // If the client has left, groups that had to wait do not begin, and the request ends with this object.
  void discover_next_group() {
    const auto index = next_group_++;
    if (index >= answer_.groups.size()) return;
    if (index >= max_parallel_groups && request_.stop.stop_requested()) return;
    node_->discover(request_for(answer_.groups[index].input),
                    std::bind_front(&discover_call::finish_group, shared_from_this(), index));
  }

  // Runs on the thread of an actor, so it leaves the work to the threads of the route.
  void finish_group(std::size_t index, discovery_outcome outcome) {
    answer_.groups[index].outcome = std::move(outcome);
    if (--unanswered_ == 0) {
      respond_.resume([self = shared_from_this()] { self->respond(); });
    } else if (next_group_ < answer_.groups.size()) {
      respond_.resume([self = shared_from_this()] { self->discover_next_group(); });
    }
  }

  void respond() {
    const auto error = overall_error();
    if (!answer_.error) answer_.error = error;
    send({.status = http_status_of(error.code),
          .content_type = wants_binary_ ? "application/x-protobuf" : "application/json",
          .body = encode(),
          .retry_after = error.retry_after});
  }

  // Only a request that the cache has answered is remembered, because most others never come again.
  [[nodiscard]] std::string encode() {
    if (known_ && known_->response.fits(answer_)) return known_->response.body_for(answer_);
    if (!memo_key_ || !encoded_response::is_reusable(answer_))
      return wants_binary_ ? wire::to_protobuf(answer_) : wire::to_json(answer_, false);
    known_ = std::make_shared<const request_memo::entry>(
        request_memo::entry{std::move(body_), encoded_response(answer_, wants_binary_)});
    node_->memo->keep(*memo_key_, known_, node_->clock->now());
    return known_->response.body_for(answer_);
  }

  // Returns no error, so that the status is 200, if any group has a result. Otherwise returns the
  // last error.
  [[nodiscard]] error overall_error() const {
    auto last_error = answer_.error;
    for (const auto& group : answer_.groups) {
      if (group.outcome) return {};
      last_error = group.outcome.error();
    }
    return last_error;
  }

  const std::shared_ptr<const discovery_backend> node_;
  const std::shared_ptr<const options> settings_;
  const std::shared_ptr<const discovery_cluster> cluster_ = node_->cluster();
  http_request request_;
  const http_responder respond_;
  const time_point started_ = node_->clock->now();
  const bool wants_binary_ = prefers_protobuf(request_.header("Accept").value_or(""));
  std::optional<content_hash> memo_key_;
  request_memo::entry_ptr known_;  // null unless an equal request has left it
  time_point deadline_;
  wire::discover_body body_;
  std::vector<traffic_group_ptr> inputs_;
  wire::discover_response answer_;
  std::atomic<std::size_t> next_group_ = 0;
  std::atomic<std::size_t> unanswered_ = 0;
};

}  // namespace

void handle_discover(std::shared_ptr<const discovery_backend> node, http_request request,
                     http_responder respond) {
  std::make_shared<discover_call>(std::move(node), std::move(request), std::move(respond))->start();
}

}  // namespace troupe::detail
