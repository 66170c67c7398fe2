#include "runtime/modules/serving/project_identity.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <stdexcept>

namespace troupe::serving {
namespace {

namespace fs = std::filesystem;
using http::sha256_hex;

fs::path folder_of(const fs::path& file) { return file.lexically_normal().parent_path(); }

std::string fingerprint_of_paths(const fs::path& source, const fs::path& folder) {
  return sha256_hex(concat({without_release(source), "\n", without_release(folder)}));
}

std::string fingerprint_of_file(const fs::path& file) {
  if (!fs::is_regular_file(file)) throw std::runtime_error(file.string() + " is no file");
  std::ifstream input(file, std::ios::binary);
  std::string hash;
  for (std::string piece(std::size_t{1} << 16U, '\0'); input;) {
    piece.resize(static_cast<std::size_t>(input.read(piece.data(), std::ssize(piece)).gcount()));
    hash = sha256_hex(concat({hash, piece}));
  }
  if (!input.eof()) throw std::runtime_error("cannot read " + file.string());
  return hash;
}

std::string fingerprint_of_folder(const fs::path& folder) {
  std::set<std::string> hashes;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder)) {
    if (entry.is_regular_file()) hashes.insert(fingerprint_of_file(entry));
  }
  return sha256_hex(join(hashes, "\n"));
}

// The code counts only without data, since projects often copy it from each other.
std::string fingerprint_of_content(const declaration& declared) {
  if (fs::is_directory(declared.data)) return fingerprint_of_folder(declared.data);
  if (!declared.data.empty()) return fingerprint_of_file(declared.data);
  if (declared.is_code_a_file()) return fingerprint_of_file(declared.code);
  std::string path = declared.code;
  std::ranges::replace(path, '.', '/');
  for (const std::string& file : {path + "/__init__.py", path + ".py"}) {
    if (fs::exists(file)) return fingerprint_of_file(file);
  }
  return sha256_hex(declared.code);  // The module is installed.
}

}  // namespace

// Deployment tools give each release a folder such as shop/releases/20260131.
std::string without_release(const fs::path& folder) {
  fs::path out;
  for (const fs::path& part : folder) {
    const bool has_digit = part.native().find_first_of("0123456789") != std::string::npos;
    out /= out.filename() == "releases" && has_digit ? fs::path("*") : part;
  }
  return out;
}

project_identity identify_project(const declaration& declared, const logger& log) {
  const bool is_module = !declared.code.empty() && !declared.is_code_a_file();
  const fs::path data_folder = folder_of(declared.data.empty() ? declared.code : declared.data);
  fs::path source = declared.code.empty() ? data_folder : folder_of(declared.code);
  project_identity out{clean_text(source.native())};
  if (!declared.code.empty()) source = fs::path(declared.code).lexically_normal();
  if (!data_folder.empty()) out.fingerprints.push_back(fingerprint_of_paths(source, data_folder));
  try {
    const fs::path working_folder = fs::current_path();
    if (is_module) out.folder = clean_text(working_folder.native());
    out.fingerprints.push_back(fingerprint_of_paths(source, working_folder));
    out.content = fingerprint_of_content(declared);
    out.fingerprints.push_back(out.content);
  } catch (const std::runtime_error& failure) {
    log.warn("project_files_unreadable",
             {{"service", declared.model.name}, {"reason", failure.what()}});
  }
  return out;
}

}  // namespace troupe::serving
