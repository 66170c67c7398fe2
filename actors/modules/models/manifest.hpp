#pragma once

#include <troupe/models.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::models {

/// Describes one version of a model. As text it is one line of JSON:
///
///   {"format":1,"name":"classifier","version":"2.0","metadata":{},
///    "files":[{"name":"a.model","bytes":9,"sha256":"...","signature":"..."}]}
struct manifest {
  static constexpr std::uint32_t format = 1;
  static constexpr std::size_t max_bytes = 128U << 10U;
  static constexpr std::size_t max_files = 8;

  struct file {
    std::string name;
    std::uint64_t bytes = 0;
    std::string sha256;
    std::string signature = {};

    friend bool operator==(const file&, const file&) = default;
  };

  std::string name;
  std::string version;
  std::vector<file> files = {};
  std::map<std::string, std::string> metadata = {};

  /// Both check all names and limits.
  [[nodiscard]] static result<manifest> of(const model_version& model);
  [[nodiscard]] static result<manifest> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  [[nodiscard]] std::uint64_t total_bytes() const;
  /// Differs for versions with other bytes.
  [[nodiscard]] std::uint64_t fingerprint() const;
  [[nodiscard]] std::optional<double> quality() const;
  /// The trusted comment that binds the signature of a file to its place in this version.
  [[nodiscard]] std::string comment_of(std::size_t file_index) const;

  /// Joins the described files with their bytes, unless one has another size or hash.
  [[nodiscard]] result<model_files> match(std::vector<std::string> contents) const;

  friend bool operator==(const manifest&, const manifest&) = default;
};

/// How a version travels over HTTP: its manifest, a line end, and its files one after the other.
[[nodiscard]] result<std::string> pack(const model_version& model);
/// Checks sizes and hashes, but no signature.
[[nodiscard]] result<model_version> unpack(std::string_view package);

}  // namespace troupe::models
