#include "runtime/modules/anomalies/past_route.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <atomic>
#include <nlohmann/json.hpp>
#include <utility>

#include "actors/modules/anomalies/recent_past.hpp"

namespace troupe::anomalies {
namespace {

using nlohmann::json;

constexpr std::chrono::seconds member_timeout{2};  // The page waits 5 s for the whole response.
constexpr std::size_t max_bytes_of_members = 8U << 20U;

constexpr const char* past_schema = R"({
  "type": "object",
  "required": ["now", "step_seconds", "times", "cores", "memory_bytes", "services", "omitted_services",
               "marks", "anomalies"],
  "properties": {
    "node": {"type": "string"},
    "now": {"type": "number", "description": "Seconds since 1970 on the clock of this node."},
    "step_seconds": {"type": "number"},
    "times": {"type": "array", "items": {"type": "number"}, "description": "Seconds since 1970."},
    "cores": {"type": "array", "items": {"type": ["number", "null"]}},
    "memory_bytes": {"type": "array", "items": {"type": ["number", "null"]}},
    "omitted_services": {"type": "integer"},
    "services": {"type": "array", "items": {
      "type": "object", "required": ["name", "latest", "highest"],
      "description": "Each object has rate, errors, mean_seconds, p99_seconds and queue.",
      "properties": {
        "name": {"type": "string"}, "latest": {"type": "object"}, "highest": {"type": "object"},
        "points": {"type": "object", "description": "A value for each time, or null."}}}},
    "marks": {"type": "array", "items": {
      "type": "object", "required": ["time", "kind", "subject", "text"],
      "properties": {
        "time": {"type": "number"}, "kind": {"enum": ["start", "restart", "reload", "rollout"]},
        "subject": {"type": "string"}, "text": {"type": "string"}}}},
    "anomalies": {"type": "array", "description": "Of the process, and of the service that is named.",
      "items": {"type": "object", "required": ["since", "until", "open", "service", "text"]}},
    "members": {"type": "array", "items": {
      "type": "object", "required": ["name"], "description": "Each other member has a history or a problem.",
      "properties": {
        "name": {"type": "string"}, "problem": {"type": "string"},
        "past": {"$ref": "#/components/schemas/RecentPast"}}}}}})";

/// The name of a service in a request, and the JSON of `past_keeper::text` in a response. Members compare the
/// name of the type, so a format that an older one cannot read needs another.
struct past_message {
  std::string text = {};

  // NOLINTBEGIN(readability-identifier-naming): the functions of a `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const { return text; }
  bool ParseFromString(const std::string& received) {
    text = received;
    return true;
  }
  [[nodiscard]] static std::string GetTypeName() { return "troupe.anomalies.PastV1"; }
  // NOLINTEND(readability-identifier-naming)
};

/// One request that waits for members. Each response has an entry of its own, and the last one sends them all.
class past_collection {
 public:
  past_collection(std::string self, std::string own_text, const std::vector<cluster_member>& others,
                  http_responder respond)
      : self_(std::move(self)),
        own_text_(std::move(own_text)),
        respond_(std::move(respond)),
        open_(others.size() + 1) {
    for (const cluster_member& member : others) entries_.push_back({.name = member.name});
  }

  void reject(std::size_t index, std::string problem) {
    entries_[index].problem = std::move(problem);
  }

  void accept(std::size_t index, result<past_message> response) {
    if (!response) return reject(index, concat({"it has not answered: ", response.error().text}));
    if ((bytes_ += response->text.size()) > max_bytes_of_members)
      return reject(index, "the members have sent more than 8 MiB");
    entries_[index].text = std::move(response->text);
  }

  /// Is called once for each member, and once when all have been asked.
  static void count_down(const std::shared_ptr<past_collection>& self) {
    if (--self->open_ == 0) self->respond_.resume([self] { self->send(); });
  }

 private:
  struct entry {
    std::string name;
    std::string text = {};
    std::string problem = "its response cannot be read";
  };

  void send() const {
    json out = json::parse(own_text_);
    out["node"] = self_;
    json& members = out["members"] = json::array();
    for (const entry& each : entries_) {
      if (json past = json::parse(each.text, nullptr, false); past.is_object())
        members.push_back({{"name", each.name}, {"past", std::move(past)}});
      else
        members.push_back({{"name", each.name}, {"problem", each.problem}});
    }
    respond_({.body = out.dump(-1, ' ', false, json::error_handler_t::replace) + '\n'});
  }

  const std::string self_;
  const std::string own_text_;
  const http_responder respond_;
  std::vector<entry> entries_;
  std::atomic<std::size_t> open_;
  std::atomic<std::size_t> bytes_ = 0;
};

/// Empty if the member can be asked.
std::string reason_to_skip(const cluster_member& member) {
  if (member.state == member_state::down) return "it is down";
  if (std::ranges::count(member.services, past_service) > 0) return {};
  return "it shares no past, because it starts, or looks for no anomalies";
}

void ask_members(const module_context& node, const past_message& query, std::string own_text,
                 const http_request& request, const http_responder& respond) {
  std::vector<cluster_member> others = node.cluster().value_or(cluster_view{}).members;
  const std::string self = node.name();
  std::erase_if(others, [&](const cluster_member& member) {
    return member.name == self || member.state == member_state::left;
  });
  const auto collection =
      std::make_shared<past_collection>(self, std::move(own_text), others, respond);
  const trace_id untraced{request.trace.high, request.trace.low, trace_position::untraced()};
  for (std::size_t index = 0; index < others.size(); ++index) {
    if (std::string reason = reason_to_skip(others[index]); !reason.empty()) {
      collection->reject(index, std::move(reason));
      past_collection::count_down(collection);
      continue;
    }
    node.service_on<service<past_message, past_message>>(others[index].name, past_service)
        .call(query, node.now() + member_timeout, {{}, untraced},
              [collection, index](result<past_message> response) {
                collection->accept(index, std::move(response));
                past_collection::count_down(collection);
              });
  }
  past_collection::count_down(collection);
}

}  // namespace

void offer_past(group& anomalies, past_reader read) {
  const std::string_view path = past_service;
  const auto answer = [read = std::move(read)](const past_message& query) {
    return past_message{read(query.text)};
  };
  // As a service with metrics, it would be among those whose past it tells.
  anomalies.add_service(detail::bare_worker(
      std::string(path.substr(path.find('/') + 1)),
      [answer](worker_context&) { return auto(answer); },
      {.blocking = true, .waiting_limit = 16, .thread = worker_thread::borrowed}));
}

http_route past_route(const module_context& node, past_reader read) {
  const auto handle = [node, read = std::move(read)](const http_request& request,
                                                     const http_responder& respond) {
    // A longer name is that of no service, and stays so.
    const past_message query{std::string(
        request.parameter("service").value_or("").substr(0, recent_past::max_name_bytes + 1))};
    if (request.parameter("members") != "true") return respond({.body = read(query.text)});
    ask_members(node, query, read(query.text), request, respond);
  };
  return {
      .path = "/v1/past",
      .name = "past",
      .description =
          "Returns the last hour of this node and its services, with restarts and rollouts.",
      .access = http_access::local,
      .executor = http_executor::status,
      .parameters = {{.name = "service",
                      .description = "Adds all points of this service, if the node has it."},
                     {.name = "members",
                      .description = "Adds the same of each other member, or why it is missing.",
                      .choices = {"true", "false"}}},
      .response_body = {{.schema = "RecentPast"}},
      .schemas = {{"RecentPast", past_schema}},
      .handler = handle,
      .is_traced = false};
}

}  // namespace troupe::anomalies
