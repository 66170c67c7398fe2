#include "runtime/grpc/grpc_wire.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "messages/codecs/base64.hpp"
#include "messages/codecs/deflate.hpp"
#include "messages/codecs/percent.hpp"

namespace troupe {
namespace {

struct grpc_code_row {
  std::string_view name;
  int http_status;
};

constexpr std::array<grpc_code_row, 17> grpc_code_rows{{{"OK", 200},
                                                        {"CANCELLED", 499},
                                                        {"UNKNOWN", 500},
                                                        {"INVALID_ARGUMENT", 400},
                                                        {"DEADLINE_EXCEEDED", 504},
                                                        {"NOT_FOUND", 404},
                                                        {"ALREADY_EXISTS", 409},
                                                        {"PERMISSION_DENIED", 403},
                                                        {"RESOURCE_EXHAUSTED", 429},
                                                        {"FAILED_PRECONDITION", 400},
                                                        {"ABORTED", 409},
                                                        {"OUT_OF_RANGE", 400},
                                                        {"UNIMPLEMENTED", 501},
                                                        {"INTERNAL", 500},
                                                        {"UNAVAILABLE", 503},
                                                        {"DATA_LOSS", 500},
                                                        {"UNAUTHENTICATED", 401}}};

const grpc_code_row& row_of(grpc_code code) noexcept {
  const auto index = static_cast<std::size_t>(code);
  return grpc_code_rows.at(index < grpc_code_rows.size() ? index : 2);
}

}  // namespace

std::string_view to_string(grpc_code code) noexcept { return row_of(code).name; }

grpc_code grpc_code_of(errc code) noexcept {
  switch (code) {
    case errc::none: return grpc_code::ok;
    // Clients retry this one, at another node if they know one.
    case errc::overloaded:
    case errc::unavailable:
    case errc::stopping: return grpc_code::unavailable;
    case errc::rate_limited:
    case errc::too_large: return grpc_code::resource_exhausted;
    case errc::deadline_exceeded: return grpc_code::deadline_exceeded;
    case errc::cancelled: return grpc_code::cancelled;
    case errc::bad_input: return grpc_code::invalid_argument;
    case errc::poisoned: return grpc_code::failed_precondition;
    case errc::fenced: return grpc_code::aborted;
    case errc::crashed:
    case errc::bad_config:
    case errc::statistics_failed:
    case errc::grammar_failed:
    case errc::parser_failed:
    case errc::classifier_failed:
    case errc::validator_failed:
    case errc::internal: break;
  }
  return grpc_code::internal;
}

namespace http {
namespace {

constexpr std::size_t grpc_prefix_bytes = 5;
constexpr std::array<std::pair<char, duration>, 6> timeout_units{
    {{'n', std::chrono::nanoseconds(1)},
     {'u', std::chrono::microseconds(1)},
     {'m', std::chrono::milliseconds(1)},
     {'S', std::chrono::seconds(1)},
     {'M', std::chrono::minutes(1)},
     {'H', std::chrono::hours(1)}}};

template <class Iterator>
std::uint64_t number_of_four_bytes(Iterator highest) {
  std::uint64_t number = 0;
  for (int count = 0; count < 4; ++count)
    number = number << 8U | static_cast<std::uint8_t>(*highest++);
  return number;
}

error message_too_large(std::uint64_t size, std::uint64_t max_bytes) {
  return {errc::too_large, concat({"a message has ", std::to_string(size), " bytes, and at most ",
                                   std::to_string(max_bytes), " are allowed"})};
}

// HTTP/2 forbids the headers of a connection, and gRPC sets the others itself.
bool is_metadata_name(std::string_view name) {
  constexpr std::array reserved{"connection",        "content-length",
                                "content-type",      "host",
                                "keep-alive",        "te",
                                "transfer-encoding", "upgrade",
                                "proxy-connection",  "grpc-status",
                                "grpc-message",      "grpc-timeout",
                                "grpc-encoding",     "grpc-accept-encoding"};
  return !name.empty() && std::ranges::find(reserved, name) == reserved.end() &&
         name.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz_-.") ==
             std::string_view::npos;
}

}  // namespace

std::optional<grpc_encoding> parse_grpc_encoding(std::string_view header) {
  if (header == "identity") return grpc_encoding::identity;
  if (header == "gzip") return grpc_encoding::gzip;
  if (header == "deflate") return grpc_encoding::deflate;
  return std::nullopt;
}

std::uint64_t grpc_frame::known_size() const noexcept {
  return encoding == grpc_encoding::gzip && bytes.size() >= 4 ? number_of_four_bytes(bytes.rbegin())
                                                              : bytes.size();
}

void grpc_frame_reader::add(std::string_view bytes) {
  if (offset_ >= unread_bytes()) buffer_.erase(0, std::exchange(offset_, 0));
  buffer_.append(bytes);
}

result<std::optional<grpc_frame>> grpc_frame_reader::next(std::uint64_t max_bytes,
                                                          grpc_encoding declared) {
  const std::string_view unread = std::string_view(buffer_).substr(offset_);
  if (unread.size() < grpc_prefix_bytes) return std::optional<grpc_frame>();
  if (unread[0] != 0 && unread[0] != 1)
    return error{errc::bad_input, "the first byte of a message's prefix must be 0 or 1"};
  const bool is_compressed = unread[0] == 1;
  if (is_compressed && declared == grpc_encoding::identity)
    return error{errc::bad_input, "a compressed message needs the header grpc-encoding"};
  const std::uint64_t size = number_of_four_bytes(unread.begin() + 1);
  if (size > max_bytes) return message_too_large(size, max_bytes);
  if (unread.size() - grpc_prefix_bytes < size) return std::optional<grpc_frame>();
  grpc_frame frame{std::string(unread.substr(grpc_prefix_bytes, size)),
                   is_compressed ? declared : grpc_encoding::identity};
  if (frame.known_size() > max_bytes) return message_too_large(frame.known_size(), max_bytes);
  offset_ += grpc_prefix_bytes + size;
  if (offset_ >=
      unread_bytes()) {  // A long stream does not keep the memory of its largest message.
    buffer_.erase(0, std::exchange(offset_, 0));
    buffer_.shrink_to_fit();
  }
  return std::optional(std::move(frame));
}

std::string grpc_pack(std::string_view message, bool with_gzip) {
  if (message.size() > INT32_MAX) throw std::length_error("a message of gRPC has less than 2 GiB");
  std::string out(grpc_prefix_bytes, '\0');
  if (with_gzip) {
    out[0] = 1;
    codecs::append_gzip(out, message);
  } else {
    out.append(message);
  }
  const std::size_t size = out.size() - grpc_prefix_bytes;
  for (std::size_t index = 1; index < grpc_prefix_bytes; ++index)
    out[index] = static_cast<char>(size >> (32 - 8 * index) & 255U);
  return out;
}

result<std::string> grpc_unpack(grpc_frame frame, std::uint64_t max_bytes) {
  if (frame.encoding == grpc_encoding::identity) return std::move(frame.bytes);
  const bool is_gzip = frame.encoding == grpc_encoding::gzip;
  const error broken{errc::bad_input, concat({"a compressed message is not one intact ",
                                              is_gzip ? "gzip" : "zlib", " stream"})};
  constexpr std::uint64_t max_deflate_ratio = 1032;
  if (frame.known_size() > frame.bytes.size() * max_deflate_ratio) return broken;
  if (frame.known_size() > max_bytes) return message_too_large(frame.known_size(), max_bytes);
  codecs::inflated message =
      is_gzip ? codecs::inflate(frame.bytes, codecs::deflate_format::gzip, frame.known_size())
              : codecs::inflate(frame.bytes, codecs::deflate_format::zlib, max_bytes);
  if (!is_gzip && message.status == codecs::inflate_status::too_large) {
    return error{errc::too_large, concat({"a message inflates to more than the ",
                                          std::to_string(max_bytes), " bytes that are allowed"})};
  }
  if (message.status != codecs::inflate_status::complete ||
      message.consumed_bytes != frame.bytes.size())
    return broken;
  return std::move(message.bytes);
}

std::optional<duration> parse_grpc_timeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  const auto count = parse_number<std::uint32_t>(text.substr(0, text.size() - 1));
  for (const auto& [letter, unit] : timeout_units) {
    if (count && letter == text.back())
      return *count > duration::max() / unit ? duration::max() : *count * unit;
  }
  return std::nullopt;
}

std::string grpc_timeout_text(duration timeout) {
  std::string text;
  for (const auto& [letter, unit] : timeout_units) {
    text = std::to_string((std::max(timeout, duration{1}) - duration{1}) / unit + 1) + letter;
    if (text.size() <= 9) break;
  }
  return text;
}

std::string encode_grpc_message(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  // Three times that stays below the 8 KiB of headers that clients accept.
  std::size_t size = std::min<std::size_t>(text.size(), 2048);
  while (size > 0 && size < text.size() && (static_cast<std::uint8_t>(text[size]) & 0xC0U) == 0x80U)
    --size;
  std::string header;
  for (std::size_t index = 0; index < size; ++index) {
    const auto byte = static_cast<std::uint8_t>(text[index]);
    // HTTP/2 allows no space at either end of a value.
    const bool is_outer_space = byte == ' ' && (index == 0 || index + 1 == size);
    if (is_printable(byte) && byte != '%' && !is_outer_space) {
      header += text[index];
    } else {
      header.append({'%', digits[byte / 16U], digits[byte % 16U]});
    }
  }
  return header;
}

std::string decode_grpc_message(std::string_view header) {
  return codecs::decode_percent_leniently(header);
}

grpc_code parse_grpc_code(std::string_view header) {
  const std::uint32_t number = parse_number<std::uint32_t>(header).value_or(UINT32_MAX);
  return number < grpc_code_rows.size() ? static_cast<grpc_code>(number) : grpc_code::unknown;
}

bool is_grpc_content_type(std::string_view header) {
  if (header == "application/grpc") return true;
  const std::string_view type = trimmed(header.substr(0, header.find(';')));
  return equal_ignoring_case(type, "application/grpc") ||
         equal_ignoring_case(type, "application/grpc+proto");
}

result<http_fields> encode_grpc_metadata(const http_fields& metadata) {
  http_fields headers;
  for (const auto& [name, value] : metadata) {
    if (!is_metadata_name(name)) {
      return error{errc::bad_input, concat({"metadata '", name,
                                            "': the name is reserved, or has other characters "
                                            "than 0-9 a-z _ - and ."})};
    }
    const bool is_binary = name.ends_with("-bin");
    if (!is_binary && !std::ranges::all_of(value, is_printable)) {
      return error{errc::bad_input,
                   concat({"metadata '", name,
                           "': the value is not printable ASCII; let the name end in -bin"})};
    }
    headers.emplace_back(
        name, is_binary ? codecs::encode_base64(value, false) : std::string(trimmed(value)));
  }
  return headers;
}

bool add_grpc_metadata(http_fields& metadata, std::string_view name, std::string_view value) {
  if (!name.ends_with("-bin")) {
    metadata.emplace_back(name, value);
    return true;
  }
  // Each value repeats the name, so their number has a limit.
  if (std::ranges::count(value, ',') >= 32) return false;
  for (std::size_t start = 0; start <= value.size();) {
    const std::size_t end = std::min(value.find(',', start), value.size());
    auto bytes = codecs::decode_base64(trimmed(value.substr(start, end - start)));
    if (!bytes) return false;
    metadata.emplace_back(name, *std::move(bytes));
    start = end + 1;
  }
  return true;
}

int equivalent_http_status(grpc_code code) noexcept { return row_of(code).http_status; }

}  // namespace http
}  // namespace troupe
