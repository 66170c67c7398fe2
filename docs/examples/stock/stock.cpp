#include "stock.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>

namespace shop {

using namespace std::chrono_literals;
using troupe::errc;

stock::stock(const troupe::module_context& node)
    : settings(node.settings<stock_settings>()),
      max_order(settings.max_order),
      store_(node.find<troupe::durable_store>()) {}

void stock::add_services(troupe::group& services) {
  sales = services.add_function("sales", [this](const order& request) { return sell(request); },
                                {.blocking = true});
}

void stock::reload(const troupe::options& settings) {
  max_order = settings.of<stock_settings>().max_order;
}

troupe::result<troupe::success> stock::sell(const order& request) const {
  if (!settings.delivered.contains(request.item))
    return troupe::error{errc::bad_input, "there is no such item"};
  bool is_sold = false;
  const troupe::error problem = store_.transaction([&](troupe::store::sql_connection& database) {
    is_sold = !database.execute("SELECT 1 FROM stock_sales WHERE id = $1", {request.id}).empty();
    const troupe::store::sql_rows sold = database.execute(
        "SELECT coalesce(sum(count), 0) FROM stock_sales WHERE item = $1", {request.item});
    if (is_sold || std::stoi(sold[0][0]) + request.count > settings.delivered.at(request.item))
      return;
    database.execute("INSERT INTO stock_sales VALUES ($1, $2, $3)",
                     {request.id, request.item, request.count});
    is_sold = true;
  });
  if (problem) return problem;
  if (!is_sold) return troupe::error{errc::bad_input, "not that many are left"};
  return troupe::success{};
}

troupe::result<std::map<std::string, int>> stock::left() const {
  const auto sold = store_.query("SELECT item, sum(count) FROM stock_sales GROUP BY item");
  if (!sold) return sold.error();
  std::map<std::string, int> counts = settings.delivered;
  for (const std::vector<std::string>& row : *sold) counts[row[0]] -= std::stoi(row[1]);
  return counts;
}

std::vector<troupe::http_route> stock::routes() {
  const auto list = [this](const troupe::http_request&, const troupe::http_responder& respond) {
    const auto counts = left();
    if (!counts) return respond(troupe::error_response(counts.error()));
    respond({.body = nlohmann::json(*counts).dump()});
  };
  const auto take = [this](const troupe::http_request& request, troupe::http_responder respond) {
    const order wanted{.id = std::string(*request.parameter("id")),
                       .item = std::string(*request.parameter("item")),
                       .count = troupe::parse_number<int>(*request.parameter("count")).value_or(0)};
    sales.with(request.attributes)
        .call(wanted, 5s, [respond = std::move(respond)](const auto& sold) {
          respond(sold ? troupe::http_response{.body = "{}"}
                       : troupe::error_response(sold.error()));
        });
  };
  return {{.path = "/v1/stock",
           .name = "stock",
           .description = "How many of each item are left.",
           .access = troupe::http_access::local,
           .handler = list},
          {.method = "POST",
           .path = "/v1/stock/sales",
           .name = "sales",
           .description = "Sells an item.",
           .parameters = {{.name = "id", .description = "of the order", .required = true},
                          {.name = "item", .description = "its name", .required = true},
                          {.name = "count", .description = "how many", .required = true}},
           .handler = take}};
}

namespace {

/// Checks orders before a worker sees them, at each service of the node that takes any.
class order_rules : public troupe::interceptor {
 public:
  explicit order_rules(const stock& module) : module_(module) {}

  static bool applies_to(const troupe::call_target& target) {
    return *target.request_type == typeid(order);
  }

  troupe::interception before(troupe::intercepted_call& call) override {
    if (std::ranges::count(module_.settings.barred_callers, call.attributes().caller) > 0)
      return troupe::interception::reject({errc::bad_input, "this caller is barred"});
    const int count = call.request<order>()->count;
    if (count >= 1 && count <= module_.max_order) return troupe::interception::pass();
    return troupe::interception::reject(
        {errc::bad_input, "an order has 1 to " + std::to_string(module_.max_order) + " items"});
  }

 private:
  const stock& module_;
};

troupe::error sell_command(troupe::command_call& call) {
  const auto sold = call.post("/v1/stock/sales", {{"id", call.value("id")},
                                                  {"item", call.value("item")},
                                                  {"count", call.value("--count", "1")}});
  const auto counts = sold ? call.get("/v1/stock") : sold;
  if (!counts) return counts.error();
  call.out() << "sold; left: " << *counts << '\n';
  return {};
}

constexpr std::string_view tab_content =
    R"(<h2>In stock</h2><div id="stock-items" class="card"></div>)";

constexpr std::string_view tab_script = R"(
import { requestJson } from './api.js';
import { byId, table, update } from './dom.js';

async function refresh() {
  const shown = await requestJson('v1/stock').then(
    counts => table(['Item', 'Left'], Object.entries(counts)), error => error.message);
  update(byId('stock-items'), shown);
  setTimeout(refresh, 2000);
}
refresh();
)";

}  // namespace

troupe::module_definition stock_module() {
  using namespace troupe::keys;
  return troupe::define_module<stock>("stock")
      .settings(
          {number("stock.max_order", &stock_settings::max_order, 1, 1000,
                  "items that one order may have")
               .reloadable(),
           number("stock.delivered", &stock_settings::delivered, 0, 1e6,
                  "how many of each item were delivered"),
           text("stock.barred_callers", &stock_settings::barred_callers, "who may not order")})
      .tables({"stock_sales"},
              {{"CREATE TABLE stock_sales (id TEXT PRIMARY KEY, item TEXT, count BIGINT)"}})
      .interceptor<order_rules>("order_rules")
      .objective({"stock_store",
                  "the database answers",
                  {{"metric", "troupe_database_up"},
                   {"kind", "gauge"},
                   {"aggregation", "value"},
                   {"operator", ">="},
                   {"threshold", "1"},
                   {"target", "0.99"}}})
      .tab({"stock", "Stock", {{"stock.html", tab_content}, {"stock.js", tab_script}}})
      .command({.name = "sell",
                .description = "Sell an item on the running node",
                .examples = "  shop sell order-17 tea --count 2",
                .parameters = {{"id", "Of the order"},
                               {"item", "Its name"},
                               {"--count", "How many", troupe::command_parameter::kind::optional}},
                .asks_node = true,
                .run = sell_command});
}

}  // namespace shop
