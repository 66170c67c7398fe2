#include "actors/modules/models/manifest.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <cmath>
#include <set>

#include "actors/modules/models/minisign.hpp"
#include "messages/printable_text.hpp"
#include "messages/versions.hpp"

namespace troupe::models {
namespace {

error bad_name(std::string_view kind, std::string_view name) {
  return {errc::bad_input, concat({"'", clean_text(name.substr(0, 80)), "' cannot be the name of ",
                                   kind, ": ", plain_name_rule})};
}

// A service in a group is named like "shop/pricing".
bool is_model_name(std::string_view name) {
  if (name.size() > 200) return false;
  for (std::size_t slash = name.find('/'); slash != std::string_view::npos;
       slash = name.find('/')) {
    if (!is_plain_file_name(name.substr(0, slash))) return false;
    name.remove_prefix(slash + 1);
  }
  return is_plain_file_name(name);
}

error check_files(const std::vector<manifest::file>& files) {
  if (files.empty() || files.size() > manifest::max_files)
    return {errc::bad_input, "a version has 1 to 8 files"};
  std::set<std::string_view> names;
  for (const manifest::file& file : files) {
    if (!is_plain_file_name(file.name)) return bad_name("a file", file.name);
    if (!names.insert(file.name).second)
      return {errc::bad_input, concat({"two files are named ", file.name})};
    if (file.bytes > 1ULL << 40U || file.sha256.size() != 64 ||
        file.sha256.find_first_not_of("0123456789abcdef") != std::string::npos) {
      return {errc::bad_input, concat({file.name, " has no valid size or SHA-256"})};
    }
    if (file.signature.empty()) continue;
    if (const auto parsed = signature::parse(file.signature); !parsed)
      return {errc::bad_input, concat({"the signature of ", file.name, ": ", parsed.error().text})};
  }
  return {};
}

result<manifest> checked(manifest described) {
  if (!is_model_name(described.name)) return bad_name("a model", described.name);
  if (!is_plain_file_name(described.version)) return bad_name("a version", described.version);
  if (described.version == best_version || described.version == configured_version)
    return error{errc::bad_input, "the versions 'best' and 'configured' have a meaning already"};
  if (auto problem = check_files(described.files)) return problem;
  if (described.metadata.size() > 32)
    return error{errc::too_large, "metadata has 32 entries at most"};
  for (const auto& [key, value] : described.metadata) {
    if (!is_plain_file_name(key)) return bad_name("an entry of the metadata", key);
    if (value.size() > 256 || !is_printable_text(value))
      return error{errc::bad_input,
                   concat({"the metadata ", key, " is one line of 256 bytes at most"})};
  }
  if (described.metadata.contains("quality") && !described.quality())
    return error{errc::bad_input, "the quality of a version is a number"};
  return described;
}

}  // namespace

result<manifest> manifest::of(const model_version& model) {
  manifest out{.name = model.name, .version = model.version, .metadata = model.metadata};
  for (const model_file& each : model.files)
    out.files.push_back({each.name, each.bytes.size(), sha256_of(each.bytes), each.signature});
  return checked(std::move(out));
}

result<manifest> manifest::parse(std::string_view text) try {
  if (text.size() > max_bytes) return error{errc::too_large, "a manifest has 128 KiB at most"};
  if (auto excess = check_json_limits(text, {.max_depth = 4, .max_values = 200})) return excess;
  const auto tree = nlohmann::json::parse(text);
  if (tree.at("format") != format)
    return error{errc::bad_input, "the manifest has another format than 1; use a newer release"};
  manifest out{.name = tree.at("name"), .version = tree.at("version")};
  tree.at("metadata").get_to(out.metadata);
  for (const auto& each : tree.at("files")) {
    const auto& size = each.at("bytes");
    out.files.push_back({each.at("name"),
                         size.is_number_unsigned() ? size.get<std::uint64_t>() : ~0ULL,
                         each.at("sha256"), each.at("signature")});
  }
  return checked(std::move(out));
} catch (const nlohmann::json::exception& failure) {
  return error{errc::bad_input,
               concat({"this is no manifest of a model: ", clean_text(failure.what())})};
}

// Only the untrusted comment of a signature can be something else than UTF-8 without harm.
std::string manifest::text() const {
  nlohmann::ordered_json tree{
      {"format", format}, {"name", name}, {"version", version}, {"metadata", metadata}};
  for (const file& each : files) {
    tree["files"].push_back({{"name", each.name},
                             {"bytes", each.bytes},
                             {"sha256", each.sha256},
                             {"signature", each.signature}});
  }
  return tree.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::uint64_t manifest::total_bytes() const {
  std::uint64_t total = 0;
  for (const file& each : files) total += each.bytes;
  return total;
}

std::uint64_t manifest::fingerprint() const {
  const std::string hash = sha256_of(join(files, " ", &file::sha256));
  return parse_number<std::uint64_t>(std::string_view(hash).substr(0, 16), 16).value_or(0);
}

std::optional<double> manifest::quality() const {
  const auto found = metadata.find("quality");
  const auto value = found == metadata.end() ? std::nullopt : parse_number<double>(found->second);
  return value && std::isfinite(*value) ? value : std::nullopt;
}

std::string manifest::comment_of(std::size_t file_index) const {
  return concat({"troupe-model ", name, " ", version, " ", std::to_string(file_index + 1), "/",
                 std::to_string(files.size())});
}

result<model_files> manifest::match(std::vector<std::string> contents) const {
  if (contents.size() != files.size())
    return error{errc::bad_input, "files of the version are missing"};
  model_files out;
  for (std::size_t index = 0; index < files.size(); ++index) {
    const file& described = files[index];
    if (contents[index].size() != described.bytes ||
        sha256_of(contents[index]) != described.sha256) {
      return error{
          errc::bad_input,
          concat({described.name, " is damaged: its SHA-256 is not that of the manifest"})};
    }
    out.push_back({described.name, std::move(contents[index]), described.signature});
  }
  return out;
}

result<std::string> pack(const model_version& model) {
  // A module's own version is never added, but can be fetched.
  const bool is_own = model.version == configured_version;
  auto described =
      manifest::of({model.name, is_own ? "0" : model.version, model.files, model.metadata});
  if (!described) return described.error();
  std::string package = described->text() + '\n';
  for (const model_file& each : model.files) package += each.bytes;
  return package;
}

result<model_version> unpack(std::string_view package) {
  const std::size_t line_end = std::min(package.find('\n'), package.size());
  const auto described = manifest::parse(package.substr(0, line_end));
  if (!described) return described.error();
  if (package.size() != line_end + 1 + described->total_bytes())
    return error{errc::bad_input, "the files have another size than their manifest says"};
  package.remove_prefix(line_end + 1);
  std::vector<std::string> contents;
  for (const manifest::file& each : described->files) {
    contents.emplace_back(package.substr(0, each.bytes));
    package.remove_prefix(each.bytes);
  }
  auto files = described->match(std::move(contents));
  if (!files) return files.error();
  return model_version{described->name, described->version, *std::move(files), described->metadata};
}

}  // namespace troupe::models
