#include "runtime/http_client/request_text.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::http {
namespace {

bool is_alphanumeric_or(char c, std::string_view others) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         others.find(c) != std::string_view::npos;
}

// RFC 9110, section 5.6.2.
bool is_http_token(std::string_view text) {
  return !text.empty() &&
         std::ranges::all_of(text, [](char c) { return is_alphanumeric_or(c, "!#$%&'*+-.^_`|~"); });
}

// RFC 3986, sections 2.3 and 3.3.
constexpr std::string_view unreserved_marks = "-._~";
constexpr std::string_view path_marks = "-._~!$&'()*+,;=:@";

std::string encoded_except(std::string_view kept, std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    encoded += is_alphanumeric_or(c, kept) ? std::string{c}
                                           : std::string{'%', digits[byte / 16], digits[byte % 16]};
  }
  return encoded;
}

}  // namespace

error check_client_headers(const http_fields& headers) {
  const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 127; };
  for (const auto& [name, value] : headers) {
    if (!is_http_token(name))
      return {errc::bad_input, "the name of a header is one word, without a colon"};
    if (std::ranges::any_of(value, is_control))
      return {errc::bad_input,
              concat({"the header ", name, " has a line break or a control character"})};
    if (equal_ignoring_case(name, "Content-Length") ||
        equal_ignoring_case(name, "Transfer-Encoding"))
      return {errc::bad_input, concat({"the client sets the header ", name, " itself"})};
  }
  return {};
}

error check_client_request(const http_request& request) {
  if (!request.method.empty() && !is_http_token(request.method))
    return {errc::bad_input, "the method is one word, such as POST"};
  return check_client_headers(request.headers);
}

result<std::string> encoded_path(const http_request& request) {
  std::string_view rest = request.path;
  if (!rest.empty() && (!rest.starts_with('/') || rest.find('?') != std::string_view::npos))
    return error{errc::bad_input, "a path begins with /, and its query belongs in `parameters`"};
  std::string path;
  while (!rest.empty()) {
    std::string_view part = rest.substr(1, rest.find('/', 1) - 1);
    rest.remove_prefix(1 + part.size());
    const bool is_parameter = part.starts_with('{') && part.ends_with('}');
    if (is_parameter) part = request.path_parameter(part.substr(1, part.size() - 2)).value_or("");
    if (is_parameter && part.empty())
      return error{errc::bad_input,
                   "a part such as {id} of the path needs a value in `path_parameters`"};
    if (part == "." || part == "..")
      return error{errc::bad_input, "no part of a path may be . or .."};
    path.append("/").append(encoded_except(is_parameter ? unreserved_marks : path_marks, part));
  }
  return path;
}

std::string encoded_query(const http_fields& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters)
    query += concat({query.empty() ? "?" : "&", encoded_except(unreserved_marks, name), "=",
                     encoded_except(unreserved_marks, value)});
  return query;
}

}  // namespace troupe::http
