#pragma once

#include <troupe/result.hpp>

#include <string>

namespace troupe::http {

/// Reads a token from a file and removes the white space around it. The token must have 16 to 1024
/// visible ASCII characters. `key` is the configuration key that names the file, for the error.
[[nodiscard]] result<std::string> read_token(const std::string& file, const std::string& key);

/// How many tokens the file of `http.token_file` has.
[[nodiscard]] result<std::size_t> count_tokens(const std::string& path);

}  // namespace troupe::http
