#include "runtime/modules/serving/lacking_files.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_searched_entries = 10'000;
constexpr std::size_t max_named_files = 50;

fs::path real_path_of(const fs::path& path) {
  std::error_code unreadable;
  return path.empty() ? path : fs::weakly_canonical(fs::absolute(path), unreadable);
}

bool is_for_people(const fs::path& name) {
  return name.stem() == "README" || name.stem() == "LICENSE" ||
         name.filename() == "requirements.txt" || name.filename() == "pyproject.toml";
}

/// The files of the node that the first version may read, without its data.
class project_files {
 public:
  project_files(const declaration& declared, const std::vector<fs::path>& own_of_node)
      : data_(real_path_of(declared.data)) {
    std::ranges::transform(own_of_node, std::back_inserter(skipped_), real_path_of);
    skipped_.push_back(data_);
    std::erase(skipped_, fs::path());
    if (declared.is_code_a_file()) roots_.push_back(real_path_of(declared.code).parent_path());
    add_namesakes_of_data();
    // Breadth first, so that the limit cuts off the files that lie deepest.
    for (std::deque<fs::path> open(roots_.begin(), roots_.end()); !open.empty(); open.pop_front())
      list_folder(fs::path(open.front()), open);
  }

  [[nodiscard]] const std::set<fs::path>& files() const noexcept { return files_; }
  [[nodiscard]] bool is_complete() const noexcept { return searched_ <= max_searched_entries; }

  /// The names that a version may have for the file. The first is for people.
  [[nodiscard]] std::vector<fs::path> names_of(const fs::path& file) const {
    std::vector<fs::path> names;
    for (const fs::path& root : roots_) {
      if (file_sets::lies_in(file, root)) names.push_back(file.lexically_relative(root));
    }
    if (names.empty() || file.parent_path() == data_.parent_path())
      names.push_back(file.filename());
    return names;
  }

 private:
  // The node keeps further files under the name of its store, its token or a database.
  [[nodiscard]] bool is_skipped(const fs::path& path) const {
    const auto owns_it = [&](const fs::path& own) {
      return path == own || is_journal_of(path, own) ||
             (own != data_ && path.native().starts_with(own.native() + "."));
    };
    return file_sets::is_tooling(path) || file_sets::is_litter(path.filename()) ||
           path.filename().native().starts_with(file_sets::private_folder::name_prefix) ||
           path.filename() == "__pycache__" || path.extension() == ".egg-info" ||
           std::ranges::any_of(skipped_, owns_it);
  }

  void list_folder(const fs::path& folder, std::deque<fs::path>& open) {
    if (!listed_.insert(folder).second) return;
    std::error_code unreadable;  // The first version cannot read it either.
    for (fs::directory_iterator entry(folder, unreadable);
         entry != fs::directory_iterator() && ++searched_ <= max_searched_entries;
         entry.increment(unreadable)) {
      if (is_skipped(entry->path())) continue;
      if (entry->is_regular_file(unreadable)) files_.insert(entry->path());
      if (entry->is_directory(unreadable) && !entry->is_symlink(unreadable))
        open.push_back(entry->path());
    }
  }

  // A folder of models outside of the project also has those of other projects.
  void add_namesakes_of_data() {
    std::error_code unreadable;
    const std::string stem = data_.stem().native();
    for (fs::directory_iterator entry(data_.parent_path(), unreadable);
         entry != fs::directory_iterator() && ++searched_ <= max_searched_entries;
         entry.increment(unreadable)) {
      if (entry->path().filename().native().starts_with(stem + ".") &&
          entry->is_regular_file(unreadable) && !is_skipped(entry->path()))
        files_.insert(entry->path());
    }
  }

  fs::path data_;
  std::vector<fs::path> skipped_;
  std::vector<fs::path> roots_{real_path_of(".")};
  std::set<fs::path> listed_;
  std::set<fs::path> files_;
  std::size_t searched_ = 0;
};

// Files near the top are the likeliest to be read.
std::string list_of(const std::set<fs::path>& lacking) {
  std::vector<std::string> names(lacking.begin(), lacking.end());
  std::ranges::stable_sort(names, {},
                           [](const std::string& name) { return std::ranges::count(name, '/'); });
  if (names.size() <= max_named_files) return join(names, ", ");
  names.resize(max_named_files);
  return concat(
      {join(names, ", "), " and ", std::to_string(lacking.size() - max_named_files), " more"});
}

class lacking_names {
 public:
  /// `loses_others` says whether the replaced version had such a file if it is no module.
  void add(const fs::path& name, bool loses_others) {
    if (name.extension() == ".py") {
      modules_.insert(name);
    } else if (loses_others && !is_for_people(name) && name != python_environment::file_name) {
      others_.insert(name);
    }
  }

  [[nodiscard]] file_sets::version_contents lines(bool is_complete) const {
    file_sets::version_contents out;
    if (!others_.empty()) out["loses"] = clean_text(list_of(others_));
    if (!modules_.empty()) out["lacks"] = clean_text(list_of(modules_));
    if (!is_complete)
      out["searched"] = "only the first 10,000 entries of the node's folder for what it lacks";
    return out;
  }

 private:
  std::set<fs::path> modules_;
  std::set<fs::path> others_;
};

}  // namespace

file_sets::version_contents lacking_files(const declaration& declared, const code_part& code,
                                          const predecessor& earlier,
                                          const std::vector<fs::path>& own_of_node) {
  const auto is_there = [&](const fs::path& name) {
    std::error_code missing;
    return fs::exists(code.run->path() / name, missing);
  };
  lacking_names lacking;
  const project_files project(declared, own_of_node);
  for (const fs::path& file : project.files()) {
    const std::vector<fs::path> names = project.names_of(file);
    // A project has many documents. One that was deployed may well be a prompt.
    if (std::ranges::none_of(names, is_there))
      lacking.add(names.front(), earlier.is_first && file.extension() != ".md");
  }
  for (const auto& [name, file] : earlier.code_files.files) {
    if (!is_there(name) && !code.listing.files.contains(name)) lacking.add(name, true);
  }
  return lacking.lines(project.is_complete());
}

}  // namespace troupe::serving
