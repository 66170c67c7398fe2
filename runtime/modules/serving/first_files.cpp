#include "runtime/modules/serving/first_files.hpp"

#include <deque>
#include <filesystem>
#include <fstream>
#include <istream>
#include <set>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>

#include "runtime/modules/serving/declaration.hpp"
#include "runtime/modules/serving/run_folder.hpp"
#include "runtime/modules/serving/version_parts.hpp"
#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;
using word_set = std::set<std::string>;

// All that stands between quotes and slashes, and so each part of a path in a string.
void add_parts_of_paths(word_set& words, std::istream&& text) {
  std::string word;
  for (char letter = 0; text.get(letter);) {
    if (letter == '"' || letter == '\'' || letter == '/') {
      words.insert(std::exchange(word, {}));
    } else {
      word += letter;
    }
  }
  words.insert(word);
}

// The node has not copied namespace packages, nor the neighbours of code in a very large folder.
void add_imports(word_set& words, std::istream&& source) {
  std::string previous;
  for (std::string word; source >> word; previous = word) {
    if (previous != "import" && previous != "from" && !previous.ends_with(',')) continue;
    const std::string module = word.substr(0, word.find_first_of(".,;"));
    words.insert(module + ".py");
    if (!previous.ends_with(',')) words.insert(module);
  }
}

word_set words_named_by(const declaration& declared, const code_part& code) {
  word_set words;
  for (const auto& [name, listed] : code.listing.files) {
    const fs::path source = code.copies() / code.root.relative_path() / name;
    add_parts_of_paths(words, std::ifstream(source));
    add_imports(words, std::ifstream(source));
  }
  for (const auto& values : {declared.arguments, declared.handler.environment}) {
    for (const auto& [key, value] : values) add_parts_of_paths(words, std::istringstream(value));
  }
  return words;
}

std::set<fs::path> folders_in_run(const run_folder::contents& run) {
  std::set<fs::path> folders;
  for (const file_sets::file_paths& files : {run.sources, run.links}) {
    for (const auto& [name, source] : files) {
      for (fs::path above = name.parent_path(); !above.empty(); above = above.parent_path())
        folders.insert(above);
    }
  }
  return folders;
}

}  // namespace

file_sets::file_paths files_named_by_first(const declaration& declared, const code_part& code,
                                           const fs::path& code_name,
                                           const run_folder::contents& run) {
  const word_set words = words_named_by(declared, code);
  const std::set<fs::path> folders = folders_in_run(run);
  const fs::path data = fs::path(declared.data).lexically_normal();
  const auto is_first_data = [&](const fs::path& path) {
    return !data.empty() && (path / "" == data / "" || is_journal_of(path, data));
  };
  file_sets::file_paths named;
  // Each folder of the node, with its name in `run`.
  std::deque<std::pair<fs::path, fs::path>> open{{fs::current_path(), {}}};
  if (!file_sets::lies_in(code.root, fs::current_path())) open.emplace_back(code.root, code_name);
  for (; !open.empty(); open.pop_front()) {
    const auto [folder, folder_name] = open.front();
    std::error_code unreadable;  // The first version cannot read it either.
    for (fs::directory_iterator entry(folder, unreadable); entry != fs::directory_iterator();
         entry.increment(unreadable)) {
      const fs::path& path = entry->path();
      const fs::path name = folder_name / path.filename();
      if (is_first_data(path) || run.sources.contains(name) || run.links.contains(name)) continue;
      if (folders.contains(name)) {
        open.emplace_back(path, name);
      } else if (words.contains(path.filename())) {
        named.emplace(name, path);
      }
    }
  }
  return named;
}

}  // namespace troupe::serving
