// The functions of the public interface (runtime/include/troupe/store.hpp).

#include <troupe/audit.hpp>
#include <troupe/store.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <filesystem>
#include <random>

#include "runtime/shared/state_folder.hpp"
#include "runtime/store/leases.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/postgresql.hpp"
#include "runtime/store/shared_state.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe {
namespace {

using clock = std::chrono::steady_clock;
using store::sql_connection;

// With PostgreSQL, only the files beside it are used. Those tell their databases apart by themselves.
store_section resolve_files(store_section settings, const store::default_store* unnamed) {
  if (settings.file.empty())
    settings.file =
        unnamed != nullptr ? unnamed->file() : shared_store_file(state_folder()).native();
  settings.file = std::filesystem::absolute(settings.file);
  if (settings.outbox_file.empty()) settings.outbox_file = concat({settings.file, ".outbox"});
  return settings;
}

std::unique_ptr<sql_connection> open_engine(const store_section& settings) {
  return settings.postgresql.empty() ? store::open_sqlite(settings.file, settings.timeout)
                                     : store::open_postgresql(settings);
}

std::unique_ptr<sql_connection> open_upgraded(const store::shared_state& state) {
  const auto& clock_ms = state.simulated.clock_ms;
  auto connection = clock_ms
                        ? store::open_sqlite(state.settings.file, state.settings.timeout, clock_ms)
                        : open_engine(state.settings);
  // No simulated crash takes the machine with it.
  if (clock_ms) connection->execute_script("PRAGMA synchronous = OFF");
  store::upgrade(*connection);
  return connection;
}

// These are the limits of PostgreSQL. A queued write that broke them would block those behind it for ever.
error check_texts(std::initializer_list<std::string_view> texts) {
  const auto all = join(texts, " ");
  if (concat(texts).size() > 2000)
    return {errc::too_large, "the names and keys of a call to the store have at most 2,000 bytes"};
  for (std::size_t offset = 0; offset < all.size(); offset += utf8_size(all, offset)) {
    if (all[offset] == '\0' || utf8_size(all, offset) == 0) {
      return {errc::bad_input, "names and keys in the store are UTF-8 without zero bytes"};
    }
  }
  return {};
}

error write_to(store::shared_state& state, const std::function<void(sql_connection&)>& work) {
  auto problem = state.check_writing();
  return problem ? problem : state.pool.run(work);
}

error apply_to(store::shared_state& state, const store::audited_write& write) {
  // Without the tables of that module, the record could never be erased.
  if (std::ranges::count(state.modules, "privacy", &store::module_tables::name) > 0) {
    if (auto problem = state.prepare_module_tables()) return problem;
  }
  auto problem =
      write_to(state, [&](sql_connection& connection) { store::apply_write(connection, write); });
  if (!problem && write.setting_value)
    state.last_seen.remember({{}, write.entry.detail}, write.setting_value, clock::now());
  return problem;
}

error flush_queued(store::shared_state& state) {
  return state.queued.flush(std::bind_front(apply_to, std::ref(state)));
}

store::audited_write new_write(audit_entry entry, std::optional<std::string> value) {
  std::random_device random;
  return {.id = join(std::array{random(), random(), random(), random()}, "",
                     [](auto part) { return hex_number(part, 8); }),
          .time_ms = store::system_milliseconds(),
          .entry = std::move(entry),
          .setting_value = std::move(value)};
}

error write_audited(store::shared_state& state, audit_entry entry, std::optional<std::string> value,
                    when_down policy) {
  if (auto problem = check_texts({entry.user, entry.action, entry.detail})) return problem;
  if (policy == when_down::queue && value && value->size() > store::outbox::max_value_bytes) {
    return {errc::too_large, "a value that may be queued has at most 64 KiB"};
  }
  const store::audited_write write = new_write(std::move(entry), std::move(value));
  auto problem = flush_queued(state);  // Earlier writes go first.
  if (!problem) problem = apply_to(state, write);
  return problem && policy == when_down::queue ? state.queued.add(write) : problem;
}

result<std::optional<std::string>> read_fresh(store::shared_state& state,
                                              const store::snapshot::key& key) {
  if (auto problem = check_texts({key.first.value_or(""), key.second})) return problem;
  auto value = state.pool.query([&](sql_connection& connection) {
    return key.first ? store::read_value(connection, *key.first, key.second)
                     : store::read_setting(connection, key.second);
  });
  if (value) state.last_seen.remember(key, *value, clock::now());
  return value;
}

result<stored_value> read_or_recall(store::shared_state& state, const store::snapshot::key& key) {
  auto value = read_fresh(state, key);
  if (value) return stored_value{*std::move(value)};
  auto stale = state.last_seen.find(key, clock::now());
  if (!stale) return value.error();
  ++state.stale_reads;
  return *std::move(stale);
}

void upgrade_modules(store::shared_state& state, sql_connection& connection) {
  store::upgrade(connection, state.modules);
  state.generation_of_module_tables = store::run_of(connection).generation;
}

// A mistake of the module is no failure of the database.
error run_for_module(store::shared_state& state, const std::function<void(sql_connection&)>& work) {
  if (auto problem = state.prepare_module_tables()) return problem;
  return state.pool.run([&](sql_connection& connection) {
    if (store::run_of(connection).generation != state.generation_of_module_tables)
      upgrade_modules(state, connection);
    try {
      work(connection);
    } catch (const store::sql_error& failure) {
      // Only `fenced` would keep the connection, and with it the open transaction.
      const bool is_mistake = failure.is_rejection || failure.code == errc::fenced;
      throw store::sql_error(is_mistake ? errc::bad_input : failure.code, failure.what());
    } catch (const std::exception& failure) {
      throw store::sql_error(errc::crashed, as_private(failure.what()));
    } catch (...) {
      throw store::sql_error(errc::crashed,
                             "the transaction threw something that is no std::exception");
    }
  });
}

}  // namespace

error store::audit_later(const durable_store& target, audit_entry entry) {
  if (auto problem = check_texts({entry.user, entry.action, entry.detail})) return problem;
  return target.implementation()->queued.add(new_write(std::move(entry), std::nullopt));
}

error store::shared_state::prepare_module_tables() {
  if (has_module_tables) return {};
  auto problem = pool.run([&](sql_connection& connection) { upgrade_modules(*this, connection); });
  if (!problem) has_module_tables = true;
  return problem;
}

void store::shared_state::require_own(data_kind kind, std::string_view name) const {
  const error problem = unnamed ? unnamed->claim(kind, name) : error{};
  if (problem.code == errc::bad_config) throw std::runtime_error(problem.text);
  if (problem) log.warn("store_owner_not_checked", {{"reason", problem.text}});
}

store::shared_state::shared_state(const store_section& configured, logger events)
    : unnamed(default_store::of(configured, {}, events)),
      settings(resolve_files(configured, unnamed.get())),
      pool({.connect = [this] { return open_upgraded(*this); },
            .max_connections = settings.postgresql.empty() ? 1 : settings.connections,
            .timeout = settings.timeout,
            .log = events,
            .intercept = &simulated.use,
            .system = settings.postgresql.empty() ? "sqlite" : "postgresql",
            .simulated_generation = &simulated.generation,
            .before_use =
                [this] {
                  if (unnamed) unnamed->enter();
                }}),
      queued(settings.outbox_file, configured.outbox_file.empty() ? settings.postgresql : "",
             settings.timeout,
             [this] {
               return simulated.clock_ms
                          ? time_point(std::chrono::milliseconds(simulated.clock_ms()))
                          : clock::now();
             }),
      log(std::move(events)),
      last_seen(settings.snapshot_bytes) {}

lease::lease(std::shared_ptr<store::shared_state> state, std::string name, std::uint64_t fencing,
             std::function<bool()> is_held)
    : state_(std::move(state)),
      name_(std::move(name)),
      fencing_(fencing),
      is_held_(std::move(is_held)) {}

result<std::optional<std::string>> lease::get(const std::string& key) const {
  return read_fresh(*state_, {name_, key});
}

error lease::put(const std::string& key, const std::string& value) const {
  if (auto problem = check_texts({name_, key})) return problem;
  auto problem = write_to(*state_, [&](sql_connection& connection) {
    store::write_value(connection, {name_, fencing_}, key, value);
  });
  if (!problem) state_->last_seen.remember({name_, key}, value, clock::now());
  return problem;
}

error lease::renew(time_limit time) const {
  return write_to(*state_, [&](sql_connection& connection) {
    store::renew_lease(connection, {name_, fencing_}, time.value);
  });
}

error lease::release() const {
  return write_to(*state_, [&](sql_connection& connection) {
    store::release_lease(connection, {name_, fencing_});
  });
}

durable_store::durable_store(const store_section& settings, logger log)
    : state_(std::make_shared<store::shared_state>(settings, std::move(log))) {
  if (const auto problem = store::check_connection_string(settings.postgresql))
    throw std::runtime_error(problem.text);
}

result<lease> durable_store::acquire(const std::string& name, const std::string& owner,
                                     time_limit time) const {
  if (auto problem = check_texts({name, owner})) return problem;
  if (state_->unnamed) {
    // The write meets any other error too, and reports it like that of each call.
    const error problem = state_->unnamed->claim(store::data_kind::lease, name);
    if (problem.code == errc::bad_config) return problem;
  }
  std::uint64_t fencing = 0;
  auto problem = write_to(*state_, [&](sql_connection& connection) {
    fencing = store::acquire_lease(connection, name, owner, time.value);
  });
  if (problem) return problem;
  return lease(state_, name, fencing);
}

result<stored_value> durable_store::get(const std::string& lease_name,
                                        const std::string& key) const {
  return read_or_recall(*state_, {lease_name, key});
}

result<stored_value> durable_store::setting(const std::string& name) const {
  return read_or_recall(*state_, {{}, name});
}

error durable_store::set_setting(const std::string& name, const std::string& value,
                                 const std::string& user, when_down policy) const {
  return write_audited(*state_, {user, "set_setting", name}, value, policy);
}

error durable_store::audit(audit_entry entry, when_down policy) const {
  return write_audited(*state_, std::move(entry), std::nullopt, policy);
}

result<std::vector<audit_record>> durable_store::audit_records(std::uint64_t after) const {
  return state_->pool.query([&](sql_connection& connection) {
    return store::read_audit(connection, static_cast<std::int64_t>(after));
  });
}

result<audit_verdict> durable_store::verify_audit(const std::string& known_hash) const {
  return store::verify_audit(state_->pool, known_hash);
}

error durable_store::transaction(const std::function<void(sql_connection&)>& work) const {
  if (auto problem = state_->check_writing()) return problem;
  return run_for_module(*state_, [&](sql_connection& connection) {
    connection.exclusive_transaction([&] { work(connection); });
  });
}

result<store::sql_rows> durable_store::query(const std::string& statement,
                                             std::initializer_list<store::sql_value> values) const {
  store::sql_rows rows;
  auto problem = run_for_module(
      *state_, [&](sql_connection& connection) { rows = connection.execute(statement, values); });
  if (problem) return problem;
  return rows;
}

error durable_store::read(const std::function<void(sql_connection&)>& work) const {
  return run_for_module(*state_, [&](sql_connection& connection) {
    connection.begin_snapshot();
    work(connection);
    connection.execute_script("COMMIT");
  });
}

error durable_store::recover() const {
  if (!status().problem.empty()) {
    if (!state_->modules.empty()) {
      if (auto problem = state_->prepare_module_tables()) return problem;
    }
    // It writes, because a full disk can still be read.
    const auto touch = [](sql_connection& connection) {
      static_cast<void>(store::acquire_lease(connection, ":probe", "", {}));
    };
    if (auto problem = write_to(*state_, touch)) return problem;
  }
  return flush_queued(*state_);
}

result<std::uint32_t> durable_store::migrate(std::optional<std::uint32_t> version) const {
  store::database without_upgrade({.connect = std::bind_front(open_engine, state_->settings)});
  const auto target = version.value_or(store::latest_schema);
  if (auto problem = without_upgrade.run(
          [&](sql_connection& connection) { store::migrate(connection, target); }))
    return problem;
  return target;
}

result<std::uint32_t> durable_store::schema_version() const {
  std::error_code unreadable;
  if (state_->settings.postgresql.empty() &&
      !std::filesystem::exists(state_->settings.file, unreadable) && !unreadable)
    return 0U;
  return store::database({.connect = std::bind_front(open_engine, state_->settings)})
      .query([](sql_connection& connection) {
        return static_cast<std::uint32_t>(store::schema_version(connection));
      });
}

store_status durable_store::status() const {
  auto out = state_->pool.status();
  out.stale_reads = state_->stale_reads;
  out.queued_writes = state_->queued.size();
  return out;
}

}  // namespace troupe
