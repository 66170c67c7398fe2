#include "runtime/store/maintenance.hpp"

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <filesystem>
#include <sstream>
#include <tuple>

#include "runtime/shared/store_log.hpp"
#include "runtime/store/shared_state.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

std::string setting_name_of(std::string_view kind) { return concat({":last_", kind}); }

std::pair<std::int64_t, std::string> last_maintenance(sql_connection& connection,
                                                      std::string_view kind) {
  std::istringstream words(read_setting(connection, setting_name_of(kind)).value_or(""));
  std::pair<std::int64_t, std::string> out;
  if (int version = 0; words >> version && version == 1)
    std::getline(words >> out.first >> std::ws, out.second);
  return out;
}

}  // namespace

// The value begins with the version of its form.
void record_maintenance(sql_connection& connection, std::string_view kind, std::int64_t time_ms,
                        std::span<const std::string> problems) {
  if (!has_table(connection, "troupe_settings")) return;
  const std::string value = fmt::format("1 {} {}", time_ms, problems.empty() ? "" : problems[0]);
  connection.execute(R"(
      INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value)",
                     {setting_name_of(kind), blob{value}});
}

std::int64_t database_time_ms(sql_connection& connection) {
  return std::stoll(connection.execute("SELECT troupe_now()").at(0).at(0));
}

result<bool> empty_log(const durable_store& target) {
  return target.implementation()->pool.query(
      [&](sql_connection& connection) { return empty_log(connection, target.settings().timeout); });
}

error require_store(const durable_store& source) {
  const store_section& settings = source.settings();
  const auto read_version = [](sql_connection& connection) {
    return static_cast<std::uint32_t>(schema_version(connection));
  };
  const result<std::uint32_t> version =
      settings.postgresql.empty()
          ? source.schema_version()
          : database_to_read(settings, settings.timeout).query(read_version);
  if (!version) return version.error();
  if (*version > 0) return {};
  return {errc::unavailable,
          fmt::format("there is no store in {}: nothing was kept yet, or the nodes use another one "
                      "(see --config){}",
                      settings.postgresql.empty() ? settings.file : settings.postgresql,
                      settings.postgresql.empty() ? hint_at_other_stores(settings.file) : "")};
}

}  // namespace troupe::store

namespace troupe {

const store_section& durable_store::settings() const noexcept { return state_->settings; }

bool durable_store::exists() const {
  std::error_code unreadable;
  return !state_->settings.postgresql.empty() ||
         std::filesystem::exists(state_->settings.file, unreadable);
}

durable_store durable_store::with_timeout(time_limit time) const {
  store_section settings = state_->settings;
  settings.timeout = std::min(time.value, store::maintenance_time);
  // The default outbox is shared by several databases, and must be recognised as such.
  if (settings.outbox_file == concat({settings.file, ".outbox"})) settings.outbox_file.clear();
  durable_store out(settings);
  out.state_->unnamed = state_->unnamed;
  out.state_->simulated = state_->simulated;
  out.state_->modules = state_->modules;
  out.state_->check_writing = [state = state_] { return state->check_writing(); };
  return out;
}

result<store_maintenance> durable_store::maintenance() const {
  if (!exists()) return store_maintenance{};
  return state_->pool.query([](store::sql_connection& connection) {
    store_maintenance out{.last_backup_ms = store::last_maintenance(connection, "backup").first};
    std::tie(out.last_check_ms, out.check_problem) = store::last_maintenance(connection, "check");
    std::tie(out.last_spot_check_ms, out.spot_check_problem) =
        store::last_maintenance(connection, "spot_check");
    return out;
  });
}

result<std::vector<std::string>> durable_store::spot_check(std::uint64_t turn) const {
  const result<store_maintenance> last = maintenance();
  if (!last) return last.error();
  // A problem must not seem to be gone because it is the turn of other tables.
  const bool was_intact = last->check_problem.empty() && last->spot_check_problem.empty();
  auto problems = store::check_integrity(
      with_timeout(std::chrono::minutes(30)).state_->pool, state_->modules,
      was_intact ? std::optional(turn) : std::nullopt, [](const std::string&) {});
  if (!problems) return problems;
  error failure = transaction([&](store::sql_connection& connection) {
    record_maintenance(connection, "spot_check", database_time_ms(connection), *problems);
  });
  if (failure && problems->empty()) return failure;
  return problems;
}

}  // namespace troupe
