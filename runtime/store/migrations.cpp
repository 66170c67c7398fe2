#include "runtime/store/migrations.hpp"

#include <troupe/support/text.hpp>

#include <array>

namespace troupe::store {
namespace {

/// SQL for both engines, and what each of them executes after it.
struct script {
  std::string_view shared;
  std::string_view sqlite = {};
  std::string_view postgresql = {};
};

struct migration {
  script up;
  script down;
};

// The triggers check every write, also one that does not come from this code. FOR SHARE makes a new owner
// wait until a write that has passed the check is committed.
constexpr migration leases_and_values{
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

constexpr migration settings_and_audit{
    .up = {R"(
      CREATE TABLE troupe_settings (name TEXT PRIMARY KEY, value BYTEA NOT NULL);
      CREATE TABLE troupe_audit (
        sequence BIGINT PRIMARY KEY, time_ms BIGINT NOT NULL, id TEXT NOT NULL UNIQUE,
        user_name TEXT NOT NULL, action TEXT NOT NULL, detail TEXT NOT NULL,
        previous_hash TEXT NOT NULL, hash TEXT NOT NULL);
      CREATE TABLE troupe_audit_head (sequence BIGINT NOT NULL, hash TEXT NOT NULL);
      INSERT INTO troupe_audit_head VALUES (0, '');)"},
    .down = {"DROP TABLE troupe_audit_head; DROP TABLE troupe_audit; DROP TABLE troupe_settings;"}};

constexpr std::array<migration, latest_schema> migrations{leases_and_values, settings_and_audit};

}  // namespace

std::int64_t schema_version(sql_connection& connection) {
  const auto tables =
      connection.execute(connection.language() == dialect::sqlite
                             ? "SELECT 1 FROM sqlite_master WHERE name = 'troupe_migrations'"
                             : "SELECT 1 WHERE to_regclass('troupe_migrations') IS NOT NULL");
  return tables.empty()
             ? 0
             : std::stoll(connection.execute("SELECT count(*) FROM troupe_migrations").at(0).at(0));
}

void migrate(sql_connection& connection, std::uint32_t version) {
  const auto execute = [&](const script& step) {
    connection.execute_script(concat(
        {step.shared, connection.language() == dialect::sqlite ? step.sqlite : step.postgresql}));
  };
  connection.exclusive_transaction([&] {
    connection.execute_script(
        "CREATE TABLE IF NOT EXISTS troupe_migrations (version BIGINT PRIMARY KEY)");
    auto current = schema_version(connection);
    if (version > latest_schema || current > latest_schema) {
      throw sql_error(
          errc::bad_input,
          concat({"this program knows the versions 0 to ", std::to_string(latest_schema),
                  " of the tables, and they have version ", std::to_string(current)}));
    }
    for (; current < version; ++current) {
      execute(migrations.at(static_cast<std::size_t>(current)).up);
      connection.execute("INSERT INTO troupe_migrations VALUES ($1)", {current + 1});
    }
    for (; current > version; --current) {
      execute(migrations.at(static_cast<std::size_t>(current - 1)).down);
      connection.execute("DELETE FROM troupe_migrations WHERE version = $1", {current});
    }
  });
}

void upgrade(sql_connection& connection) {
  if (schema_version(connection) < latest_schema) migrate(connection, latest_schema);
}

std::string store_id(sql_connection& connection) {
  return connection.execute("SELECT id FROM troupe_identity").at(0).at(0);
}

}  // namespace troupe::store
