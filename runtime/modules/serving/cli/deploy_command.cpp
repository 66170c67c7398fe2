#include "runtime/modules/serving/cli/deploy_command.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cctype>
#include <fstream>
#include <sstream>

#include "actors/modules/rollouts/plan.hpp"
#include "messages/versions.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/http/tokens.hpp"
#include "runtime/modules/rollouts/cli/rollout_commands.hpp"
#include "runtime/modules/rollouts/order_parameters.hpp"
#include "runtime/modules/serving/python_package.hpp"
#include "runtime/shared/file_sets/file_listing.hpp"

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;
using file_sets::file_listing;

fs::path code_folder_for(const invocation& call) {
  std::string folder = call.value("--versions");
  if (folder.empty()) {
    const nlohmann::json folders = call.ask("GET", "/v1/rollouts/folders").at("code_folders");
    if (folders.empty())
      throw_if({errc::bad_config,
                "the node takes no new code; start it with --versions FOLDER, or set "
                "rollouts.code_folders"});
    folder = folders.at(0).get<std::string>();
  }
  if (!fs::is_directory(folder))
    throw_if({errc::bad_config, concat({clean_text(folder),
                                        " is no folder here; mount the node's folder of code, and "
                                        "name it with --versions"})});
  return fs::canonical(folder);
}

// They may be secrets, or weights that are meant to be deployed. Outside of a repository git names none.
void warn_of_ignored_files(invocation& call, const fs::path& folder,
                           const file_sets::file_paths& files) {
  const file_sets::private_folder scratch;
  const fs::path input = scratch.path() / "files";
  const fs::path output = scratch.path() / "ignored";
  std::string paths;
  for (const auto& [name, path] : files) paths.append(path.native()).push_back('\0');
  file_sets::write_file(input, paths);
  std::array<std::string, 8> words{
      "git", "-C", folder.native(), "-c", "core.fsmonitor=", "check-ignore", "-z", "--stdin"};
  std::vector<char*> arguments(words.size() + 1);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  posix_spawn_file_actions_t streams{};
  ::posix_spawn_file_actions_init(&streams);
  ::posix_spawn_file_actions_addopen(&streams, 0, input.c_str(), O_RDONLY, 0);
  ::posix_spawn_file_actions_addopen(&streams, 1, output.c_str(), O_WRONLY | O_CREAT, 0600);
  ::posix_spawn_file_actions_addopen(&streams, 2, "/dev/null", O_WRONLY, 0);
  pid_t git = 0;
  int status = 0;
  const bool has_run =
      ::posix_spawnp(&git, "git", &streams, nullptr, arguments.data(), environ) == 0 &&
      ::waitpid(git, &status, 0) == git && WIFEXITED(status) && WEXITSTATUS(status) <= 1;
  ::posix_spawn_file_actions_destroy(&streams);
  if (!has_run && fs::exists(folder / ".gitignore"))
    call.warn("it also takes the files that .gitignore names, and git cannot list them here");
  std::ifstream ignored(output);
  for (std::string path; std::getline(ignored, path, '\0');)
    call.warn(concat({"it takes ", clean_text(path), ", which git ignores"}));
}

// A running node keeps the note STORE.running-HASH beside its store.
std::vector<std::string> files_of_stores(const file_sets::file_paths& files) {
  std::vector<std::string> stores;
  for (const auto& [name, path] : files) {
    if (name.extension().native().starts_with(".running-"))
      stores.push_back(name.parent_path() / name.stem());
  }
  std::vector<std::string> out;
  for (const auto& file : files) {
    const std::string& name = file.first.native();
    const auto owns_it = [&name](const std::string& store) {
      return name == store || name == store + "-wal" || name == store + "-shm" ||
             name.starts_with(store + ".running-") || name.starts_with(store + ".models/") ||
             name.starts_with(store + ".runs/");
    };
    if (std::ranges::any_of(stores, owns_it)) out.push_back(name);
  }
  return out;
}

/// Knows the tokens of this user's nodes, and the one that the command sends.
class secret_finder {
 public:
  enum class finding : std::uint8_t { none, only_a_token, token_in_text, private_key };

  secret_finder(const invocation& call, const console& io) {
    options usual;
    make_server(usual, io);
    if (const std::string sent = value_or_throw(call.token()); !sent.empty())
      accepted_.emplace_back().add(sent, {});
    for (const std::string& file : {usual.http.token_file, call.value("--token-file")}) {
      if (file.empty()) continue;
      token_files_.insert(token_files_.end(), {file, http::hashes_file_of(file)});
      // The node may be another user's, or on another host.
      if (result<http::token_set> tokens = http::load_tokens(file))
        accepted_.push_back(*std::move(tokens));
    }
  }

  [[nodiscard]] finding search(const fs::path& path) const {
    const auto is_it = [&](const fs::path& file) {
      std::error_code missing;
      return fs::equivalent(file, path, missing);
    };
    if (std::ranges::any_of(token_files_, is_it)) return finding::only_a_token;
    if (fs::file_size(path) > max_searched_bytes) return finding::none;
    std::string text;
    std::getline(std::ifstream(path), text, '\0');
    if (is_token(trimmed(text))) return finding::only_a_token;
    if (text.find(" PRIVATE KEY-----") != std::string::npos) return finding::private_key;
    std::ranges::replace_if(
        text, [](unsigned char letter) { return std::isxdigit(letter) == 0; }, ' ');
    std::istringstream words(text);
    for (std::string word; words >> word;) {
      if (word.size() == issued_token_digits && is_token(word)) return finding::token_in_text;
    }
    return finding::none;
  }

 private:
  static constexpr std::uintmax_t max_searched_bytes = 64U << 10U;
  static constexpr std::size_t issued_token_digits = 64;

  [[nodiscard]] bool is_token(std::string_view word) const {
    return std::ranges::any_of(accepted_, [&](const http::token_set& tokens) {
      return tokens.find(concat({"Bearer ", word})) != nullptr;
    });
  }

  std::vector<fs::path> token_files_;
  std::vector<http::token_set> accepted_;
};

// The code may need a file that also has other settings, or a key for its own connections.
void remove_tokens(invocation& call, const console& io, file_sets::file_paths& files) {
  using enum secret_finder::finding;
  const secret_finder secrets(call, io);
  std::erase_if(files, [&](const auto& file) {
    const secret_finder::finding found = secrets.search(file.second);
    const std::string shown = clean_text(file.second.native());
    if (found == only_a_token) call.warn("it leaves out " + shown);
    if (found == token_in_text)
      call.warn(concat({"it takes ", shown, ", which has a token of the node"}));
    if (found == private_key) call.warn(concat({"it takes ", shown, ", which has a private key"}));
    return found == only_a_token;
  });
}

file_sets::file_paths files_to_deploy(invocation& call, const console& io,
                                      const fs::path& code_folder) {
  const std::string folder = call.value("folder");
  if (!fs::is_directory(folder)) throw_if({errc::bad_input, folder + " is no folder"});
  const auto is_left_out = [&](const fs::path& path) {
    return file_sets::is_tooling(path) || file_sets::is_litter(path.filename()) ||
           path == code_folder;
  };
  const auto report = [&](const fs::path& path) {
    call.warn("it leaves out " + clean_text(path.native()));
  };
  file_sets::file_paths files =
      file_sets::find_files(folder, {.skips = is_left_out, .on_left_out = report});
  if (files.erase(file_sets::listing_name) > 0) report(fs::path(folder) / file_sets::listing_name);
  for (const std::string& name : files_of_stores(files)) report(files.extract(name).mapped());
  remove_tokens(call, io, files);
  if (files.empty()) throw_if({errc::bad_input, folder + " has no files"});
  warn_of_ignored_files(call, folder, files);
  return files;
}

// Nodes ignore names with a dot, so they never see half of it.
void write_sealed_copy(const file_sets::file_paths& files, const file_listing& listing,
                       const fs::path& target) {
  const fs::path staged = target.parent_path() / concat({".deploy-", target.filename().native(),
                                                         "-", std::to_string(::getpid())});
  if (fs::create_directories(target.parent_path()))
    fs::permissions(target.parent_path(), fs::perms::others_write, fs::perm_options::remove);
  try {
    file_sets::write_file(staged / file_sets::listing_name, listing.text());
    listing.verify(file_sets::copy_files(files, staged));
    file_sets::freeze_files(staged);
    fs::rename(staged, target);
  } catch (const std::exception&) {
    std::error_code ignored;  // The first error is the one to report.
    fs::remove_all(staged, ignored);
    throw;
  }
}

// The same files may be deployed again, as after a rollout that could not start.
bool is_name_taken(const nlohmann::json& versions, const fs::path& target,
                   const file_listing& listing) {
  if (const fs::path seal = target / file_sets::listing_name; fs::exists(target))
    return !fs::exists(seal) || file_listing::read(seal).files != listing.files;
  return std::any_of(versions.begin(), versions.end(), [&](const nlohmann::json& known) {
    return text_at(known, "version") == target.filename().native() &&
           text_at(known, "state") != "missing";
  });
}

// The node would reject them only after the version has taken its name.
void check_rollout_options(const http_fields& order) {
  const rollout_options options = value_or_throw(rollouts::options_in({.parameters = order}));
  rollouts::plan trial{"active"};
  static_cast<void>(value_or_throw(rollouts::start(trial, {"next"}, options, {})));
}

exit_code deploy_folder(invocation& call, console& io) {
  const std::string service = call.value("service");
  if (!is_plain_file_name(service) || !is_version_name(call.value("--version", "1")))
    call.reject(concat({"for the service and the version, ", plain_name_rule}));
  http_fields order = call.query({"folder", "--version", "--versions", "--python"});
  check_rollout_options(order);
  const nlohmann::json overview = call.ask("GET", "/v1/rollouts", {{"service", service}});
  const fs::path code_folder = code_folder_for(call);
  file_sets::file_paths files = files_to_deploy(call, io, code_folder);
  const file_sets::private_folder scratch;
  if (call.has("--python")) {
    const fs::path& file = files[serving::python_environment::file_name] =
        scratch.path() / "python";
    file_sets::write_file(
        file, serving::python_package(fs::path()).inspect(call.value("--python"), {}).text());
  }
  const file_listing listing = file_listing::of(files);
  const std::string version = call.value("--version", listing.sha256().substr(0, 12));
  const fs::path target = code_folder / service / version;
  if (is_name_taken(overview.at("services").at(0).at("versions"), target, listing))
    throw_if({errc::bad_input,
              concat({service, " has another version ", version, "; choose a new --version"})});
  throw_if_signalled(io);
  if (!fs::exists(target)) write_sealed_copy(files, listing, target);
  throw_if_signalled(io);
  if (!call.as_json()) io.out << clean_text(target.native()) << ": " << listing.summary() << "\n\n";
  order.emplace_back("version", version);
  return order_rollout(call, "start", order, io);
}

}  // namespace

void add_deploy_command(command_table& program) {
  const parameter_list own{
      argument("service", "", "the name of a served model"),
      argument("folder", "FOLDER", "its code, its data or both, named as in the first version"),
      option("--version", "", "by default the start of the SHA-256 of the files"),
      option("--python", "PROGRAM", "an interpreter for this version, whose packages are recorded"),
      option("--versions", "FOLDER", "the node's folder of code, if it has another path here"),
      reason_option()};
  program.add(
      remote_traits(), "deploy", "Make a version from a folder, and start its rollout",
      "  troupe deploy scorer next/ && troupe rollout watch scorer\n"
      "  troupe deploy scorer next/ --version 2.0 --python /opt/venvs/2/bin/python --share 10",
      joined({own, options_of(rollouts::start_parameters())}), deploy_folder);
}

}  // namespace troupe::cli
