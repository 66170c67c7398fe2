#include <troupe/audit.hpp>

#include <sstream>

#include "runtime/store/backup_file.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/presence.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

void no_progress(const std::string& /*table*/) {}

/// A restore needs the database for itself, so each step has a connection of its own.
class backups : public testing::Test {
 protected:
  backups() {
    shop.name = "shop";
    shop.tables = {"items"};
    shop.migrations = {
        {"CREATE TABLE items (id BIGINT PRIMARY KEY, name TEXT, image BYTEA, price DOUBLE "
         "PRECISION)"}};
  }
  void use_postgresql() {
    server = std::make_unique<real_postgresql>();
    settings.postgresql = server->address();
    settings.password_file = server->password_file();
    change("ALTER SYSTEM SET fsync = off");
    change("SELECT pg_reload_conf()");
  }
  [[nodiscard]] durable_store opened() const {
    durable_store out(settings);
    out.implementation()->modules = tables_of(declarations);
    return out;
  }
  /// Creates the tables, and takes a lease with one value.
  void fill() const {
    const durable_store store = opened();
    ASSERT_FALSE(store.transaction([](sql_connection& connection) {
      connection.execute("INSERT INTO items VALUES (1, $1, $2, 0.1), (2, NULL, NULL, NULL)",
                         {"é'\n", blob{std::string_view("\0\xff", 2)}});
    }));
    ASSERT_FALSE(store.acquire("billing", "a", 1ms)->put("invoice", "1"));
    ASSERT_FALSE(store.audit({"ada", "first"}));
  }
  void change(const std::string& script) const {
    EXPECT_EQ(database_as_it_is(settings, 1min)
                  .run([&](sql_connection& connection) { connection.execute_script(script); })
                  .text,
              "");
  }
  [[nodiscard]] std::string rows(const std::string& query) const {
    const auto found = database_as_it_is(settings, 1min).query([&](sql_connection& connection) {
      return connection.execute(query);
    });
    return found ? join(*found, "; ", [](const auto& row) { return join(row, " "); })
                 : found.error().text;
  }
  [[nodiscard]] result<backup_summary> save(const std::string& name) const {
    return back_up(opened(), name, declared_tables(tables_of(declarations)), no_progress);
  }
  [[nodiscard]] result<backup_summary> load(bool replaces_all = false) const {
    const auto modules = tables_of(declarations);
    return restore(opened(), file,
                   {modules, declared_tables(modules), replaces_all, no_progress, node_settings,
                    declarations, "bob"});
  }
  /// The error of a restore, or else its notes, its warnings and what it has skipped.
  [[nodiscard]] std::string load_text(bool replaces_all = false) const {
    const result<backup_summary> loaded = load(replaces_all);
    if (!loaded) return loaded.error().text;
    std::vector<std::string> texts = loaded->carried.notes;
    for (const auto& warning : loaded->carried.warnings) texts.push_back(warning.substr(0, 22));
    for (const auto& [table, reason] : loaded->skipped)
      texts.push_back(concat({table, ": ", reason}));
    return join(texts, " | ");
  }
  [[nodiscard]] std::string problems() const {
    database tables = database_as_it_is(settings, 1min);
    const auto found = check_integrity(tables, tables_of(declarations), {}, no_progress);
    return found ? join(*found, " | ") : found.error().text;
  }
  void expect_the_rows_of_the_backup() const {
    EXPECT_EQ(rows("SELECT * FROM items WHERE price = 0.1"), std::string("1 é'\n \0\xff 0.1", 13));
    EXPECT_EQ(rows("SELECT id FROM items WHERE name IS NULL AND image IS NULL"), "2");
    EXPECT_EQ(rows("SELECT count(*) FROM items"), "2");
    EXPECT_EQ(opened().get("billing", "invoice")->value, "1");
    EXPECT_EQ(problems(), "");
  }
  void expect_only_leases_and_the_log_to_stay() const {
    const result<backup_summary> saved = save(file);
    ASSERT_TRUE(saved) << saved.error().text;
    EXPECT_EQ(saved->rows_by_table.at("items"), 2U);
    EXPECT_EQ(inspect_backup(file)->rows_by_table, saved->rows_by_table);
    EXPECT_EQ(inspect_backup(file)->modules, (module_versions{{"shop", 1}}));
    change(
        "DELETE FROM items WHERE id = 1; INSERT INTO items (id) VALUES (3);"
        "UPDATE troupe_leases SET fencing = 7");
    ASSERT_FALSE(opened().audit({"ada", "second"}));
    EXPECT_EQ(load_text(), "Audit records that the backup lacks: 1 kept.");
    expect_the_rows_of_the_backup();
    EXPECT_EQ(rows("SELECT fencing FROM troupe_leases"), "7");
    EXPECT_EQ(rows("SELECT user_name, action FROM troupe_audit ORDER BY sequence"),
              "ada first; ada second; bob store restore");
    EXPECT_EQ(rows("SELECT detail FROM troupe_audit WHERE sequence = 3"),
              concat({"Backup of ", std::to_string(saved->time_ms),
                      " ms since 1970. Audit records that the backup lacks: 1 kept."}));
    EXPECT_EQ(opened().maintenance()->last_backup_ms, saved->time_ms);
  }
  void expect_undeclared_tables_to_be_filled_only_if_empty(const std::string& key) const {
    change("CREATE TABLE \"no\"\"tes\" (id " + key +
           R"(, item BIGINT REFERENCES items, done BOOLEAN);
        INSERT INTO "no""tes" (item, done) VALUES (1, true), (2, false))");
    ASSERT_TRUE(save(file));
    change(R"(INSERT INTO "no""tes" (item) VALUES (2))");
    EXPECT_EQ(load_text(), "no\"tes: it has rows");
    change(R"(DELETE FROM "no""tes")");
    EXPECT_EQ(load_text(), "Audit records that the backup lacks: 1 kept.");
    change(R"(INSERT INTO "no""tes" (item, done) VALUES (2, true))");
    const char* done = R"(SELECT id FROM "no""tes" WHERE done ORDER BY id)";
    EXPECT_EQ(rows(done), "1; 4") << "no number is given out twice";
    change(R"(INSERT INTO items (id) VALUES (9); UPDATE "no""tes" SET item = 9)");
    EXPECT_PRED2(contains, load_text(), "foreign key");
    EXPECT_EQ(rows("SELECT max(id) FROM items"), "9");
    EXPECT_TRUE(load(true));
    EXPECT_EQ(rows(done), "1");
    change(R"(DELETE FROM "no""tes"; ALTER TABLE "no""tes" RENAME COLUMN done TO ended)");
    EXPECT_PRED2(contains, load_text(), "no\"tes: it stays empty: no module");
    change(R"(DROP TABLE "no""tes")");
  }

  test::temporary_folder folder;
  std::unique_ptr<real_postgresql> server;
  store_section settings{.file = folder / "store.sqlite", .timeout = 60s};
  std::string file = folder / "backup";
  options node_settings;
  module_declaration shop;
  std::vector<const module_declaration*> declarations{&shop};
};

TEST_F(backups, bring_back_all_but_fencing_numbers_and_the_audit_log) {
  fill();
  expect_only_leases_and_the_log_to_stay();
}

TEST_F(backups, fill_the_tables_of_other_programs_only_if_these_are_empty) {
  fill();
  expect_undeclared_tables_to_be_filled_only_if_empty("INTEGER PRIMARY KEY AUTOINCREMENT");
}

TEST_F(backups, do_the_same_in_postgresql_and_move_between_the_engines) {
  fill();
  ASSERT_TRUE(save(file));
  use_postgresql();
  EXPECT_EQ(load_text(), "the database was empty");
  expect_the_rows_of_the_backup();
  change(
      "DELETE FROM troupe_audit WHERE sequence > 1; UPDATE troupe_audit_head SET sequence = 1, "
      "hash = (SELECT hash FROM troupe_audit); UPDATE troupe_leases SET fencing = 1");
  expect_only_leases_and_the_log_to_stay();
  expect_undeclared_tables_to_be_filled_only_if_empty("SERIAL PRIMARY KEY");
  ASSERT_TRUE(save(file));
  change(R"(CREATE TABLE parts (item BIGINT); INSERT INTO parts VALUES (1), (8), (NULL);
      ALTER TABLE parts ADD FOREIGN KEY (item) REFERENCES items NOT VALID)");
  EXPECT_EQ(problems(), "parts: rows that refer to nothing in items: 1");
  change("DROP TABLE parts; DROP TABLE items; DROP TABLE troupe_values");
  EXPECT_EQ(load_text(), "");
  expect_the_rows_of_the_backup();
  settings = {.file = folder / "second.sqlite"};
  EXPECT_EQ(load_text(), "the database was empty");
  expect_the_rows_of_the_backup();
}

TEST_F(backups, raise_fencing_numbers_and_keep_the_log_of_a_store_with_another_history) {
  fill();
  ASSERT_TRUE(save(file));
  settings.file = folder / "other.sqlite";
  ASSERT_FALSE(opened().audit({"eve", "elsewhere", "a detail"}));
  EXPECT_EQ(load_text(),
            "Audit records that the backup lacks: 1 kept, with new numbers and hashes. | the "
            "database was empty");
  expect_the_rows_of_the_backup();
  EXPECT_EQ(rows("SELECT count(*) FROM troupe_leases WHERE fencing > 1000"), "1");
  EXPECT_EQ(rows("SELECT user_name, action, detail FROM troupe_audit WHERE sequence = 2"),
            "eve elsewhere a detail");
  EXPECT_PRED2(contains, rows("SELECT detail FROM troupe_audit"), "after it is unknown");
}

TEST_F(backups, do_not_hide_that_the_log_was_damaged) {
  fill();
  ASSERT_TRUE(save(file));
  change("UPDATE troupe_audit SET action = 'forged'");
  EXPECT_EQ(load_text(), "the audit log was dama");
  EXPECT_PRED2(contains, rows("SELECT detail FROM troupe_audit"), "damaged before: record 1");
  EXPECT_EQ(problems(), "");
}

TEST_F(backups, let_a_module_keep_rows_and_bring_its_tables_up_to_date) {
  fill();
  ASSERT_TRUE(save(file));
  shop.migrations.push_back({"CREATE TABLE holds (id BIGINT)"});
  shop.tables.emplace_back("holds");
  ASSERT_TRUE(opened().query("INSERT INTO holds VALUES (5)"));
  ASSERT_FALSE(opened().audit({"ada", "privacy hold"}));
  const restore_rules rules{
      {"holds"}, [](const restore_context& context) {
        context.connection.execute("INSERT INTO holds SELECT * FROM troupe_kept_holds");
        EXPECT_TRUE(context.is_log_continued && context.last_common_record == 1);
        return restore_outcome{{"A note."}, {"a warning"}, true};
      }};
  shop.restore = std::make_shared<restore_rules>(rules);
  EXPECT_EQ(load_text(),
            "Audit records that the backup lacks: 1 kept. | A note. | a warning | this program "
            "lacks the");
  EXPECT_EQ(rows("SELECT id FROM holds"), "5");
  EXPECT_TRUE(load()->carried.has_erased);
  shop = {};
  EXPECT_PRED2(contains, load_text(), "'shop' have version 1 in the backup and 2");
}

TEST_F(backups, keep_sealed_texts_and_what_vouches_for_their_erasure) {
  shop.migrations.push_back({R"(CREATE TABLE privacy_audit_texts (
      seal TEXT PRIMARY KEY, salt TEXT, user_name TEXT, detail TEXT))"});
  shop.tables.emplace_back("privacy_audit_texts");
  fill();
  ASSERT_FALSE(opened().audit({"ada", "second", "about eve"}));
  EXPECT_EQ(rows("SELECT count(DISTINCT user_name) FROM troupe_audit"), "1");
  ASSERT_TRUE(save(file));
  const char* of_eve = " FROM privacy_audit_texts WHERE detail LIKE 'about %'";
  const std::string seal = rows(concat({"SELECT seal", of_eve}));
  const std::string salt = rows(concat({"SELECT salt", of_eve}));
  change("UPDATE privacy_audit_texts SET detail = 'about erased-3' WHERE detail = 'about eve'");
  EXPECT_EQ(opened().verify_audit()->problem,
            "the user or the detail of record 2 was changed or removed");
  ASSERT_FALSE(opened().transaction([&](sql_connection& connection) {
    EXPECT_FALSE(is_seal_intact(connection, seal));
    EXPECT_EQ(append_audit(connection, {"bob", "privacy erase"}), 3);
    record_redaction(connection, seal);
    EXPECT_TRUE(is_seal_intact(connection, seal));
  }));
  EXPECT_PRED2(contains, load_text(), "2 kept.");
  EXPECT_NE(rows(concat({"SELECT salt", of_eve})), salt);
  EXPECT_EQ(opened().audit_records(1)->at(0).entry.detail, "about erased-3");
  EXPECT_EQ(problems(), "");
}

TEST_F(backups, are_not_restored_under_a_node) {
  fill();
  ASSERT_TRUE(save(file));
  {
    const durable_store running = opened();
    ASSERT_TRUE(running.setting("any"));
    EXPECT_EQ(load().error().code, errc::fenced);
  }
  const auto presence = mark_presence(settings);
  EXPECT_PRED2(contains, load_text(), "in use by a running node");
  settings.file = folder / "beside.sqlite";
  EXPECT_TRUE(load());
}

TEST_F(backups, need_a_store_and_replace_only_a_backup_or_an_empty_file) {
  EXPECT_PRED2(contains, save(file).error().text, "there is no store in");
  fill();
  std::ofstream(folder / "letter") << "Dear Ada";
  for (const std::string& name :
       {settings.file, settings.file + "-wal", folder / "letter", folder / "", std::string()})
    EXPECT_EQ(save(name).error().code, errc::bad_config) << name;
  EXPECT_PRED2(contains, save(folder / "none/backup").error().text, "cannot write");
  std::ofstream(file) << "";
  EXPECT_TRUE(save(file) && save(file));
  EXPECT_PRED2(contains, inspect_backup(folder / "").error().text, "no file that can be read");
  change("CREATE VIRTUAL TABLE words USING fts5(word)");
  EXPECT_PRED2(contains, save(file).error().text, "words is a virtual table");
  EXPECT_TRUE(inspect_backup(file));
  for (const auto& entry : std::filesystem::directory_iterator(folder / ""))
    EXPECT_FALSE(contains(entry.path().filename().native(), ".part-"));
}

TEST_F(backups, a_check_names_each_broken_rule) {
  fill();
  ASSERT_TRUE(save(file));
  for (const auto& [damage, problem] : std::map<std::string, std::string>{
           {"DROP TABLE items", "items: the table is missing"},
           {"DROP TABLE troupe_settings", "troupe_settings: the table is missing"},
           {"DROP TRIGGER troupe_fence_insert", "troupe_values: the trigger"},
           {"DELETE FROM troupe_identity", "troupe_identity: it must have"},
           {"DELETE FROM troupe_leases", "troupe_leases: a lease is missing"},
           {"UPDATE troupe_audit_head SET hash = ''", "troupe_audit_head: it does not name"},
           {"UPDATE troupe_audit SET time_ms = 0", "troupe_audit: record 1 was changed"},
           {"PRAGMA ignore_check_constraints = ON; CREATE TABLE a (b CHECK (b)); INSERT INTO a "
            "VALUES (0)",
            "CHECK constraint failed"},
           {"PRAGMA foreign_keys = OFF; CREATE TABLE c (d REFERENCES items); INSERT INTO c VALUES "
            "(8)",
            "c: rows that refer to nothing in items: 1"}}) {
    change(damage);
    EXPECT_PRED2(contains, problems(), problem);
    ASSERT_TRUE(load(true)) << damage;
  }
}

TEST_F(backups, a_spot_check_finds_a_problem_in_its_turn_and_remembers_it) {
  fill();
  change(
      "PRAGMA foreign_keys = OFF; CREATE TABLE a (b REFERENCES items); INSERT INTO a VALUES (8)");
  const durable_store store = opened();
  EXPECT_EQ(store.maintenance()->last_spot_check_ms, 0);
  for (const auto& [turn, count] : {std::pair(1U, 0U), {24, 1}, {1, 1}})
    EXPECT_EQ(store.spot_check(turn)->size(), count) << turn;
  EXPECT_EQ(store.maintenance()->spot_check_problem, "a: rows that refer to nothing in items: 1");
  EXPECT_GT(store.maintenance()->last_spot_check_ms, 0);
  change("DROP TABLE a; DROP TABLE items");
  EXPECT_EQ(join(*store.spot_check(1), ""), "items: the table is missing");
}

std::string read_as_backup(const std::string& bytes) try {
  std::istringstream input(bytes);
  std::string text;
  read_backup(input, [&](const backup_record& record) {
    for (const backup_field& field : record.fields) text += field.bytes;
  });
  return text;
} catch (const sql_error& failure) {
  return concat({"error: ", failure.what()});
}

std::string written(const std::vector<backup_record>& records) {
  std::string bytes;
  backup_writer writer([&](std::string_view part) { bytes += part; });
  for (const backup_record& record : records) writer.add(record);
  writer.finish();
  return bytes;
}

TEST(a_backup_file, is_rejected_after_any_cut_change_or_addition) {
  const std::string bytes = written({{record_kind::row, {{"a:\n"}, {"7", field_type::integer}}}});
  EXPECT_EQ(read_as_backup(bytes), "a:\n7");
  for (std::size_t offset = 0; offset < bytes.size(); ++offset) {
    std::string changed = bytes;
    changed[offset] ^= 1;
    EXPECT_PRED2(contains, read_as_backup(changed), "error: ");
    EXPECT_PRED2(contains, read_as_backup(bytes.substr(0, offset)), "error: ");
  }
  EXPECT_PRED2(contains, read_as_backup(bytes.substr(0, 30)), "is cut after byte 22");
  EXPECT_PRED2(contains, read_as_backup(bytes + "\n"), "bytes after its end");
  EXPECT_PRED2(contains, read_as_backup("troupe store backup 2\n"), "has version 2");
  backup_record wide{record_kind::table, std::vector<backup_field>(2001)};
  EXPECT_EQ(read_as_backup(written({wide})), "");
  wide.fields.emplace_back();
  EXPECT_PRED2(contains, read_as_backup(written({wide})), "over 2,000 columns");
}

TEST_F(backups, with_right_hashes_and_wrong_records_are_rejected) {
  using enum record_kind;
  const backup_record first{head, {{"0"}, {"id"}, {"1"}}};
  const auto is_valid = [&](const std::vector<backup_record>& records) {
    std::ofstream(file) << written(records);
    return inspect_backup(file).has_value();
  };
  EXPECT_TRUE(is_valid({first}));
  for (const backup_record& wrong : std::vector<backup_record>{{head, {{"-1"}, {"id"}, {"1"}}},
                                                               {head, {{"0"}, {"id"}, {"0"}}},
                                                               {head, {{"0"}, {""}, {"1"}, {""}}},
                                                               {module, {{"a"}, {"1"}, {""}}},
                                                               {schema, {{""}, {""}}},
                                                               {table},
                                                               {row}})
    EXPECT_FALSE(is_valid({first, wrong}));
  EXPECT_FALSE(is_valid({first, {table, {{"t"}, {"a"}}}, {row, {{"1"}, {"2"}}}}));
}

}  // namespace
}  // namespace troupe::store
