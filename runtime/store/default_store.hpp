#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/sql.hpp>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/shared/program_identity.hpp"

namespace troupe::store {

struct store_user {
  program_identity program = program_identity::of_this_process();
  // The name under which a node that is alone has written its entities. It is empty for a member of a cluster, whose
  // entities other members write too, and without a node.
  std::string lone_node = {};
};

enum class data_kind : std::uint8_t { lease, module };

/// Finds the SQLite file of a program that names none, and keeps programs from each other's data. Thread-safe.
///
/// A program has a file of its own, unless its data may be in the file that all programs shared up to release 0.7.0. Then it
/// stays there, and takes that file over when no other process has it open. From then on new programs get their own.
/// Nothing is moved or copied, so the files beside it stay valid, and an older release finds all that was written.
///
/// The records are rows of `troupe_settings`, which older releases ignore. The 1 is the version of their form.
///
///   :program:1:NAME                 the executable of a program that uses this file
///   :owner:1                        the program that has created the shared file, or taken it over
///   :lease:1:NAME, :module:1:NAME   the program that has these data in the shared file
///   :inherited:lease:1:NAME, ...    if it has found them there: the nodes that had written them, one in each line
class default_store {
 public:
  /// Reads the shared file unless the program has its own. It creates nothing.
  default_store(const std::filesystem::path& state_folder, store_user user, duration timeout,
                logger log = {});

  /// Returns null if the settings name a database.
  [[nodiscard]] static std::shared_ptr<default_store> of(const store_section& settings,
                                                         store_user user, logger log);

  [[nodiscard]] const std::string& file() const noexcept { return file_; }

  /// To be called before each use of `file`. The first call that succeeds records the program there. Throws `bad_config`
  /// if the file or the data of an open claim belong to another program, and whatever else `open_sqlite` throws.
  void enter();

  /// To be called before the program uses the tables of a module, or the leases NAME and NAME:..., which hold the
  /// states of a service. Returns `bad_config` if it is unclear whose data of that name the shared file has.
  /// After any other error the claim stays open, and `enter` repeats it.
  [[nodiscard]] error claim(data_kind kind, std::string_view name);

 private:
  [[nodiscard]] bool is_troupe() const { return name_ == "troupe"; }
  [[nodiscard]] bool may_have_data_in_shared_file();
  void settle(data_kind kind, const std::string& name);
  void enter_file();
  void record_program(sql_connection& connection, bool is_new) const;
  void take_over(sql_connection& connection) const;
  void claim_in_shared_file(data_kind kind, const std::string& name) const;
  void require_nothing_left_behind(data_kind kind, const std::string& name) const;
  [[noreturn]] void reject(std::string_view reason) const;

  const store_user user_;
  const std::string name_;
  const std::string shared_file_;
  const std::string own_file_;
  const duration timeout_;
  const logger log_;
  bool was_unreadable_ = false;  // the shared file, when `file_` was chosen
  bool leaves_old_data_ = false;
  std::string file_;
  std::mutex lock_;  // Each caller of a store uses it on its own thread.
  bool has_entered_ = false;
  std::set<std::string> claimed_;
  std::set<std::pair<data_kind, std::string>> open_claims_;
};

/// Says which default stores other programs have, for a command that has found none. Empty if there are none.
[[nodiscard]] std::string hint_at_other_stores(const std::string& file);

}  // namespace troupe::store
