// The functions of the public interface (runtime/include/troupe/requests.hpp). A plain node does not link Protobuf.

#include <troupe/requests.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstring>

namespace troupe::detail {

namespace {

// The fields 1 and 2, each with a length (protobuf.dev/programming-guides/encoding).
constexpr char type_url_tag = 0x0A;
constexpr char any_value_tag = 0x12;
constexpr int tag_step = any_value_tag - type_url_tag;
constexpr std::string_view type_url_start = "type.googleapis.com/";

void begin_any_field(std::string& out, char tag, std::size_t size) {
  if (size == 0) return;
  out += tag;
  for (; size >= 0x80; size >>= 7U) out += static_cast<char>(size | 0x80U);
  out += static_cast<char>(size);
}

void append_any_field(std::string& out, char tag, std::string_view content) {
  begin_any_field(out, tag, content.size());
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

std::string named_message::prefix_of(std::string_view type) {
  std::string out;
  append_any_field(out, type_url_tag, concat({type_url_start, type}));
  return out;
}

void named_message::append_size(std::size_t size, std::string& out) {
  begin_any_field(out, any_value_tag, size);
}

std::optional<named_message> named_message::parse(std::string_view encoded) {
  named_message named;
  while (!encoded.empty()) {
    const char tag = encoded.front();
    const std::optional<std::string_view> content = take_any_field(encoded);
    if (!content || (tag != type_url_tag && tag != any_value_tag)) return std::nullopt;
    (tag == type_url_tag ? named.type : named.bytes) = *content;
  }
  if (const void* const slash =
          named.type.empty() ? nullptr : ::memrchr(named.type.data(), '/', named.type.size()))
    named.type = {static_cast<const char*>(slash) + 1, std::to_address(named.type.end())};
  return named.type.empty() ? std::nullopt : std::optional(named);
}

std::size_t named_message::index_among(std::span<const std::string> names) const {
  const auto found = std::ranges::find(names, type);
  if (found != names.end() && std::find(std::next(found), names.end(), type) == names.end())
    return static_cast<std::size_t>(found - names.begin());
  throw std::invalid_argument(
      found == names.end()
          ? concat({"the actor has no message of the type ", type.substr(0, 200),
                    ": it is of another class or release"})
          : concat({"two types of the actor travel as ", type, "; give each its own message"}));
}

std::string down_message::SerializeAsString() const {
  std::string out;
  char tag = type_url_tag;
  for (const std::string* field : {&key, &reason, &error_code, &error_text})
    append_any_field(out, std::exchange(tag, static_cast<char>(tag + tag_step)), *field);
  return out;
}

// A later release may add texts.
bool down_message::ParseFromString(const std::string& encoded) {
  *this = {};
  const std::array fields{&key, &reason, &error_code, &error_text};
  for (std::string_view rest = encoded; !rest.empty();) {
    const int offset = rest.front() - type_url_tag;
    const std::optional<std::string_view> content = take_any_field(rest);
    if (!content || offset < 0 || offset % tag_step != 0) return false;
    if (const auto index = static_cast<std::size_t>(offset / tag_step); index < fields.size())
      *fields[index] = *content;
  }
  return !reason.empty();
}

}  // namespace troupe::detail

namespace troupe {
namespace {

/// A name of a later release gives `last`.
template <class Enum>
Enum value_named(std::string_view name, Enum first, Enum last) {
  while (first != last && to_string(first) != name)
    first = static_cast<Enum>(static_cast<int>(first) + 1);
  return first;
}

}  // namespace

std::string_view to_string(end_reason reason) noexcept {
  constexpr std::array<std::string_view, 8> names{"finished",  "stopped",      "expired",
                                                  "failed",    "parent_ended", "link_ended",
                                                  "node_gone", "absent"};
  return names[std::min<std::size_t>(static_cast<std::size_t>(reason), names.size() - 1)];
}

std::string_view to_string(start_reason reason) noexcept {
  constexpr std::array<std::string_view, 4> names{"created", "loaded", "moved", "restarted"};
  return names[std::min<std::size_t>(static_cast<std::size_t>(reason), names.size() - 1)];
}

detail::down_message actor_down::to_proto() const {
  return {.key = key,
          .reason = std::string(to_string(reason)),
          .error_code = problem ? std::string(to_string(problem.code)) : std::string(),
          .error_text = problem.text};
}

actor_down actor_down::from_proto(const detail::down_message& message) {
  actor_down down{message.key,
                  value_named(message.reason, end_reason::finished, end_reason::absent)};
  if (!message.error_code.empty())
    down.problem = {value_named(message.error_code, errc::crashed, errc::internal),
                    message.error_text};
  return down;
}

}  // namespace troupe
