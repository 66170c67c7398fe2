#include "runtime/modules/serving/version_parts.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <ranges>
#include <stdexcept>

#include "actors/modules/serving/model_data.hpp"
#include "runtime/modules/serving/data_sample.hpp"
#include "runtime/modules/serving/first_files.hpp"

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;
using file_sets::file_listing;
using file_sets::file_paths;
using file_sets::private_folder;

constexpr std::size_t max_visited_entries = 10'000;
constexpr std::uint64_t max_source_bytes = 16U << 20U;
constexpr std::array journal_suffixes{"-wal", "-journal", "-shm"};

fs::path follow_any_link(const fs::path& path) { return fs::canonical(path); }

fs::path root_of_code(const declaration& declared) {
  return declared.is_code_a_file() ? fs::path(declared.code).lexically_normal().parent_path()
                                   : fs::current_path();
}

// A worker reads a file only if the time of its last change is another one.
std::string checks_for(const version_part& part) {
  nlohmann::json checks = nlohmann::json::object();
  for (const auto& [name, file] : part.listing.files) {
    const std::string path = part.root / name;
    struct stat facts{};
    if (::stat(path.c_str(), &facts) != 0) require_file(path);
    checks[path] = {file.bytes, facts.st_ctim.tv_sec * 1'000'000'000 + facts.st_ctim.tv_nsec,
                    file.sha256};
  }
  return checks.dump();
}

// A sealed folder may have the layout of the project. Empty unless it has `path` as `base` has.
fs::path name_in_project(const fs::path& path, const fs::path& base,
                         const file_sets::fixed_code& folder) {
  fs::path name = path.lexically_normal().lexically_relative(base);
  if (!name.has_filename()) name = name.parent_path();
  const bool is_there = !name.empty() && *name.begin() != ".." && fs::exists(folder.path / name);
  return folder.is_sealed && is_there ? name : fs::path();
}

// Empty if the folder has none.
fs::path name_of_data(const declaration& declared, const file_sets::fixed_code& folder) {
  if (declared.data.empty()) return {};
  fs::path name = name_in_project(declared.data, fs::current_path(), folder);
  if (!name.empty() && name != ".") return name;
  name = namesake_of(declared.data);
  if (!name.empty() && fs::exists(folder.path / name)) return name;
  return name_in_project(declared.data, root_of_code(declared), folder);
}

void locate_code(code_part& code, const declaration& declared) {
  const file_sets::fixed_code& folder = *code.source;
  code.places = {fs::current_path()};
  fs::path name = declared.code.substr(0, declared.code.find('.')) + ".py";
  if (declared.is_code_a_file()) {
    name = name_in_project(declared.code, fs::current_path(), folder);
    if (name.empty()) {
      name = namesake_of(declared.code);
      code.places.insert(code.places.begin(), root_of_code(declared));
    }
    code.path = code.root / name;
  } else if (!folder.is_sealed) {
    code.places.clear();
  }
  // Python would otherwise find an installed module, and run it under a new number.
  if (!folder.listing.files.contains(name) &&
      (declared.is_code_a_file() || !fs::is_directory(folder.path / name.stem())))
    throw std::runtime_error(
        concat({"it has no ", name.native(), ", as the first version names its code",
                declared.data.empty() ? "" : "; for new data alone, deploy only ",
                namesake_of(declared.data).native()}));
}

void choose_python(code_part& code, const declaration& declared, const python_package& package) {
  code.has_own_python = code.listing.files.contains(python_environment::file_name);
  const python_environment wanted =
      code.has_own_python ? python_environment::read(code.root / python_environment::file_name)
                          : python_environment{declared.python};
  code.python = package.inspect(wanted.program, declared.handler.environment);
  for (const std::string& name : wanted.installed) {
    if (std::ranges::count(code.python.installed, name) > 0) continue;
    throw std::runtime_error(
        concat({wanted.program, " lacks ", name, ", with which the version was made"}));
  }
}

// The check looks at few pages of a file, and only these are read.
error check_file_is_data(const fs::path& folder, const fs::path& name, std::size_t bytes) {
  if (bytes == 0) return check_is_data(name.native(), {});
  const int file = ::open((folder / name).c_str(), O_RDONLY | O_CLOEXEC);
  void* const start = ::mmap(nullptr, bytes, PROT_READ, MAP_PRIVATE, file, 0);
  if (file >= 0) ::close(file);
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the macro of the system
  if (start == MAP_FAILED) return {errc::bad_input, name.string() + " cannot be read"};
  error problem = check_is_data(name.native(), {static_cast<const char*>(start), bytes});
  ::munmap(start, bytes);
  return problem;
}

void list_first_data(data_part& data) {
  const bool is_folder = fs::is_directory(data.path);
  const fs::path name = namesake_of(fs::path(data.path).lexically_normal());
  data.root = is_folder ? fs::path(data.path) : fs::path(data.path).parent_path();
  const file_paths files =
      is_folder ? file_sets::find_files(data.root, {file_sets::is_tooling, follow_any_link})
                : file_paths{{name, data.path}};
  const std::uint64_t bytes = file_sets::total_bytes_of(files);
  if (bytes > file_sets::max_copied_bytes) throw std::runtime_error("it has more than 256 MiB");
  data.listing = file_listing::of(files);
  data.checks = checks_for(data);
}

// They lie beside the target of a link, and are named here after the link.
file_paths journals_of(const fs::path& database) {
  file_paths journals;
  for (const char* suffix : journal_suffixes) {
    const fs::path file = fs::weakly_canonical(database).native() + suffix;
    if (std::error_code absent; fs::is_regular_file(file, absent))
      journals[database.filename().native() + suffix] = file;
  }
  return journals;
}

// Formats such as Zarr keep a part of the data in hidden files. Hidden folders are those of tools.
file_paths present_files_of(const data_part& data) {
  if (!fs::is_directory(data.path)) return journals_of(data.path);
  const auto is_no_data = [](const fs::path& path) {
    return file_sets::is_litter(path.filename()) ||
           (file_sets::is_tooling(path) && !fs::is_regular_file(path));
  };
  return file_sets::find_files(data.root, {is_no_data, follow_any_link});
}

file_listing hidden_files_of(const data_part& data) {
  file_paths files = present_files_of(data);
  if (file_sets::total_bytes_of(files) > file_sets::max_copied_bytes)
    throw std::runtime_error("it has more than 256 MiB");
  std::erase_if(files, [&](const auto& file) { return data.listing.files.contains(file.first); });
  return file_listing::of(files);
}

// Empty if the path lies outside of the folder.
fs::path name_within(const fs::path& path, const fs::path& folder) {
  fs::path name = path.lexically_normal().lexically_relative(folder);
  if (!name.has_filename()) name = name.parent_path();
  return name.empty() || *name.begin() == ".." ? fs::path() : name;
}

// Data from another version lies where the code expects it.
fs::path name_of_data_in_run(const declaration& declared, const code_part& code,
                             const data_part& data) {
  if (declared.data.empty()) return namesake_of(data.path);
  fs::path name = code.source ? name_of_data(declared, *code.source) : fs::path();
  for (const fs::path& folder : code.places) {
    if (name.empty()) name = name_within(declared.data, folder);
  }
  if (name.empty()) name = name_within(declared.data, fs::current_path());
  if (name.empty()) name = namesake_of(fs::path(declared.data).lexically_normal());
  // A loader may choose the format by it.
  if (fs::is_regular_file(data.path) && name.has_extension() && fs::path(data.path).has_extension())
    name.replace_extension(fs::path(data.path).extension());
  return name;
}

// A reader of a database makes these files, and they hold none of its rows.
bool is_left_by_reader(const fs::path& name, std::uint64_t bytes, const file_listing& listing) {
  const fs::path database = name.native().substr(0, name.native().rfind('-'));
  return is_journal_of(name, database) && listing.files.contains(database) &&
         (bytes == 0 || name.native().ends_with("-shm"));
}

void add_to_run(run_folder::contents& files, const fs::path& name, const fs::path& source,
                const file_listing::file& file) {
  files.listing.files[name.lexically_normal()] = file;
  files.sources[name.lexically_normal()] = source;
}

void add_data_to_run(run_folder::contents& files, const data_part& data,
                     const fs::path& data_name) {
  const bool is_folder = fs::is_directory(data.path);
  const std::size_t own_name_bytes = data.listing.files.begin()->first.native().size();
  const auto name_in_run = [&](const fs::path& name) -> fs::path {
    if (is_folder) return (data_name / name).lexically_normal();
    return data_name.native() + name.native().substr(own_name_bytes);
  };
  const fs::path real = fs::weakly_canonical(data.path);
  file_listing all = data.listing;
  all.files.insert(data.hidden.files.begin(), data.hidden.files.end());
  for (const auto& [name, file] : all.files) {
    if (is_left_by_reader(name, file.bytes, all)) continue;
    const fs::path source =
        is_folder ? real / name : fs::path(real.native() + name.native().substr(own_name_bytes));
    add_to_run(files, name_in_run(name), source, file);
  }
  if (!data.loaded) return;
  file_paths present;
  try {
    present = present_files_of(data);
  } catch (const std::runtime_error&) {  // It could be listed at the start, so it has changed.
    files.late_file = data.path;
  }
  for (const auto& [name, path] : present) {
    std::error_code gone;
    const std::uint64_t bytes = fs::file_size(path, gone);
    if (!gone && bytes > 0 && !files.sources.contains(name_in_run(name)) &&
        !is_left_by_reader(name, bytes, all))
      files.late_file = path;
  }
}

// A journal of `database`, which may be empty, belongs to the data. It would damage that of another version.
void add_code_to_run(run_folder::contents& files, const code_part& code, const fs::path& code_name,
                     const fs::path& database) {
  const fs::path sources = code.source ? code.root : code.copies() / code.root.relative_path();
  for (const auto& [name, file] : code.listing.files) {
    if (database.empty() || !is_journal_of(name, database))
      add_to_run(files, code_name / name, sources / name, file);
  }
}

}  // namespace

bool version_part::has_sha256(const std::string& sha256) const {
  if (listing.sha256() == sha256) return true;
  file_listing with_litter = file_listing::of(litter);
  with_litter.files.insert(listing.files.begin(), listing.files.end());
  return with_litter.sha256() == sha256;
}

bool is_journal_of(const fs::path& file, const fs::path& database) {
  return std::ranges::any_of(journal_suffixes, [&](const char* suffix) {
    return file.native() == database.native() + suffix;
  });
}

void require_file(const std::string& path) {
  std::error_code problem;
  static_cast<void>(fs::status(path, problem));
  if (problem) throw std::runtime_error(concat({"cannot read ", path, ": ", problem.message()}));
}

fs::path namesake_of(const fs::path& path) {
  return path.has_filename() ? path.filename() : path.parent_path().filename();
}

file_paths sources_of(const declaration& declared) {
  std::size_t visited = 0;
  const auto is_no_source = [&visited](const fs::path& path) {
    if (++visited > max_visited_entries) throw std::runtime_error("the folder is too large");
    const fs::path source = path.extension() == ".py" ? path : path / "__init__.py";
    return ::access(source.c_str(), R_OK) != 0 || file_sets::is_tooling(path);
  };
  file_paths sources;
  try {
    sources = file_sets::find_files(root_of_code(declared), {is_no_source, follow_any_link});
    if (file_sets::total_bytes_of(sources) > max_source_bytes) sources.clear();
  } catch (const std::runtime_error&) {
    sources.clear();  // The workers copy what they import.
  }
  if (declared.is_code_a_file()) sources[namesake_of(declared.code)] = declared.code;
  return sources;
}

code_part code_of_first(const declaration& declared, const python_package& package) {
  if (declared.is_code_a_file()) require_file(declared.code);
  code_part code{{declared.first_version(), declared.code, root_of_code(declared)}};
  code.scratch = std::make_shared<const private_folder>(package.state_folder());
  code.listing = file_listing::of(
      file_sets::copy_files(sources_of(declared), code.copies() / code.root.relative_path()));
  choose_python(code, declared, package);
  return code;
}

data_part data_of_first(const declaration& declared, const python_package& package) {
  data_part data{{declared.first_version(), declared.data}};
  if (data.path.empty()) return data;
  require_file(data.path);
  try {
    data_part listed = data;
    list_first_data(listed);
    listed.hidden = hidden_files_of(listed);
    data = std::move(listed);
  } catch (const std::exception& failure) {
    data.problem = failure.what();
    data.sample = sample_hash_of(data.path);
  }
  data.loaded = std::make_shared<const loaded_data>(data.path, !data.listing.files.empty(),
                                                    package.state_folder());
  return data;
}

code_part code_in_folder(const declaration& declared, const python_package& package,
                         const std::string& version, const file_sets::fixed_code_ptr& folder) {
  code_part code{{version, declared.code, folder->path}};
  code.listing = folder->listing;
  code.litter = folder->litter;
  code.source = folder;
  locate_code(code, declared);
  if (const fs::path data = name_of_data(declared, *folder); !data.empty()) {
    const auto is_data = [&](const auto& file) { return file_sets::lies_in(file.first, data); };
    std::erase_if(code.listing.files, is_data);
    std::erase_if(code.litter, is_data);
  }
  choose_python(code, declared, package);
  return code;
}

fs::path code_part::file_of_node(const fs::path& name) const {
  for (const fs::path& place : places) {
    fs::path file = place / name;
    if (::access(file.c_str(), R_OK) == 0 && fs::is_regular_file(file)) return file;
  }
  return {};
}

std::vector<std::string> code_part::other_files() const {
  std::vector<std::string> names;
  for (const auto& [name, file] : listing.files) {
    const bool is_for_people = name.extension() == ".md" || name == "requirements.txt";
    if (name.extension() != ".py" && name != python_environment::file_name && !is_for_people)
      names.push_back(name);
  }
  return names;
}

std::optional<data_part> data_in_folder(const declaration& declared, const std::string& version,
                                        const file_sets::fixed_code_ptr& folder) {
  const fs::path name = name_of_data(declared, *folder);
  if (name.empty()) return std::nullopt;
  data_part data{{version, folder->path / name}};
  data.source = folder;
  // The same data has the same names, and so the same hash, wherever it comes from.
  data.root = fs::is_directory(data.path) ? fs::path(data.path) : fs::path(data.path).parent_path();
  const auto select_data = [&](const auto& of_folder, auto& of_data) {
    for (const auto& [listed, file] : of_folder) {
      if (name == "." || file_sets::lies_in(listed, name))
        of_data[(folder->path / listed).lexically_relative(data.root)] = file;
    }
  };
  select_data(folder->listing.files, data.listing.files);
  select_data(folder->litter, data.litter);
  for (const auto& [listed, file] : folder->listing.files) {
    if (is_journal_of(listed, name) && fs::is_regular_file(data.path))
      data.hidden.files[listed.filename()] = file;
  }
  return data;
}

data_part data_in_registry(const declaration& declared, const python_package& package,
                           const detail::model_content& content) {
  data_part data{{.origin = content.version, .root = content.folder}};
  if (content.folder.empty()) {
    data.scratch = std::make_shared<const private_folder>(package.state_folder());
    data.root = data.scratch->path() / "model";
    for (const model_file& file : *content.files) {
      file_sets::write_file(data.root / file.name, file.bytes);
      data.listing.files[file.name] = {file.bytes.size(), http::sha256_hex(file.bytes)};
    }
  } else {
    data.listing = file_listing::parse(content.files->front().bytes);
  }
  for (const auto& [name, file] : data.listing.files) {
    if (const error problem = check_file_is_data(data.root, name, file.bytes))
      throw std::runtime_error(problem.text);
  }
  // Workers get a folder if they have always had one.
  const bool is_folder = data.listing.files.size() > 1 || fs::is_directory(declared.data);
  data.path = is_folder ? data.root : data.root / data.listing.files.begin()->first;
  return data;
}

bool is_copy_of_first(const declaration& declared, const file_sets::fixed_code& folder) {
  const fs::path data = fs::path(declared.data).lexically_normal();
  const std::array places{fs::current_path(), root_of_code(declared),
                          (data.has_filename() ? data : data.parent_path()).parent_path()};
  return std::ranges::all_of(folder.listing.files, [&](const auto& listed) {
    return std::ranges::any_of(places, [&](const fs::path& place) {
      const fs::path file = place / listed.first;
      return ::access(file.c_str(), R_OK) == 0 && fs::is_regular_file(file) &&
             file_listing::of({{listed.first, file}}).files.at(listed.first) == listed.second;
    });
  });
}

void move_to_run_folder(const declaration& declared, const std::string& version, code_part& code,
                        data_part& data) {
  run_folder::contents files;
  const fs::path data_name = name_of_data_in_run(declared, code, data);
  if (!data.listing.files.empty()) add_data_to_run(files, data, data_name);
  const bool is_linked = !data.path.empty() && data.listing.files.empty();
  if (is_linked && data_name != ".") files.links[data_name] = data.path;
  const fs::path code_name = code.source ? fs::path() : name_within(code.root, fs::current_path());
  add_code_to_run(files, code, code_name, fs::is_regular_file(data.path) ? data_name : "");
  if (!code.source) files.shared = files_named_by_first(declared, code, code_name, files);
  code.shared = std::views::keys(files.shared) |
                std::views::transform([](const fs::path& name) { return name.string(); }) |
                std::ranges::to<std::vector>();
  try {
    code.run = std::make_shared<const run_folder>(fs::path(declared.run_in) / declared.model.name,
                                                  version, files);
  } catch (const std::runtime_error& failure) {
    if (!data.loaded) throw;
    throw std::runtime_error(concat(
        {failure.what(), "; if the first data has changed since the start, deploy the data too"}));
  }
  if (declared.is_code_a_file())
    code.path =
        (code.run->path() / code_name / name_within(code.path, code.root)).lexically_normal();
  code.places.clear();
  if (data.path.empty() || is_linked) return;
  data = {{.origin = data.origin, .path = code.run->path() / data_name, .listing = data.listing}};
}

// Paths need not be UTF-8, so those that a worker cannot do without are arguments.
process_command command_for(const declaration& declared, const python_package& package,
                            const code_part& code, const data_part& data,
                            const fs::path& pins_file) {
  nlohmann::json pins{{"environment", code.python.installed},
                      {"requires_environment", code.has_own_python}};
  if (code.run) {
    pins["node_folder"] = fs::current_path().native();
  } else {
    pins["root"] = code.root.native();
    pins["copies"] = code.copies().native();
    pins["data"] = nlohmann::json::parse(data.checks);
    pins["data_locks"] = data.loaded ? data.loaded->file().string() : "";
  }
  file_sets::write_file(pins_file,
                        pins.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  process_command command = package.command(code.python.program, pins_file);
  if (code.run) command.environment["PWD"] = command.directory = code.run->path();
  command.arguments.push_back(concat({code.path, ":", declared.symbol}));
  for (const auto& [key, value] : declared.arguments)
    command.arguments.push_back(concat({key, "=", value}));
  if (!data.path.empty()) command.arguments.push_back(concat({"model=", data.path}));
  declared.model.handler->prepare(command);
  return command;
}

file_sets::version_contents contents_of(const code_part& code, const data_part& data) {
  const std::vector<std::string>& installed = code.python.installed;
  const std::string environment = http::sha256_hex(join(installed, "\n"));
  const std::string id =
      http::sha256_hex(concat({code.listing.sha256(), data.listing.sha256(), environment}));
  file_sets::version_contents contents{
      {"id", id.substr(0, 12)},
      {"code", concat({code.listing.summary(), ", from ", code.origin})},
      {"python", clean_text(concat({code.python.program, ", ", installed.front(), " with ",
                                    std::to_string(installed.size() - 1), " packages, SHA-256 ",
                                    environment.substr(0, 12)}))}};
  if (code.run) contents["folder"] = clean_text(code.run->path().native());
  if (!code.shared.empty()) {
    contents["shares"] = clean_text(concat({join(code.shared, ", "), " with ", code.origin}));
  }
  if (data.path.empty()) return contents;
  const std::string files =
      data.problem.empty()
          ? data.listing.summary()
          : clean_text(concat({"read in place and no part of the id (", data.problem, ")"}));
  contents["data"] = concat({files, ", from ", data.origin});
  if (!data.sample.empty()) contents["sample"] = data.sample;
  return contents;
}

std::string files_hash_of(const code_part& code, const data_part& data) {
  return http::sha256_hex(concat({code.listing.sha256(), data.listing.sha256(), data.sample}))
      .substr(0, 12);
}

}  // namespace troupe::serving
