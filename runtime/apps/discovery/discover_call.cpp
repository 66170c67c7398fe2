#include "runtime/apps/discovery/discover_call.hpp"

#include <troupe/support/text.hpp>
#include "actors/apps/discovery/ingest/timed_reading.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "runtime/apps/discovery/accept_header.hpp"
#include "runtime/apps/discovery/ingest_settings.hpp"
#include "runtime/apps/discovery/model_calls.hpp"
#include "runtime/apps/discovery/request_memo.hpp"
#include "runtime/apps/discovery/result_findings.hpp"
#include "runtime/apps/discovery/wire/body_kind.hpp"
#include "runtime/apps/discovery/wire/discover_body.hpp"
#include "runtime/apps/discovery/wire/discover_response.hpp"
#include "runtime/apps/discovery/wire/timed_body.hpp"

namespace troupe::detail {

namespace {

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
    if (body_.priority == request_priority::urgent && request_.role == http_access::anybody)
      return reject_urgency();
    if (auto error = check_deadline()) return respond_(error_response(error));
    if (auto error = check_additions()) return respond_(error_response(error));
    if (auto rejection = project_rejection(node_->learning, request_))
      return respond_(*std::move(rejection));
    report_ = reporter_for(node_->learning, request_);
    const bool has_project = request_.parameter("project") || !request_.projects.empty();
    // Another node may lack a step.
    const bool is_plain = body_.additions.empty() && body_.framing.empty() && !has_project;
    if (!cluster_ || !is_plain) return run_locally();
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

  // The server does the same for the header Troupe-Priority.
  void reject_urgency() const {
    http_response response =
        error_response({errc::bad_input, "the priority urgent needs a known token; send one"});
    response.status = 401;
    response.headers.emplace_back("WWW-Authenticate", "Bearer");
    respond_(std::move(response));
  }

  void run_locally() {
    if (!known_) {
      if (auto error = read_input()) return respond_(error_response(error));
      select_groups();
    }
    if (auto error = choose_models()) return respond_(error_response(error));
    // This function counts as well, so that it can respond itself if the cache has all results.
    unanswered_ = answer_.groups.size() + 1;
    for (std::size_t count = 0; count < max_parallel_groups; ++count) discover_next_group();
    if (--unanswered_ == 0) return complete();
    respond_.expire_at(std::max(deadline_, node_->clock->now()) + stuck_node_grace);
  }

  // All groups get the same versions.
  error choose_models() {
    if (answer_.groups.empty() || (!node_->choose_models && request_.attributes.version.empty()))
      return {};
    if (!node_->choose_models) return {errc::bad_input, "this node has no versions of models"};
    discovery_request first = request_for(answer_.groups.front().input);
    first.version = request_.attributes.version;
    first.pins_as_guest = !request_.is_from_operator();
    auto chosen = node_->choose_models(first);
    if (!chosen) return chosen.error();
    models_ = *std::move(chosen);
    return {};
  }

  void send(http_response response) const {
    if (models_) response.headers.emplace_back("Troupe-Version", models_->text());
    for (auto& header : cluster_ ? cluster_->headers() : http_fields()) {
      if (std::ranges::count(response.headers, header.first, &http_fields::value_type::first) == 0)
        response.headers.push_back(std::move(header));
    }
    respond_(std::move(response));
  }

  [[nodiscard]] error check_additions() const {
    for (const wire::addition_kind kind : body_.additions) {
      if (node_->additions->contains(kind)) continue;
      return {errc::bad_input, concat({"this node has no module that makes the ",
                                       wire::addition_members[static_cast<std::size_t>(kind)]})};
    }
    return {};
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
      if (!has_short_deadline()) node_->count_rejection();
      return {errc::overloaded,
              "the request has waited for half of its time before it could be read"};
    }
    deadline_ = request_.received + budget;
    return {};
  }

  // The objectives are promised for `discovery.deadline`. Otherwise any client could spend their budgets.
  [[nodiscard]] bool has_short_deadline() const {
    return body_.deadline && *body_.deadline < settings_->discovery.deadline / 2;
  }

  // While the body is read, a deadline that it names is not known yet.
  [[nodiscard]] duration time_for_body() const {
    wire::discover_body named;
    const auto parameter = request_.parameter("deadline_ms");
    if (parameter && !wire::apply_parameter(named, "deadline_ms", *parameter))
      return std::min<duration>(*named.deadline, settings_->discovery.deadline_limit);
    const bool is_json =
        wire::body_kind_of(request_.header("Content-Type").value_or("")) == wire::body_kind::json;
    const bool may_name_one = is_json && request_.body.find("deadline") != std::string::npos;
    return may_name_one ? settings_->discovery.deadline_limit : settings_->discovery.deadline;
  }

  error decode() {
    const duration budget = time_for_body();
    const wire::body_limits limits{settings_->http.body_limit_bytes,
                                   settings_->ingest.group_budget_messages,
                                   settings_->ingest.message_limit_bytes};
    auto decoded = wire::decode_body_in_time(
        request_.header("Content-Type").value_or(""), std::exchange(request_.body, {}), limits,
        [&] { return node_->clock->now() >= request_.received + budget; });
    if (!decoded && decoded.error().code == errc::deadline_exceeded) {
      body_.deadline = budget;
      if (auto overload = check_deadline()) return overload;  // The time was spent in the queue.
    }
    if (!decoded) return decoded.error();
    body_ = *std::move(decoded);
    for (const auto& [name, value] : request_.parameters) {
      if (name == "project") continue;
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
      if (!body_.framing.empty()) return {errc::bad_input, "framing: it needs a capture or a log"};
      inputs_.push_back(wire::group_of(body_));
      return {};
    }
    const std::string capture = memo_key_ ? body_.capture : std::move(body_.capture);
    auto read = ingest::read_capture_in_time(as_bytes(capture), answer_.input,
                                             ingest_of(*settings_, body_.framing),
                                             [this] { return node_->clock->now() >= deadline_; });
    if (!read && read.error().code == errc::bad_config) read.error().code = errc::bad_input;
    if (!read) return read.error();
    auto& result = *read;
    inputs_ = std::move(result.groups);
    // The memo would keep the capture with its TLS secrets.
    const auto is_decrypted = [](const auto& group) { return group->layers.is_decrypted; };
    if (std::ranges::any_of(inputs_, is_decrypted)) memo_key_.reset();
    answer_.unused = std::move(result.report.rejected);
    answer_.read_as = std::move(result.report.read_as);
    answer_.notes = std::move(result.report.notes);
    // The example of a log would show what a step masks.
    const auto masks = [&](auto kind) { return node_->additions->at(kind).prepare != nullptr; };
    if (std::ranges::any_of(body_.additions, masks))
      std::erase_if(answer_.notes, [](const auto& note) { return note.starts_with("line "); });
    if (!result.report.problem.empty()) answer_.error = {errc::bad_input, result.report.problem};
    return {};
  }

  void add_group(traffic_group_ptr input) {
    if (!body_.additions.empty()) originals_.push_back(input);
    for (const wire::addition_kind kind : body_.additions) {
      if (const auto& prepare = node_->additions->at(kind).prepare) input = prepare(input);
    }
    answer_.groups.emplace_back().input = std::move(input);
  }

  void select_groups() {
    const auto& names = body_.groups;
    for (const auto& input : inputs_) {
      const bool is_wanted = names.empty() || std::ranges::find(names, input->name) != names.end();
      if (is_wanted && !input->messages.empty()) add_group(input);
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
    // A result has values of its messages, and a cache may be on disk or in Redis.
    request.use_cache = body_.use_cache && !request.input->layers.is_decrypted;
    request.client = request_.client;
    // The header counts unless the body or the parameter has another priority than normal.
    request.priority = body_.priority == request_priority::normal
                           ? static_cast<request_priority>(request_.attributes.priority)
                           : body_.priority;
    request.caller = request_.attributes.caller;
    request.routing_key = request_.attributes.routing_key;
    if (body_.fallbacks) request.fallbacks = *body_.fallbacks;
    if (models_) models_->apply_to(request);
    return request;
  }

  // If the client has left, groups that had to wait do not begin, and the request ends with this object.
  void discover_next_group() {
    const auto index = next_group_++;
    if (index >= answer_.groups.size()) return;
    if (index >= max_parallel_groups && request_.stop.stop_requested()) return;
    const bool is_short = has_short_deadline() && node_->discover_with_short_deadline;
    const auto& discover = is_short ? node_->discover_with_short_deadline : node_->discover;
    discover(request_for(answer_.groups[index].input),
             std::bind_front(&discover_call::finish_group, shared_from_this(), index));
  }

  // Runs on the thread of an actor, so it leaves the work to the threads of the route.
  void finish_group(std::size_t index, discovery_outcome outcome) {
    if (models_) models_->add(answer_.groups[index].input, outcome);
    answer_.groups[index].outcome = std::move(outcome);
    if (--unanswered_ == 0) {
      respond_.resume([self = shared_from_this()] { self->complete(); });
    } else if (next_group_ < answer_.groups.size()) {
      respond_.resume([self = shared_from_this()] { self->discover_next_group(); });
    }
  }

  void complete() {
    if (models_) models_->finish();
    if (!body_.additions.empty()) {
      const time_point end = std::max(deadline_, node_->clock->now()) + stuck_node_grace;
      respond_.expire_at(end);
      end_of_additions_ = end - stuck_node_grace / 10;  // The rest is for the response.
    }
    run_additions();
  }

  // Runs one step at a time: the first kind for all groups, and then the next one.
  void run_additions() {
    const std::size_t groups = answer_.groups.size();
    while (next_addition_ < groups * body_.additions.size()) {
      const auto kind =
          *std::next(body_.additions.begin(), static_cast<std::ptrdiff_t>(next_addition_ / groups));
      const std::size_t index = next_addition_++ % groups;
      if (!answer_.groups[index].outcome) continue;
      unanswered_ = 2;  // This function goes on itself if the step calls back at once.
      node_->additions->at(kind).run(
          {.request = {.original = originals_[index],
                       .input = answer_.groups[index].input,
                       .answer = *answer_.groups[index].outcome,
                       .deadline = deadline_,
                       .seed = body_.seed.value_or(settings_->node.seed),
                       .report = report_},
           .versions = models_,
           .caller = request_.attributes.caller,
           .last_moment = end_of_additions_},
          std::bind_front(&discover_call::finish_addition, shared_from_this(), index, kind));
      if (--unanswered_ != 0) return;
    }
    respond();
  }

  void finish_addition(std::size_t index, wire::addition_kind kind, result<wire::addition> added) {
    answer_.groups[index].additions[kind] = addition_or_missing(kind, std::move(added));
    if (--unanswered_ == 0) respond_.resume([self = shared_from_this()] { self->run_additions(); });
  }

  void respond() {
    const auto error = overall_error();
    if (!answer_.error) answer_.error = error;
    send({.status = http_status_of(error.code),
          .content_type = wants_binary_ ? "application/x-protobuf" : "application/json",
          .body = encode(),
          .retry_after = error.retry_after});
    for (std::size_t index = 0; report_ && index < answer_.groups.size(); ++index) {
      const wire::group_result& group = answer_.groups[index];
      if (!group.outcome) continue;
      const bool was_masked = !originals_.empty() && originals_[index]->bytes != group.input->bytes;
      report_findings(*group.input, (*group.outcome)->found, was_masked, report_);
    }
  }

  // Only a request that the cache has answered is remembered, because most others never come again.
  [[nodiscard]] std::string encode() {
    if (known_ && known_->response.fits(answer_)) return known_->response.body_for(answer_);
    if (!memo_key_ || !body_.additions.empty() || !encoded_response::is_reusable(answer_))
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
  request_memo::entry_ptr known_;        // null unless an equal request has left it
  std::shared_ptr<model_calls> models_;  // null in a node without the registry
  finding_reporter report_;
  time_point deadline_;
  wire::discover_body body_;
  std::vector<traffic_group_ptr> inputs_;
  wire::discover_response answer_;
  std::vector<traffic_group_ptr> originals_;  // by group of the answer, if it gets additions
  std::size_t next_addition_ = 0;
  time_point end_of_additions_;
  std::atomic<std::size_t> next_group_ = 0;
  std::atomic<std::size_t> unanswered_ = 0;
};

}  // namespace

void handle_discover(std::shared_ptr<const discovery_backend> node, http_request request,
                     http_responder respond) {
  std::make_shared<discover_call>(std::move(node), std::move(request), std::move(respond))->start();
}

}  // namespace troupe::detail
