#include "runtime/modules/models/cli/local_files.hpp"

#include <troupe/support/output_file.hpp>
#include <troupe/support/text.hpp>

#include <sodium.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "actors/models/manifest.hpp"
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

result<models::secret_key> read_key(const model_arguments& arguments) {
  const auto text = read_whole_file(arguments.key_file, models::max_signature_bytes);
  if (!text) return text.error();
  const auto password = arguments.password_file.empty()
                            ? std::string()
                            : read_whole_file(arguments.password_file, 1024);
  if (!password) return password.error();
  auto key = models::secret_key::parse(*text, password->substr(0, password->find_first_of("\r\n")));
  if (!key) key.error().text.insert(0, concat({arguments.key_file, ": "}));
  return key;
}

result<model_file> read_model_file(const std::string& path, bool takes_signature) {
  auto bytes = read_whole_file(path, max_model_file_bytes);
  if (!bytes) return bytes.error();
  model_file file{plain_name_of(path), *std::move(bytes)};
  std::error_code unknown;
  if (!takes_signature || !fs::exists(path + ".minisig", unknown)) return file;
  auto signature = read_whole_file(path + ".minisig", models::max_signature_bytes);
  if (!signature) return signature.error();
  if (signature->empty()) return error{errc::bad_input, concat({path, ".minisig is empty"})};
  file.signature = *std::move(signature);
  return file;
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

result<model_version> read_model(const model_arguments& arguments) {
  model_version model{arguments.name, arguments.version, {}};
  for (const std::string& entry : arguments.metadata) {
    const std::size_t sign = entry.find('=');
    if (sign == std::string::npos) return error{errc::bad_config, "--meta is written KEY=VALUE"};
    model.metadata[entry.substr(0, sign)] = entry.substr(sign + 1);
  }
  for (const std::string& path : arguments.files) {
    auto file = read_model_file(path, arguments.key_file.empty());
    if (!file) return file.error();
    model.files.push_back(*std::move(file));
  }
  if (arguments.key_file.empty()) return model;
  const auto described = models::manifest::of(model);
  if (!described) return described.error();
  const auto key = read_key(arguments);
  if (!key) return key.error();
  for (std::size_t index = 0; index < model.files.size(); ++index)
    model.files[index].signature =
        key->sign(model.files[index].bytes, described->comment_of(index)).file();
  return model;
}

result<models::public_key> write_new_key(const std::string& stem) {
  for (const char* ending : {".key", ".pub"}) {
    if (std::error_code unknown; fs::exists(stem + ending, unknown))
      return error{errc::bad_config,
                   concat({stem, ending, " exists already; choose another name"})};
  }
  std::array<std::uint8_t, 40> random{};
  if (sodium_init() < 0) return error{errc::internal, "libsodium cannot start"};
  randombytes_buf(random.data(), random.size());
  const models::secret_key key(random);
  if (auto problem = write_whole_file(stem + ".key", key.file(), 0600)) return problem;
  if (auto problem = write_whole_file(stem + ".pub", key.public_part().file())) return problem;
  return key.public_part();
}

error write_whole_file(const fs::path& path, std::string_view content, unsigned mode) {
  const auto file = output_file::open(path, mode);
  if (!file) return file.error();
  (*file)->stream() << content;
  return (*file)->commit();
}

}  // namespace troupe::cli
