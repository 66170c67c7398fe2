#include "runtime/store/default_store.hpp"

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/sql.hpp>
#include <troupe/support/text.hpp>

#include <cstddef>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "runtime/shared/program_identity.hpp"
#include "runtime/shared/state_folder.hpp"
#include "runtime/store/audit_log.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

constexpr const char* owner_record = ":owner:1";

std::string program_record(std::string_view name) { return concat({":program:1:", name}); }

std::string data_record(data_kind kind, std::string_view name) {
  return concat({kind == data_kind::lease ? ":lease:1:" : ":module:1:", name});
}

std::string inherited_record(data_kind kind, std::string_view name) {
  return concat({":inherited", data_record(kind, name)});
}

// An empty text stands for unknown nodes.
bool may_be_among(const std::string& lines, const std::string& node) {
  return lines.empty() || node.empty() ||
         concat({"\n", lines, "\n"}).contains(concat({"\n", node, "\n"}));
}

std::string title_of(data_kind kind, std::string_view name) {
  return concat({kind == data_kind::lease ? "the stored data of '" : "the tables of the module '",
                 name, "'"});
}

// A file that cannot be looked at may be there.
bool may_exist(const std::filesystem::path& file) {
  std::error_code unknown;
  return std::filesystem::exists(file, unknown) || unknown;
}

std::optional<std::string> read_record(sql_connection& connection, const std::string& name) {
  return has_table(connection, "troupe_settings") ? read_setting(connection, name) : std::nullopt;
}

void write_record(sql_connection& connection, const std::string& name, const std::string& value) {
  connection.execute(
      "INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = "
      "excluded.value",
      {name, blob{value}});
}

// A node holds a lease as NAME#NUMBER. With an empty `service` it returns the names for all services.
std::set<std::string> last_writers(sql_connection& connection, const std::string& service) {
  std::set<std::string> nodes;
  for (const auto& row : connection.execute(R"(
      SELECT DISTINCT owner FROM troupe_leases
      WHERE owner LIKE '%#%' AND ($1 = '' OR name = $1 OR (name >= $1 || ':' AND name < $1 || ';'))
        AND EXISTS (SELECT 1 FROM troupe_values WHERE lease = name))",
                                            {service}))
    nodes.insert(row.at(0).substr(0, row.at(0).rfind('#')));
  return nodes;
}

bool has_data(sql_connection& connection, data_kind kind, const std::string& name) {
  if (kind == data_kind::module) {
    return has_table(connection, "troupe_module_migrations") &&
           !connection.execute("SELECT 1 FROM troupe_module_migrations WHERE module = $1", {name})
                .empty();
  }
  return has_table(connection, "troupe_values") && !connection
                                                        .execute(R"(SELECT 1 FROM troupe_values
                          WHERE lease = $1 OR (lease >= $1 || ':' AND lease < $1 || ';') LIMIT 1)",
                                                                 {name})
                                                        .empty();
}

// An executable that is gone has been moved.
bool is_another_program(const program_identity& recorded, const program_identity& own) {
  std::error_code unknown;
  return recorded.lineage() != own.lineage() && may_exist(recorded.executable) &&
         !std::filesystem::equivalent(recorded.executable, own.executable, unknown);
}

}  // namespace

default_store::default_store(const std::filesystem::path& state_folder, store_user user,
                             duration timeout, logger log)
    : user_(std::move(user)),
      name_(user_.program.name()),
      shared_file_(shared_store_file(state_folder)),
      own_file_(user_.program.store_file(state_folder)),
      timeout_(timeout),
      log_(std::move(log)),
      file_(is_troupe() || (!may_exist(own_file_) && may_have_data_in_shared_file()) ? shared_file_
                                                                                     : own_file_) {}

std::shared_ptr<default_store> default_store::of(const store_section& settings, store_user user,
                                                 logger log) {
  if (!settings.file.empty() || !settings.postgresql.empty()) return nullptr;
  return std::make_shared<default_store>(state_folder(), std::move(user), settings.timeout,
                                         std::move(log));
}

bool default_store::may_have_data_in_shared_file() try {
  if (!may_exist(shared_file_)) return false;
  const auto connection = open_sqlite(shared_file_, timeout_);
  if (schema_version(*connection) == 0) return false;
  if (read_record(*connection, program_record(name_))) return true;
  const std::optional<std::string> owner = read_record(*connection, owner_record);
  leaves_old_data_ = owner != "troupe";
  if (owner) return false;
  if (user_.lone_node.empty()) return true;
  const std::set<std::string> nodes = last_writers(*connection, "");
  return nodes.empty() || nodes.contains(user_.lone_node);
} catch (const sql_error&) {
  was_unreadable_ = true;  // The first use meets the same error and reports it.
  return true;
}

void default_store::enter() {
  const std::scoped_lock hold(lock_);
  enter_file();
  for (; !open_claims_.empty(); open_claims_.erase(open_claims_.begin()))
    settle(open_claims_.begin()->first, open_claims_.begin()->second);
}

void default_store::enter_file() {
  if (has_entered_) return;
  const auto connection = open_sqlite(file_, timeout_);
  const bool is_new = schema_version(*connection) == 0;
  upgrade(*connection);
  record_program(*connection, is_new);
  if (file_ == shared_file_ && !is_troupe()) take_over(*connection);
  if (file_ == own_file_ && is_new && leaves_old_data_) {
    log_.warn("store_begins_empty",
              {{"file", file_},
               {"advice", concat({"if this program has data in ", shared_file_,
                                  " from an earlier release, name that in store.file"})}});
  }
  has_entered_ = true;
}

// It writes only after a change, so that a full disk can still be read.
void default_store::record_program(sql_connection& connection, bool is_new) const {
  if (is_troupe()) {
    if (is_new) write_record(connection, owner_record, name_);
    return;
  }
  const std::string record = program_record(name_);
  if (read_record(connection, record) == user_.program.executable.native()) return;
  connection.exclusive_transaction([&] {
    const std::optional<std::string> recorded = read_record(connection, record);
    if (recorded && is_another_program({*recorded}, user_.program)) {
      throw sql_error(
          errc::bad_config,
          concat({"the default store ", file_, " belongs to ", *recorded,
                  ", which has the same name as this program. Give this one a file of ",
                  "its own in store.file, or name that file there if both are the same program"}));
    }
    if (!recorded && was_unreadable_ && read_record(connection, owner_record))
      reject("its data; it could not be read at the start, so a restart may be enough");
    write_record(connection, record, user_.program.executable);
  });
}

// While another process has the file open, that may be an older release of a program that must find its way here too.
void default_store::take_over(sql_connection& connection) const {
  if (read_record(connection, owner_record) || !begin_as_only_connection(connection, {})) return;
  const bool is_free = !read_record(connection, owner_record);
  if (is_free) write_record(connection, owner_record, name_);
  connection.execute_script("COMMIT");
  if (is_free) log_.info("store_taken_over", {{"file", file_}});
}

error default_store::claim(data_kind kind, std::string_view name) {
  const std::string stem(name.substr(0, name.find(':')));
  const std::scoped_lock hold(lock_);
  try {
    enter_file();
    settle(kind, stem);
    return {};
  } catch (const sql_error& failure) {
    if (failure.code != errc::bad_config) open_claims_.emplace(kind, stem);
    return {failure.code, failure.what()};
  }
}

void default_store::settle(data_kind kind, const std::string& name) {
  constexpr std::size_t max_remembered = 1024;
  if (name.empty() || claimed_.contains(data_record(kind, name))) return;
  if (file_ == shared_file_) {
    claim_in_shared_file(kind, name);
  } else {
    require_nothing_left_behind(kind, name);
  }
  if (claimed_.size() >= max_remembered) claimed_.clear();
  claimed_.insert(data_record(kind, name));
}

void default_store::claim_in_shared_file(data_kind kind, const std::string& name) const {
  const auto connection = open_sqlite(shared_file_, timeout_);
  const std::string record = data_record(kind, name);
  if (read_record(*connection, record) == name_) return;
  const std::set<std::string> writers =
      kind == data_kind::lease ? last_writers(*connection, name) : std::set<std::string>{};
  std::set<std::string> other_nodes = user_.lone_node.empty() ? std::set<std::string>{} : writers;
  other_nodes.erase(user_.lone_node);
  connection->exclusive_transaction([&] {
    const std::optional<std::string> user = read_record(*connection, record);
    if (user && *user != name_)
      reject(concat({title_of(kind, name), ", which the program '", *user, "' uses"}));
    if (!user && !other_nodes.empty()) {
      reject(concat(
          {title_of(kind, name), ", which a node named '", *other_nodes.begin(), "' has written"}));
    }
    if (!user && has_data(*connection, kind, name))
      write_record(*connection, inherited_record(kind, name), join(writers, "\n"));
    write_record(*connection, record, name_);
  });
}

// The file of other programs must not stop this one for as long as it is damaged or locked.
void default_store::require_nothing_left_behind(data_kind kind, const std::string& name) const {
  bool may_be_own = false;
  try {
    if (!may_exist(shared_file_)) return;
    const auto connection = open_sqlite(shared_file_, timeout_);
    // That another program has found them first does not prove that it wrote them.
    const std::optional<std::string> writers =
        read_record(*connection, inherited_record(kind, name));
    may_be_own = writers ? may_be_among(*writers, user_.lone_node)
                         : !read_record(*connection, data_record(kind, name)) &&
                               has_data(*connection, kind, name);
  } catch (const sql_error& failure) {
    log_.warn("shared_store_not_read", {{"reason", failure.what()}});
  }
  if (may_be_own) reject(title_of(kind, name));
}

void default_store::reject(std::string_view reason) const {
  throw sql_error(errc::bad_config,
                  concat({"all programs shared ", shared_file_,
                          " up to Troupe 0.7.0, and it is unclear who owns ", reason,
                          ". If they are this program's, set store.file to that file. Otherwise ",
                          "set store.file to ", own_file_}));
}

std::string hint_at_other_stores(const std::string& file) {
  const std::filesystem::path folder = state_folder();
  if (file != shared_store_file(folder)) return {};
  std::set<std::string> files;
  std::error_code none;
  for (std::filesystem::directory_iterator entry(folder / "programs", none), end; entry != end;
       entry.increment(none))
    files.insert(entry->path() / "store.sqlite");
  if (files.empty()) return {};
  return concat(
      {"; for the store of another program, pass --set store.file=", join(files, " or ")});
}

}  // namespace troupe::store
