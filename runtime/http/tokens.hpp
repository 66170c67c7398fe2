#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::http {

/// What a token allows, and the name under which its requests are logged.
struct token_owner {
  http_access role = http_access::viewer;
  std::string name;
  std::vector<std::string> projects = {};  // to which it is limited; empty means all

  friend bool operator==(const token_owner&, const token_owner&) = default;
};

/// The tokens that a node accepts. It keeps only their SHA-256 hashes. Tokens are long and random, so
/// they need no salt, and the time of a lookup reveals nothing that helps to find one.
class token_set {
 public:
  void add(std::string_view token, token_owner owner);
  /// Adds the lines `<role> <SHA-256 in hexadecimal> <name>`. That of a limited token begins with
  /// `#v2 projects=a,b `: a release that knows no limits takes it for a comment, and rejects the token.
  /// Empty lines and others that begin with # are skipped. The error names `file` and the line, and
  /// never repeats its content.
  [[nodiscard]] error add_hashes(const std::string& lines, const std::string& file);

  /// Returns the owner of the token in an Authorization header, or null if it has no known one.
  [[nodiscard]] const token_owner* find(std::string_view header) const;
  [[nodiscard]] std::size_t size() const noexcept { return owners_.size(); }

  friend bool operator==(const token_set&, const token_set&) = default;

 private:
  std::map<std::string, token_owner> owners_;  // by hash
};

/// Returns `nullopt` unless the name is viewer, operator or admin.
[[nodiscard]] std::optional<http_access> role_named(std::string_view name);

/// The SHA-256 hash in hexadecimal digits, as `sha256sum` prints it.
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

// A node has two files. `token_file` contains the token of the administrator. The file beside it,
// whose name ends in ".hashes", contains the hashes of all other tokens.

[[nodiscard]] std::string hashes_file_of(const std::string& token_file);

/// Writes a new token to a file that only its owner can read, unless the file exists. Creates missing
/// folders. Returns whether it has written one.
[[nodiscard]] result<bool> create_token_file(const std::string& token_file);

/// Reads both files. That of the hashes may be missing. Without a name, the set is empty.
[[nodiscard]] result<token_set> load_tokens(const std::string& token_file);

/// Returns a new token, and adds its hash to the file of hashes.
[[nodiscard]] result<std::string> issue_token(const std::string& token_file,
                                              const token_owner& owner);

}  // namespace troupe::http
