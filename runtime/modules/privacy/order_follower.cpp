#include "runtime/modules/privacy/order_follower.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>

#include <filesystem>

#include "runtime/http/tokens.hpp"

namespace troupe::privacy {
namespace {

std::string home_of(const catalog& data) {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const options& settings = data.settings();
  return http::sha256_hex(json_text({host.data(), settings.node.name, settings.http.port,
                                     settings.cluster.listen, data.cache_files()}));
}

bool is_older(const std::string& file, std::chrono::milliseconds age) {
  std::error_code missing;
  const auto written = std::filesystem::last_write_time(file, missing);
  return !missing && std::filesystem::file_time_type::clock::now() - written > age;
}

void export_memory(const subject_matcher& subject, personal_data_holder& holder, json& reply) try {
  std::size_t bytes = 0;
  for (const personal_record& record : value_of(holder.export_data(subject))) {
    bytes += record.content.size();
    if (bytes > (16U << 20U))
      throw std::length_error(concat({record.source, ": only the first 16 MiB are exported"}));
    const bool is_json = !check_json_limits(record.content) && json::accept(record.content);
    reply["records"][record.source].push_back(is_json ? json::parse(record.content)
                                                      : json(record.content));
  }
} catch (const std::exception& failure) {
  reply["problems"].push_back(failure.what());
}

}  // namespace

// If the store is down, the first tick that reaches it does the same, and also empties the memory.
order_follower::order_follower(durable_store database, const catalog& data,
                               const module_context& node)
    : database_(std::move(database)),
      data_(data),
      id_(hex_number(node.seed(), 16)),
      home_(node.parts.is_simulated ? node.name() : home_of(data)),
      clock_(node.actors.clock()) {
  if (!database_.exists() || join_store() || !has_missed_erasure_) return;
  clear_caches();
  has_missed_erasure_ = !failed_.empty();
}

error order_follower::join_store() {
  const auto rows = database_.select<std::tuple<std::int64_t, std::chrono::milliseconds, int>>(
      R"(
      SELECT number, troupe_now() - time_ms,
             (SELECT count(*) FROM privacy_nodes WHERE home = $1 AND finished < number)
      FROM privacy_orders WHERE time_ms < troupe_now() - $2 AND kind = 'erase' ORDER BY number DESC LIMIT 1)",
      {home_, (clock_->now() - start_) / std::chrono::milliseconds(1)});
  if (!rows) return rows.error();
  for (const auto& [number, age, unfinished] : *rows) {
    seen_ = number;
    has_missed_erasure_ =
        unfinished > 0 || std::ranges::any_of(data_.cache_files(), [age = age](const auto& file) {
          return is_older(file, age);
        });
  }
  started_after_ = seen_;
  return {};
}

// The store logs and counts its failures, and the next tick tries again.
void order_follower::tick(const running_node& node) {
  const std::lock_guard hold(tick_lock_);
  if (has_left_ || (!started_after_ && (!database_.exists() || join_store()))) return;
  const auto orders = database_.select<order_row>(
      "SELECT number, kind, subject, erasure FROM privacy_orders WHERE number > $1 ORDER BY number",
      {seen_});
  if (!orders) return;
  const time_point now = clock_->now();
  if (orders->empty() && unsent_replies_.empty() && now < next_report_) return;
  if (now >= next_report_ || !orders->empty()) {
    next_report_ = now + presence_period;
    for (auto& [work, reason] : std::exchange(failed_, {})) attempt(std::move(work));
  }
  if (std::exchange(has_missed_erasure_, false) ||
      std::ranges::any_of(*orders, &order_row::is_missed)) {
    clear_caches();
    erase_memory({}, 0, node);
  }
  for (const auto& order : *orders) execute(order, node);
  report(node.name);
  problem_.set(failed_.empty() ? ""
                               : concat({"an erasure is not finished: ", failed_.front().second}));
}

void order_follower::execute(const order_row& order, const running_node& node) {
  seen_ = order.number;
  const std::string& subject = order.subject;
  if (subject.empty()) return;
  json reply{{"format", reply_format},    {"node", node.name},        {"members", node.members()},
             {"records", json::object()}, {"cleared", json::array()}, {"problems", json::array()}};
  if (const error problem = database_.recover())
    reply["problems"].push_back(concat({"its outbox: ", problem.text}));
  if (order.kind == "erase") {
    // Redis comes first, or the memory could be filled from there again.
    reply["cleared"] = clear_caches();
    erase_memory(subject, order.erasure, node);
    for (const auto& [work, reason] : failed_) reply["problems"].push_back(reason);
  } else {
    for (personal_data_holder* holder : node.holders)
      export_memory(data_.matcher(subject), *holder, reply);
  }
  unsent_replies_[seen_] = json_text(reply);
}

void order_follower::erase_memory(const std::string& subject, std::int64_t erasure,
                                  const running_node& node) {
  for (personal_data_holder* holder : node.holders)
    attempt([this, holder, subject, erasure] {
      return holder->erase_data(data_.matcher(subject, erasure));
    });
}

std::vector<std::string> order_follower::clear_caches() {
  const auto cleared = std::make_shared<std::vector<std::string>>();
  for (const data_declaration* cache : data_.all()) {
    const auto is_waiting = [&](const auto& each) {
      return each.second.starts_with(cache->name + ": ");
    };
    if (cache->medium != data_medium::cache || std::ranges::any_of(failed_, is_waiting)) continue;
    attempt([this, cache, cleared]() -> error {
      const result<bool> is_used = data_.clear(*cache);
      if (!is_used)
        return {is_used.error().code, concat({cache->name, ": ", is_used.error().text})};
      if (*is_used) cleared->push_back(cache->name);
      return {};
    });
  }
  return *cleared;
}

void order_follower::attempt(step work) try {
  throw_if(work());
} catch (const std::exception& failure) {
  failed_.emplace_back(std::move(work), failure.what());
}

void order_follower::report(const std::string& name) {
  const error problem = database_.transaction([&](sql_connection& connection) {
    connection.execute(
        "DELETE FROM privacy_nodes WHERE id = $1 OR (home = $2 AND (stopped = 1 OR time_ms < "
        "troupe_now() - $3))",
        {id_, home_, presence_life_ms});
    connection.execute("INSERT INTO privacy_nodes VALUES ($1, $2, $3, $4, $5, 0, troupe_now())",
                       {id_, name, home_, *started_after_, failed_.empty() ? seen_ : 0});
    for (const auto& [order, reply] : unsent_replies_) {
      connection.execute("INSERT INTO privacy_replies VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
                         {order, id_, reply});
    }
    remove_abandoned(connection);
  });
  if (!problem) unsent_replies_.clear();
}

// A node that leaves nothing behind is forgotten. If this fails, its report runs out by itself.
void order_follower::leave() {
  has_left_ = true;
  const std::unique_lock hold(tick_lock_, order_period);
  if (!hold || !started_after_ || !database_.status().problem.empty()) return;
  const bool leaves_data = !data_.cache_files().empty() ||
                           data_.settings().cache.tier != "memory" ||
                           data_.find("responses of services in Redis") != nullptr ||
                           !failed_.empty() || database_.status().queued_writes > 0;
  static_cast<void>(database_.transaction([&](sql_connection& connection) {
    connection.execute(leaves_data ? "UPDATE privacy_nodes SET stopped = 1 WHERE id = $1"
                                   : "DELETE FROM privacy_nodes WHERE id = $1",
                       {id_});
  }));
}

}  // namespace troupe::privacy
