#include "runtime/cluster/entities/pending_routes.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>
#include <troupe/support/utc_time.hpp>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "messages/printable_text.hpp"
#include "runtime/cluster/entities/pending_orders.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::cluster {
namespace {

using pending_json = nlohmann::ordered_json;

constexpr std::size_t max_listed_entries = 1000;

http_response pending_response(const pending_json& page) {
  return {.body =
              concat({page.dump(-1, ' ', false, pending_json::error_handler_t::replace), "\n"})};
}

pending_json null_if_empty(const std::string& text) {
  return text.empty() ? pending_json() : pending_json(text);
}

// It is one word of a command line, and no option.
std::string shown_key(const std::string& key) {
  std::string word;
  for (const char letter : lease_of("", key).substr(1)) {
    if (letter == ' ') {
      word += "%20";
    } else if (letter == '-' && word.empty()) {
      word += "%2d";
    } else {
      word += letter;
    }
  }
  return word;
}

std::string text_parameter(const http_request& request, const char* name) {
  return std::string(request.parameter(name).value_or(""));
}

// A smaller number is an age whose unit was forgotten, and would mean all dead letters.
constexpr std::int64_t min_moment_ms = 1'000'000'000;

std::optional<std::int64_t> parse_moment_ms(const std::string& text, std::int64_t now_ms) {
  if (const auto milliseconds = parse_number<std::int64_t>(text))
    return *milliseconds == 0 || *milliseconds >= min_moment_ms ? milliseconds : std::nullopt;
  if (const auto age = parse_duration(text))
    return std::max<std::int64_t>(0, now_ms - *age / std::chrono::milliseconds(1));
  std::tm parts{};
  if (::strptime(text.c_str(), "%FT%TZ", &parts) == nullptr) return std::nullopt;
  const std::time_t seconds = ::timegm(&parts);
  if (format_utc(seconds, "%FT%TZ") != text) return std::nullopt;
  return seconds * 1000;
}

error read_period(const http_request& request, std::int64_t now_ms, pending_search& search) {
  pending_filter& filter = search.filter;
  for (const auto& [name, limit_ms] :
       {std::pair{"since", &filter.from_ms}, {"until", &filter.to_ms}}) {
    if (!request.parameter(name)) continue;
    *limit_ms = parse_moment_ms(text_parameter(request, name), now_ms).value_or(-1);
    search.is_for_dead = true;
    if (*limit_ms < 0)
      return error{errc::bad_input, concat({"`", name,
                                            "` must be an age such as 30m, a time such as "
                                            "2027-01-02T10:30:00Z, or milliseconds since 1970"})};
  }
  if (filter.from_ms > filter.to_ms)
    return error{errc::bad_input, "`since` must be before `until`"};
  return {};
}

result<pending_search> search_in(const http_request& request, std::int64_t now_ms) {
  pending_search search{.filter = {.service = text_parameter(request, "service")},
                        .is_for_dead = request.parameter("dead") == "true",
                        .cursor = text_parameter(request, "after"),
                        .is_for_subscriptions = request.parameter("subscriptions") == "true"};
  pending_filter& filter = search.filter;
  if (filter.service.size() > incoming_calls::max_key_bytes || !is_printable_text(filter.service))
    return error{errc::bad_input, "`service` must be a name of at most 512 bytes"};
  if (const auto key = request.parameter("key")) {
    filter.key = http::percent_decoded(*key, '+');
    if (!filter.key || filter.key->size() > incoming_calls::max_key_bytes || filter.service.empty())
      return error{errc::bad_input,
                   "`key` must be a key as the list shows it, and needs `service`"};
  }
  if (error problem = read_period(request, now_ms, search)) return problem;
  if (search.is_for_subscriptions && search.is_for_dead)
    return error{errc::bad_input, "`subscriptions` goes with none of `dead`, `since` and `until`"};
  if (const auto limit = request.parameter("limit")) {
    filter.limit = parse_number<std::size_t>(*limit).value_or(0);
    if (filter.limit == 0 || filter.limit > max_listed_entries)
      return error{errc::bad_input, "`limit` must be a number from 1 to 1000"};
  }
  return search;
}

/// One request. The audit log gets neither keys nor ids, which may name a person.
struct pending_request {
  const std::shared_ptr<cluster_hub>& hub;
  const order_admission& admit;
  const http_request& request;
  const http_responder& respond;
  pending_search search;

  /// Responds with the reason if it is not.
  [[nodiscard]] bool is_admitted(const char* action, const std::string& detail) const {
    const error problem = admit({request.user, action, detail});
    if (problem) respond(error_response(problem));
    return !problem;
  }
  [[nodiscard]] auto confirmation() const {
    return [finish = respond](const error& problem) {
      finish(problem ? error_response(problem) : http_response{.body = "{}\n"});
    };
  }
};

pending_json shown_work(const pending_entry& entry) {
  return {{"service", entry.service},
          {"key", shown_key(entry.key)},
          {"id", entry.id},
          {"kind", entry.is_timer ? "timer" : "send"},
          {"dead", entry.is_dead},
          {"name", entry.name},
          {"receiver", entry.receiver},
          {"receiver_key", shown_key(entry.receiver_key)},
          {"bytes", entry.request.size()},
          {"since_ms", entry.since_ms},
          {"reason", entry.reason}};
}

pending_json shown_subscription(const pending_entry& entry) {
  return {{"topic", entry.id},      {"service", entry.service}, {"key", shown_key(entry.key)},
          {"kind", "subscription"}, {"name", entry.name},       {"reason", entry.reason}};
}

void list_work(const pending_request& order) {
  const auto show = order.search.is_for_subscriptions ? shown_subscription : shown_work;
  find_pending_page(
      order.hub, order.search, [respond = order.respond, show](const result<pending_page>& page) {
        if (!page) return respond(error_response(page.error()));
        auto entries = pending_json::array();
        for (const pending_entry& entry : page->entries) entries.push_back(show(entry));
        respond(pending_response({{"entries", entries}, {"next", null_if_empty(page->next)}}));
      });
}

// The same rule protects the dead letters of pipelines.
error check_legal_holds(const durable_store& database, const pending_entry& dropped) {
  if (!dropped.id.starts_with(dead_letter_prefix) || !database.exists()) return {};
  bool is_held = false;
  error problem = database.read(
      [&](store::sql_connection& connection) { is_held = has_legal_hold(connection); });
  if (is_held) return {errc::bad_input, "no dead letter is dropped while a legal hold is in force"};
  return problem;
}

void change_work(wire::Order::Kind kind, const pending_request& order) {
  const pending_entry entry{.service = order.search.filter.service,
                            .key = order.search.filter.key.value_or(""),
                            .id = text_parameter(order.request, "id")};
  const bool drops = kind == wire::Order::DROP_WORK;
  if (const error problem = drops ? check_legal_holds(order.hub->store(), entry) : error{})
    return order.respond(error_response(problem));
  if (order.is_admitted(drops ? "cluster drop" : "cluster retry", entry.service))
    change_pending_entry(order.hub, kind, entry, order.confirmation());
}

void replay_work(const pending_request& order) {
  pending_search search = order.search;
  pending_filter& period = search.filter;
  period.limit = SIZE_MAX;
  if (period.from_ms < min_moment_ms) period.from_ms = 0;  // The next request names it.
  // What is refused again must not be replayed again.
  period.to_ms = std::min(period.to_ms, order.hub->now_ms() - 1);
  if (period.from_ms > period.to_ms)
    return order.respond(error_response({errc::bad_input, "`since` must be in the past"}));
  const std::string detail = concat({period.service.empty() ? "all services" : period.service,
                                     " from ", format_utc(period.from_ms / 1000, "%FT%TZ"), " to ",
                                     format_utc(period.to_ms / 1000, "%FT%TZ")});
  if (!order.is_admitted("cluster replay", detail)) return;
  replay_dead_letters(order.hub, search,
                      [respond = order.respond, period](const result<replay_progress>& progress) {
                        if (!progress) return respond(error_response(progress.error()));
                        respond(pending_response({{"replayed", progress->replayed},
                                                  {"failed", progress->failed},
                                                  {"reason", progress->last_failure.text},
                                                  {"since", period.from_ms},
                                                  {"until", period.to_ms},
                                                  {"next", null_if_empty(progress->next)}}));
                      });
}

void unsubscribe_by_order(const pending_request& order) {
  const std::string topic_name = text_parameter(order.request, "topic");
  wire::StoredTopic::Subscriber subscriber;
  subscriber.set_service(order.search.filter.service);
  subscriber.set_key(order.search.filter.key.value_or(""));
  if (order.is_admitted("cluster unsubscribe",
                        concat({subscriber.service(), " from ", topic_name})))
    end_subscription(order.hub, topic_name, subscriber, order.confirmation());
}

http_parameter as_required(http_parameter parameter) {
  parameter.required = true;
  return parameter;
}

}  // namespace

void add_pending_routes(std::vector<http_route>& routes, const std::shared_ptr<cluster_hub>& hub,
                        const order_admission& admit) {
  const auto add = [&](std::string_view order, const char* description,
                       std::vector<http_parameter> parameters,
                       const std::function<void(const pending_request&)>& execute) {
    const auto handle = [hub, admit, execute](const http_request& request,
                                              const http_responder& respond) {
      const result<pending_search> search = search_in(request, hub->now_ms());
      if (!search) return respond(error_response(search.error()));
      execute(
          {.hub = hub, .admit = admit, .request = request, .respond = respond, .search = *search});
    };
    routes.push_back({.method = "POST",
                      .path = concat({"/v1/cluster/pending", order}),
                      .name = "cluster_order",
                      .description = description,
                      .access = http_access::admin,
                      .executor = http_executor::control,
                      .parameters = std::move(parameters),
                      .handler = handle});
  };
  const http_parameter service{.name = "service", .description = "The name of the service."};
  const http_parameter key{.name = "key", .description = "Its key, as the list shows it."};
  const http_parameter since{
      .name = "since",
      .description = "Dead letters from this age, time in UTC, or millisecond since 1970."};
  const http_parameter until{.name = "until", .description = "The end of that period."};
  const http_parameter after{.name = "after", .description = "The `next` of the last response."};
  add("", "Returns one page of the sends and timers of keys that wait.",
      {service,
       key,
       since,
       until,
       after,
       {.name = "dead", .description = "Lists dead letters instead.", .choices = {"true", "false"}},
       {.name = "subscriptions",
        .description = "Lists the stored subscriptions of topics instead.",
        .choices = {"true", "false"}},
       {.name = "limit",
        .description = "The most entries on the page, from 1 to 1000.",
        .type = "integer"}},
      list_work);
  routes.back().method = "GET";
  routes.back().name = "cluster_keys";
  routes.back().access = http_access::operator_;
  routes.back().executor = http_executor::status;
  const std::vector<http_parameter> entry{
      as_required(service),
      as_required(key),
      {.name = "id", .description = "Its id in the list.", .required = true}};
  add("/retry", "Tries a send, a timer or a dead letter at once.", entry,
      std::bind_front(change_work, wire::Order::RETRY_WORK));
  add("/drop", "Deletes a send, a timer or a dead letter.", entry,
      std::bind_front(change_work, wire::Order::DROP_WORK));
  add("/replay", "Makes the dead letters of a period pending again.",
      {as_required(since), until, service, key, after}, replay_work);
  add("/unsubscribe", "Ends a stored subscription, and drops the events that wait for it.",
      {{.name = "topic", .description = "The name of the topic.", .required = true},
       as_required(service),
       key},
      unsubscribe_by_order);
}

}  // namespace troupe::cluster
