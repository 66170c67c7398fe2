#include "runtime/modules/models/cli/local_files.hpp"

#include <sodium.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "actors/modules/models/manifest.hpp"
#include "messages/versions.hpp"

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t max_model_file_bytes = 512U
                                               << 20U;  // the highest value of models.max_bytes

// Nodes only show the name, so one with spaces or in another script is no reason to reject a file.
std::string plain_name_of(const fs::path& path) {
  std::string name = path.filename().string().substr(0, 60);
  const auto is_odd = [](char letter) { return !is_plain_file_name(std::string{'a', letter}); };
  std::ranges::replace_if(name, is_odd, '_');
  if (!is_plain_file_name(name)) std::ranges::replace(name, '.', '_');
  return is_plain_file_name(name) ? name : concat({"file", name});
}

models::secret_key read_key(const std::string& file, const std::string& password_file) {
  const std::string text = value_or_throw(read_whole_file(file, models::max_signature_bytes));
  const std::string password =
      password_file.empty() ? "" : value_or_throw(read_whole_file(password_file, 1024));
  auto key = models::secret_key::parse(text, password.substr(0, password.find_first_of("\r\n")));
  if (!key) key.error().text.insert(0, concat({file, ": "}));
  return value_or_throw(std::move(key));
}

std::string read_signature_of(const std::string& signed_path) {
  const std::string path = signature_path_of(signed_path);
  if (std::error_code unknown; !fs::exists(path, unknown)) return {};
  std::string text = value_or_throw(read_whole_file(path, models::max_signature_bytes));
  if (text.empty()) throw_if({errc::bad_input, concat({path, " is empty"})});
  return text;
}

model_files read_model_files(const name_list& paths, const file_sets::file_paths& listed,
                             bool takes_signatures) {
  model_files files;
  if (!listed.empty())
    files.push_back({file_sets::listing_name, file_sets::file_listing::of(listed).text()});
  for (const std::string& path : paths) {
    if (listed.empty())
      files.push_back(
          {plain_name_of(path), value_or_throw(read_whole_file(path, max_model_file_bytes))});
    if (takes_signatures) files.back().signature = read_signature_of(path);
    if (listed.empty() || files.back().signature.empty() || fs::is_directory(path)) continue;
    throw_if({errc::bad_input, concat({path,
                                       ".minisig cannot be used beyond models.max_bytes; sign with "
                                       "--key, or put the files into a folder and sign that"})});
  }
  return files;
}

}  // namespace

result<std::string> read_whole_file(const fs::path& path, std::uint64_t max_bytes) {
  const error too_large{errc::too_large, concat({path.string(), " has more than ",
                                                 std::to_string(max_bytes), " bytes"})};
  std::error_code unknown;
  if (const std::uintmax_t size = fs::file_size(path, unknown); !unknown && size > max_bytes)
    return too_large;
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::array<char, 65536> block{};
  while (file.read(block.data(), block.size()) || file.gcount() > 0) {
    bytes.append(block.data(), static_cast<std::size_t>(file.gcount()));
    if (bytes.size() > max_bytes) return too_large;
  }
  if (file.eof() && !file.bad()) return bytes;
  return error{errc::bad_input,
               concat({"cannot read ", path.string(), ": ", std::strerror(errno)})};
}

file_sets::file_paths files_in_named_folder(const invocation& call) {
  const name_list& paths = call.values("file");
  if (std::error_code unknown; paths.size() != 1 || !fs::is_directory(paths[0], unknown)) return {};
  file_sets::file_paths files = file_sets::find_files(paths[0], {.skips = file_sets::is_tooling});
  if (files.empty()) throw_if({errc::bad_input, concat({paths[0], " has no files"})});
  return files;
}

std::string signature_path_of(const std::string& path) {
  return (fs::is_directory(path) ? fs::canonical(path).string() : path) + ".minisig";
}

model_version read_model(const invocation& call, const file_sets::file_paths& listed) {
  model_version model{call.value("name"), call.value("--version"), {}};
  for (const std::string& entry : call.declares("--meta") ? call.values("--meta") : name_list()) {
    const std::size_t sign = entry.find('=');
    if (sign == std::string::npos) throw_if({errc::bad_config, "--meta is written KEY=VALUE"});
    model.metadata[entry.substr(0, sign)] = entry.substr(sign + 1);
  }
  const bool has_key = !call.value("--key").empty();
  model.files = read_model_files(call.values("file"), listed, !has_key);
  if (!has_key) return model;
  const auto described = value_or_throw(models::manifest::of(model));
  const models::secret_key key = read_key(call.value("--key"), call.value("--password-file"));
  for (std::size_t index = 0; index < model.files.size(); ++index)
    model.files[index].signature =
        key.sign(model.files[index].bytes, described.comment_of(index)).file();
  return model;
}

models::public_key write_new_key(const std::string& stem) {
  for (const char* ending : {".key", ".pub"}) {
    if (std::error_code unknown; fs::exists(stem + ending, unknown))
      throw_if({errc::bad_config, concat({stem, ending, " exists already; choose another name"})});
  }
  std::array<std::uint8_t, 40> random{};
  if (sodium_init() < 0) throw_if({errc::internal, "libsodium cannot start"});
  randombytes_buf(random.data(), random.size());
  const models::secret_key key(random);
  throw_if(write_whole_file(stem + ".key", key.file(), 0600));
  throw_if(write_whole_file(stem + ".pub", key.public_part().file()));
  return key.public_part();
}

}  // namespace troupe::cli
