#include "runtime/store/migrations.hpp"

#include <troupe/support/text.hpp>

#include <array>

#include "runtime/store/key_indexes.hpp"

namespace troupe::store {
namespace {

/// SQL for both engines, and what each of them executes after it.
struct script {
  std::string_view shared;
  std::string_view sqlite = {};
  std::string_view postgresql = {};
};

struct reversible_migration {
  script up;
  script down;
};

// The triggers check every write, also one that does not come from this code. FOR SHARE makes a new owner
// wait until a write that has passed the check is committed.
constexpr reversible_migration leases_and_values{
    .up = {.shared = R"(
      CREATE TABLE troupe_identity (id TEXT NOT NULL);
      CREATE TABLE troupe_leases (
        name TEXT PRIMARY KEY, owner TEXT NOT NULL, fencing BIGINT NOT NULL, expires_ms BIGINT NOT NULL);
      CREATE TABLE troupe_values (
        lease TEXT NOT NULL, key TEXT NOT NULL, value BYTEA NOT NULL, fencing BIGINT NOT NULL,
        PRIMARY KEY (lease, key));)",
           .sqlite = R"(
      INSERT INTO troupe_identity VALUES (lower(hex(randomblob(16))));
      CREATE TRIGGER troupe_fence_insert BEFORE INSERT ON troupe_values
        WHEN NOT EXISTS (SELECT 1 FROM troupe_leases WHERE name = NEW.lease AND fencing = NEW.fencing)
        BEGIN SELECT RAISE(ABORT, 'troupe: the lease has a later fencing number'); END;
      CREATE TRIGGER troupe_fence_update BEFORE UPDATE ON troupe_values
        WHEN NOT EXISTS (SELECT 1 FROM troupe_leases WHERE name = NEW.lease AND fencing = NEW.fencing)
        BEGIN SELECT RAISE(ABORT, 'troupe: the lease has a later fencing number'); END;)",
           .postgresql = R"(
      INSERT INTO troupe_identity VALUES (gen_random_uuid());
      CREATE FUNCTION troupe_now() RETURNS BIGINT LANGUAGE sql
        AS 'SELECT (extract(epoch FROM clock_timestamp()) * 1000)::BIGINT';
      CREATE FUNCTION troupe_fence() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        PERFORM 1 FROM troupe_leases WHERE name = NEW.lease AND fencing = NEW.fencing FOR SHARE;
        IF NOT FOUND THEN RAISE 'troupe: the lease has a later fencing number'; END IF;
        RETURN NEW;
      END $$;
      CREATE TRIGGER troupe_fence BEFORE INSERT OR UPDATE ON troupe_values
        FOR EACH ROW EXECUTE FUNCTION troupe_fence();)"},
    .down = {
        .shared = "DROP TABLE troupe_values; DROP TABLE troupe_leases; DROP TABLE troupe_identity;",
        .postgresql = "DROP FUNCTION troupe_fence; DROP FUNCTION troupe_now;"}};

constexpr reversible_migration settings_and_audit{
    .up = {R"(
      CREATE TABLE troupe_settings (name TEXT PRIMARY KEY, value BYTEA NOT NULL);
      CREATE TABLE troupe_audit (
        sequence BIGINT PRIMARY KEY, time_ms BIGINT NOT NULL, id TEXT NOT NULL UNIQUE,
        user_name TEXT NOT NULL, action TEXT NOT NULL, detail TEXT NOT NULL,
        previous_hash TEXT NOT NULL, hash TEXT NOT NULL);
      CREATE TABLE troupe_audit_head (sequence BIGINT NOT NULL, hash TEXT NOT NULL);
      INSERT INTO troupe_audit_head VALUES (0, '');)"},
    .down = {"DROP TABLE troupe_audit_head; DROP TABLE troupe_audit; DROP TABLE troupe_settings;"}};

constexpr std::array<reversible_migration, latest_schema> migrations{leases_and_values,
                                                                     settings_and_audit};

void execute(sql_connection& connection, const script& step) {
  const bool is_sqlite = connection.language() == dialect::sqlite;
  connection.execute_script(
      concat({step.shared, "\n;", is_sqlite ? step.sqlite : step.postgresql}));
}

// Logical replication needs them. They change no result, so they have no version, and older releases work with them.
// A node leaves a table to a later connection or to `migrate` if it is not the owner, or would wait for a backup.
void add_primary_keys(sql_connection& connection, bool may_wait) {
  if (connection.language() != dialect::postgresql) return;
  for (const auto& row : connection.execute(R"(
      SELECT format('ALTER TABLE %s ADD PRIMARY KEY (%s)', c.oid::regclass, key)
      FROM (VALUES ('troupe_identity', 'id'), ('troupe_audit_head', 'sequence')) AS wanted (name, key)
        JOIN pg_class c ON c.oid = to_regclass(name)
      WHERE pg_has_role(relowner, 'USAGE') AND current_setting('transaction_read_only') = 'off'
        AND NOT EXISTS (SELECT 1 FROM pg_index WHERE indrelid = c.oid AND indisprimary))")) {
    connection.execute_script(
        may_wait ? row.at(0)
                 : concat({"DO $$ BEGIN SET LOCAL lock_timeout = '100ms'; ", row.at(0),
                           "; EXCEPTION WHEN lock_not_available OR invalid_table_definition THEN "
                           "NULL; END $$"}));
  }
}

// A group of keys checks its leases itself; see leases.cpp. This too has no version, and is left like the primary keys.
void let_fence_skip_checked_rows(sql_connection& connection, bool may_wait) {
  if (connection.language() != dialect::postgresql || connection
                                                          .execute(R"(
      SELECT 1 FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
      WHERE c.oid = to_regclass('troupe_values') AND tgname = 'troupe_fence' AND tgqual IS NULL
        AND tgenabled = 'O' AND pg_has_role(relowner, 'USAGE')
        AND current_setting('transaction_read_only') = 'off')")
                                                          .empty())
    return;
  constexpr std::string_view change = R"(
      LOCK TABLE troupe_values;
      DROP TRIGGER troupe_fence ON troupe_values;
      CREATE TRIGGER troupe_fence BEFORE INSERT OR UPDATE ON troupe_values FOR EACH ROW
        WHEN (current_setting('troupe.leases_held', true) IS DISTINCT FROM 'true')
        EXECUTE FUNCTION troupe_fence();)";
  connection.execute_script(may_wait
                                ? std::string(change)
                                : concat({"DO $$ BEGIN SET LOCAL lock_timeout = '100ms'; ", change,
                                          " EXCEPTION WHEN lock_not_available THEN NULL; END $$"}));
}

std::int64_t count_steps(sql_connection& connection, const std::string& module, std::int64_t after,
                         std::int64_t min_compatible) {
  if (!has_table(connection, "troupe_module_migrations")) return 0;
  return std::stoll(connection
                        .execute("SELECT count(*) FROM troupe_module_migrations WHERE module = $1 "
                                 "AND version > $2 AND keeps_older_programs >= $3",
                                 {module, after, min_compatible})
                        .at(0)
                        .at(0));
}

void reject_if_newer(sql_connection& connection, const std::string& module, std::int64_t known,
                     std::int64_t found) {
  if (found <= known || count_steps(connection, module, known, 1) == found - known) return;
  throw sql_error(errc::bad_config,
                  concat({"a newer release has written the tables of the module '", module,
                          "': they have version ", std::to_string(found),
                          ", and this program knows ", std::to_string(known),
                          ". Nothing was changed; run the newer release, or restore a backup"}));
}

}  // namespace

// to_regclass alone answers from the session's cache, which misses what others have made during a transaction.
bool has_table(sql_connection& connection, const std::string& name) {
  return !connection
              .execute(connection.language() == dialect::sqlite
                           ? "SELECT 1 FROM sqlite_master WHERE name = $1"
                           : "SELECT 1 FROM pg_class WHERE oid = to_regclass($1) "
                             "OR (relname = $1::name AND pg_table_is_visible(oid))",
                       {name})
              .empty();
}

void apply_step(sql_connection& connection, const module_tables& module, std::int64_t version) {
  connection.execute_script(R"(
      CREATE TABLE IF NOT EXISTS troupe_module_migrations (module TEXT NOT NULL, version BIGINT NOT NULL,
        keeps_older_programs BIGINT NOT NULL, PRIMARY KEY (module, version)))");
  const migration& step = module.migrations.at(static_cast<std::size_t>(version - 1));
  execute(connection, {step.sql, step.sqlite, step.postgresql});
  connection.execute("INSERT INTO troupe_module_migrations VALUES ($1, $2, $3)",
                     {module.name, version, std::int64_t{step.keeps_older_programs ? 1 : 0}});
}

std::int64_t schema_version(sql_connection& connection) {
  return has_table(connection, "troupe_migrations")
             ? std::stoll(connection.execute("SELECT count(*) FROM troupe_migrations").at(0).at(0))
             : 0;
}

std::vector<module_tables> tables_of(std::span<const module_declaration* const> modules) {
  std::vector<module_tables> out;
  for (const module_declaration* module : modules) {
    if (!module->migrations.empty())
      out.push_back({module->name, module->migrations, module->tables});
  }
  return out;
}

std::vector<std::int64_t> upgrade(sql_connection& connection,
                                  std::span<const module_tables> modules) {
  std::vector<std::int64_t> versions;
  const auto is_behind = [&] {
    bool has_missing_steps = false;
    versions.clear();
    for (const module_tables& module : modules) {
      versions.push_back(count_steps(connection, module.name, 0, 0));
      reject_if_newer(connection, module.name, std::ssize(module.migrations), versions.back());
      has_missing_steps = has_missing_steps || versions.back() < std::ssize(module.migrations);
    }
    return has_missing_steps;
  };
  if (!is_behind()) return versions;
  std::string step = "the migration of the modules";
  try {
    connection.exclusive_transaction([&] {
      if (!is_behind()) return;  // Another node was faster.
      for (std::size_t index = 0; index < modules.size(); ++index) {
        const module_tables& module = modules[index];
        for (auto next = versions[index] + 1; next <= std::ssize(module.migrations); ++next) {
          step = concat({"migration ", std::to_string(next), " of the module '", module.name, "'"});
          apply_step(connection, module, next);
        }
      }
    });
  } catch (const sql_error& failure) {
    throw sql_error(failure.is_rejection ? errc::bad_config : failure.code,
                    concat({step, " failed, and its tables stay as they were: ", failure.what()}));
  }
  return versions;
}

void set_version(sql_connection& connection, std::uint32_t version) {
  connection.execute_script(
      "CREATE TABLE IF NOT EXISTS troupe_migrations (version BIGINT PRIMARY KEY)");
  auto current = schema_version(connection);
  if (version > latest_schema || current > latest_schema) {
    throw sql_error(errc::bad_input,
                    concat({"this program knows the versions 0 to ", std::to_string(latest_schema),
                            " of the tables, and they have version ", std::to_string(current)}));
  }
  for (; current < version; ++current) {
    execute(connection, migrations.at(static_cast<std::size_t>(current)).up);
    connection.execute("INSERT INTO troupe_migrations VALUES ($1)", {current + 1});
    if (current == 0) add_tag_column(connection);
    if (current + 1 == latest_schema) create_key_indexes(connection);
  }
  add_primary_keys(connection, true);
  let_fence_skip_checked_rows(connection, true);
  for (; current > version; --current) {
    execute(connection, migrations.at(static_cast<std::size_t>(current - 1)).down);
    connection.execute("DELETE FROM troupe_migrations WHERE version = $1", {current});
  }
}

void migrate(sql_connection& connection, std::uint32_t version) {
  connection.exclusive_transaction([&] {
    set_version(connection, version);
    // Older releases have made this version without them.
    if (version == latest_schema) create_key_indexes(connection);
  });
}

void upgrade(sql_connection& connection) {
  const auto found = schema_version(connection);
  if (found < latest_schema) migrate(connection, latest_schema);
  reject_if_newer(connection, "store", latest_schema, found);
  add_primary_keys(connection, false);
  let_fence_skip_checked_rows(connection, false);
}

std::string store_id(sql_connection& connection) {
  return connection.execute("SELECT id FROM troupe_identity").at(0).at(0);
}

}  // namespace troupe::store
