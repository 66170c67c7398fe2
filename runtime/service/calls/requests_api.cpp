// The functions of the public interface (runtime/include/troupe/requests.hpp). A plain node does not link Protobuf.

#include <troupe/requests.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::detail {

namespace {

// The fields 1 and 2, each with a length (protobuf.dev/programming-guides/encoding).
constexpr char type_url_tag = 0x0A;
constexpr char any_value_tag = 0x12;

void append_any_field(std::string& out, char tag, std::string_view content) {
  if (content.empty()) return;
  out += tag;
  std::size_t size = content.size();
  for (; size >= 0x80; size >>= 7U) out += static_cast<char>(size | 0x80U);
  out += static_cast<char>(size);
  out += content;
}

/// Removes the first field from `rest`, and returns its content.
std::optional<std::string_view> take_any_field(std::string_view& rest) {
  std::uint64_t size = 0;
  for (std::size_t index = 1; index <= 5 && index < rest.size(); ++index) {
    const auto byte = static_cast<unsigned char>(rest[index]);
    size |= std::uint64_t{byte & 0x7FU} << (7 * (index - 1));
    if (byte >= 0x80) continue;
    if (size >= rest.size() - index) break;
    return std::exchange(rest, rest.substr(index + 1 + size)).substr(index + 1, size);
  }
  return std::nullopt;
}

}  // namespace

std::string named_message::SerializeAsString() const {
  std::string out;
  append_any_field(out, type_url_tag, concat({"type.googleapis.com/", type}));
  append_any_field(out, any_value_tag, bytes);
  return out;
}

bool named_message::ParseFromString(const std::string& encoded) {
  *this = {};
  for (std::string_view rest = encoded; !rest.empty();) {
    const char tag = rest.front();
    const std::optional<std::string_view> content = take_any_field(rest);
    if (!content || (tag != type_url_tag && tag != any_value_tag)) return false;
    if (tag == type_url_tag) type = content->substr(content->rfind('/') + 1);
    if (tag == any_value_tag) bytes = *content;
  }
  return !type.empty();
}

std::size_t named_message::index_among(std::span<const std::string> names) const {
  const auto count = std::ranges::count(names, type);
  if (count == 1) return static_cast<std::size_t>(std::ranges::find(names, type) - names.begin());
  throw std::invalid_argument(
      count == 0
          ? concat({"this release of the actor has no message of the type ", type.substr(0, 200)})
          : concat({"two types of the actor travel as ", type, "; give each its own message"}));
}

}  // namespace troupe::detail
