#pragma once

#include <troupe/grpc_status.hpp>
#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// What gRPC adds to HTTP/2 ("gRPC over HTTP2" in its documentation), for servers and clients.

namespace troupe::http {

/// The values of the header grpc-encoding. Its `deflate` is the format of zlib (RFC 1950), and never a raw stream.
enum class grpc_encoding : std::uint8_t { identity, gzip, deflate };

/// Returns `nullopt` for any other value.
[[nodiscard]] std::optional<grpc_encoding> parse_grpc_encoding(std::string_view header);

/// A message as it travels.
struct grpc_frame {
  std::string bytes = {};
  grpc_encoding encoding = grpc_encoding::identity;

  /// The size after `grpc_unpack`, which a gzip stream announces at its end. Deflate announces none, so for it
  /// this is the packed size.
  [[nodiscard]] std::uint64_t known_size() const noexcept;
};

/// Cuts the data of one stream into messages. Its memory grows with the bytes that have arrived, never
/// with a length that the peer announces.
class grpc_frame_reader {
 public:
  void add(std::string_view bytes);
  /// Returns `nullopt` while the next message is incomplete. Returns `too_large` as soon as it is known to
  /// have more than `max_bytes`, packed or not. Returns `bad_input` for an unknown flag, and for a compressed
  /// message if the stream has `declared` no compression.
  [[nodiscard]] result<std::optional<grpc_frame>> next(std::uint64_t max_bytes,
                                                       grpc_encoding declared);
  /// If this is not 0 at the end of the stream, a message was cut off.
  [[nodiscard]] std::size_t unread_bytes() const noexcept { return buffer_.size() - offset_; }

 private:
  std::string buffer_;
  std::size_t offset_ = 0;
};

/// Returns the message with its prefix of 5 bytes. Throws std::length_error from 2 GiB on.
[[nodiscard]] std::string grpc_pack(std::string_view message, bool with_gzip = false);
/// Returns the message, inflated if it is compressed, and never more than it announces. Returns `too_large`
/// once it inflates beyond `max_bytes`, and `bad_input` unless it is exactly one intact stream.
[[nodiscard]] result<std::string> grpc_unpack(grpc_frame frame, std::uint64_t max_bytes);

/// Reads the header grpc-timeout, such as "50m". What `duration` cannot hold becomes its maximum.
[[nodiscard]] std::optional<duration> parse_grpc_timeout(std::string_view text);
/// Writes it, rounded up to what 8 digits can say, and at least a nanosecond.
[[nodiscard]] std::string grpc_timeout_text(duration timeout);

/// Writes the header grpc-message, from the first 2 KiB of the text.
[[nodiscard]] std::string encode_grpc_message(std::string_view text);
/// Reads it. A percent sign without two digits stays as it is.
[[nodiscard]] std::string decode_grpc_message(std::string_view header);
/// Reads the header grpc-status. Anything but the 17 numbers is `unknown`.
[[nodiscard]] grpc_code parse_grpc_code(std::string_view header);
/// Whether a content-type is "application/grpc", with or without "+proto" and parameters.
[[nodiscard]] bool is_grpc_content_type(std::string_view header);

/// Returns metadata as headers: the values of names that end in "-bin" in base64. Returns `bad_input` for
/// a name that is reserved or has other characters than 0-9 a-z _ - . and for a text that is not printable.
[[nodiscard]] result<http_fields> encode_grpc_metadata(const http_fields& metadata);
/// Appends a header to metadata. A binary one may have up to 32 values. Returns false if it has more, or
/// if one is no base64.
[[nodiscard]] bool add_grpc_metadata(http_fields& metadata, std::string_view name,
                                     std::string_view value);

/// The HTTP status that stands for a code in metrics and logs.
[[nodiscard]] int equivalent_http_status(grpc_code code) noexcept;

}  // namespace troupe::http
