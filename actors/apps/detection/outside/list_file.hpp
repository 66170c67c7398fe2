#pragma once

#include <filesystem>
#include <functional>

#include "actors/apps/detection/outside/indicator_list.hpp"
#include "actors/apps/detection/outside/list_columns.hpp"
#include "actors/files/byte_source.hpp"

namespace troupe::detection {

using list_ptr = std::shared_ptr<const indicator_list>;

/// Reads a list of any format. It is an error if there are entries and none can be used, since that is how a
/// failed download looks. Errors begin with `name`.
[[nodiscard]] result<list_ptr> read_indicators(std::unique_ptr<ingest::byte_source> source,
                                               const std::string& name,
                                               const column_choice& choice = {});

/// Returns the chosen columns of each list. A setting is "COLUMN" for all lists, or "LIST=COLUMN" with the path or
/// the file name of one. The error names a setting that fits no list.
[[nodiscard]] result<std::vector<column_choice>> choices_for(
    const std::vector<std::string>& paths, const std::vector<std::string>& settings);

/// A list that follows its file. While the file cannot be used or has become blank, the last usable content holds.
class list_file {
 public:
  /// Opens a path. Tests pass their own.
  using opener = std::function<result<std::unique_ptr<ingest::byte_source>>(const std::string&)>;

  explicit list_file(std::string path, opener open = {});

  /// Acts at the next `load`.
  void choose(column_choice choice) { choice_ = std::move(choice); }
  void load();
  /// Loads the file if it has changed and then looked the same at two calls, because half of a list is valid too.
  /// Returns whether it has tried.
  bool refresh();

  /// Whether the last attempt has succeeded, and the file looks as it did then.
  [[nodiscard]] bool is_current() const { return !problem_ && stamp() == loaded_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const column_choice& choice() const { return choice_; }
  /// Null until the file could be used.
  [[nodiscard]] const list_ptr& list() const { return list_; }
  /// Of the last attempt. It says what holds instead.
  [[nodiscard]] const error& problem() const { return problem_; }

 private:
  using file_stamp = std::pair<std::filesystem::file_time_type, std::uintmax_t>;

  [[nodiscard]] file_stamp stamp() const;
  [[nodiscard]] result<list_ptr> read();

  std::string path_;
  opener open_;
  column_choice choice_;
  file_stamp loaded_;
  file_stamp seen_;
  list_ptr list_;
  error problem_;
};

}  // namespace troupe::detection
