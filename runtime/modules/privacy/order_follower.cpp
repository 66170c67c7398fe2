#include "runtime/modules/privacy/order_follower.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>

#include <filesystem>

namespace troupe::privacy {
namespace {

std::string home_of(const catalog& data) {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const options& settings = data.settings();
  return http::sha256_hex(json_text({host.data(), settings.node.name, settings.http.port,
                                     settings.cluster.listen, data.cache_files()}));
}

bool is_older(const std::string& file, std::chrono::system_clock::time_point time) {
  std::error_code missing;
  const auto written = std::filesystem::last_write_time(file, missing);
  return !missing && std::chrono::file_clock::to_sys(written) < time;
}

std::vector<std::string> member_names(const cluster_view& view) {
  std::vector<std::string> names;
  for (const cluster_member& member : view.members) {
    if (member.state != member_state::left && member.state != member_state::down)
      names.push_back(member.name);
  }
  return names;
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
} catch (...) {
  reply["problems"].push_back("it threw something that is no std::exception");
}

std::int64_t finished_order(const order_progress& progress) {
  return progress.failed.empty() ? progress.seen : 0;
}

// It takes the place of an earlier start in the same home, for which it has made up.
void write_progress(sql_connection& connection, const followed_node& node,
                    const order_progress& progress) {
  connection.execute(
      "DELETE FROM privacy_nodes WHERE id = $1 OR (home = $2 AND (stopped = 1 OR time_ms < "
      "troupe_now() - $3))",
      {node.id, node.home, node_life.count()});
  connection.execute(
      "INSERT INTO privacy_nodes VALUES ($1, $2, $3, $4, $5, 0, troupe_now())",
      {node.id, node.name, node.home, progress.started_after.value(), finished_order(progress)});
}

}  // namespace

void followed_node::write_heartbeat(sql_connection& connection) const {
  const published<order_progress>::version latest = progress.get();
  if (is_leaving || !latest->started_after || latest->has_missed_erasure) return;
  write_progress(connection, *this, *latest);
  remove_abandoned(connection);
}

followed_node::followed_node(const module_context& node, const catalog& declared)
    : context(node),
      database(node.find<durable_store>()),
      data(declared),
      id(node.find<store_presence>().node_id()),
      home(node.parts.is_simulated ? node.name() : home_of(declared)),
      start(node.now()) {}

// If the store is down, the first worker that reaches it does the same, and also empties the memory.
void order_follower::prepare(followed_node& node) {
  order_follower first(node, {});
  if (!node.database.exists() || first.join_store()) return;
  if (first.progress_.has_missed_erasure) first.clear_caches();
  first.progress_.has_missed_erasure = !first.progress_.failed.empty();
  node.progress.set(first.progress_);
}

void order_follower::tick() {
  if (!node_.is_leaving && node_.context.has_started()) repeat_failed_steps();
  follow();
}

void order_follower::operator()(const follower_message& message) {
  return std::holds_alternative<leave_notice>(message) ? leave() : follow();
}

// The store logs and counts its failures.
void order_follower::follow() {
  if (node_.is_leaving || !node_.context.has_started() || !node_.database.exists()) return;
  error problem = progress_.started_after ? error{} : join_store();
  if (!problem) problem = execute_new_orders();
  node_.progress.set(
      progress_);  // before the report, or a heartbeat could write an older one over it
  if (!problem) problem = report();
  retry_.cancel();
  if (problem) retry_ = timers_.after(store_watcher::period, [this](call_context&) { follow(); });
}

error order_follower::join_store() {
  const auto rows = node_.database.select<std::tuple<std::int64_t, std::chrono::milliseconds, int>>(
      R"(
      SELECT number, troupe_now() - time_ms,
             (SELECT count(*) FROM privacy_nodes WHERE home = $1 AND finished < number)
      FROM privacy_orders WHERE time_ms < troupe_now() - $2 AND kind = 'erase' ORDER BY number DESC LIMIT 1)",
      {node_.home, (node_.context.now() - node_.start) / std::chrono::milliseconds(1)});
  if (!rows) return rows.error();
  for (const auto& [number, age, unfinished] : *rows) {
    const auto predates_it = [time = node_.context.wall_time() - age](const std::string& file) {
      return is_older(file, time);
    };
    progress_.seen = number;
    progress_.has_missed_erasure =
        unfinished > 0 || std::ranges::any_of(node_.data.cache_files(), predates_it);
  }
  progress_.started_after = progress_.seen;
  return {};
}

error order_follower::execute_new_orders() {
  const auto orders = node_.database.select<order_row>(
      "SELECT number, kind, subject, erasure FROM privacy_orders WHERE number > $1 ORDER BY number",
      {progress_.seen});
  if (!orders) return orders.error();
  if (!orders->empty()) repeat_failed_steps();
  if (std::exchange(progress_.has_missed_erasure, false) ||
      std::ranges::any_of(*orders, &order_row::is_missed)) {
    clear_caches();
    erase_memory({}, 0);
  }
  for (const order_row& order : *orders) execute(order);
  return {};
}

void order_follower::execute(const order_row& order) {
  progress_.seen = order.number;
  const std::string& subject = order.subject;
  if (subject.empty()) return;
  json reply{{"format", reply_format},
             {"node", node_.name},
             {"members", member_names(node_.context.cluster().value_or(cluster_view{}))},
             {"records", json::object()},
             {"cleared", json::array()},
             {"problems", json::array()}};
  if (const error problem = node_.database.recover())
    reply["problems"].push_back(concat({"its outbox: ", problem.text}));
  if (order.kind == "erase") {
    // Redis comes first, or the memory could be filled from there again.
    reply["cleared"] = clear_caches();
    erase_memory(subject, order.erasure);
    for (const erasure_step& step : progress_.failed) reply["problems"].push_back(step.problem);
  } else {
    for (personal_data_holder* holder : node_.holders)
      export_memory(node_.data.matcher(subject), *holder, reply);
  }
  progress_.unsent_replies[order.number] = json_text(reply);
}

void order_follower::erase_memory(const std::string& subject, std::int64_t erasure) {
  for (personal_data_holder* holder : node_.holders)
    attempt({.holder = holder, .subject = subject, .erasure = erasure});
}

std::vector<std::string> order_follower::clear_caches() {
  std::vector<std::string> cleared;
  for (const data_declaration* cache : node_.data.all()) {
    const bool is_waiting = std::ranges::count(progress_.failed, cache, &erasure_step::cache) > 0;
    if (cache->medium == data_medium::cache && !is_waiting && attempt({.cache = cache}))
      cleared.push_back(cache->name);
  }
  return cleared;
}

// A holder that throws must not keep the others from erasing.
bool order_follower::attempt(erasure_step step) {
  try {
    if (step.cache != nullptr) return value_of(node_.data.clear(*step.cache));
    throw_if(step.holder->erase_data(node_.data.matcher(step.subject, step.erasure)));
    return false;
  } catch (const std::exception& failure) {
    step.problem = failure.what();
  } catch (...) {
    step.problem = "it threw something that is no std::exception";
  }
  if (step.cache != nullptr) step.problem = concat({step.cache->name, ": ", step.problem});
  progress_.failed.push_back(std::move(step));
  return false;
}

void order_follower::repeat_failed_steps() {
  for (erasure_step& step : std::exchange(progress_.failed, {})) attempt(std::move(step));
}

error order_follower::report() {
  if (reported_order_ == finished_order(progress_) && progress_.unsent_replies.empty()) return {};
  error problem = node_.database.transaction([&](sql_connection& connection) {
    write_progress(connection, node_, progress_);
    for (const auto& [order, reply] : progress_.unsent_replies) {
      connection.execute("INSERT INTO privacy_replies VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
                         {order, node_.id, reply});
    }
    remove_abandoned(connection);
  });
  if (problem) return problem;
  reported_order_ = finished_order(progress_);
  progress_.unsent_replies.clear();
  node_.progress.set(progress_);
  return {};
}

// A node that leaves nothing behind is forgotten. If this fails, its report runs out by itself.
void order_follower::leave() {
  const store_status status = node_.database.status();
  if (!progress_.started_after || !status.problem.empty()) return;
  const bool leaves_data = !node_.data.cache_files().empty() ||
                           node_.data.settings().cache.tier != "memory" ||
                           node_.data.find("responses of services in Redis") != nullptr ||
                           !progress_.failed.empty() || status.queued_writes > 0;
  static_cast<void>(node_.database.transaction([&](sql_connection& connection) {
    connection.execute(leaves_data ? "UPDATE privacy_nodes SET stopped = 1 WHERE id = $1"
                                   : "DELETE FROM privacy_nodes WHERE id = $1",
                       {node_.id});
  }));
}

}  // namespace troupe::privacy
