// How commands open the files that people give them: "-" is the standard input, one layer of gzip, zstd or xz
// is unpacked, and text is UTF-8. The content decides, and never the name.
#pragma once

#include <troupe/tables/saved_text.hpp>
#include "actors/files/byte_source.hpp"

namespace troupe::ingest {

struct input_limits {
  std::uint64_t max_bytes = 0;  // before and after unpacking; 0 means no limit
  /// If true, the input ends once it has unpacked to more than 8 MiB and 1,000 times its size.
  bool limits_expansion = true;
};

struct unpacked_input {
  std::unique_ptr<byte_reader> reader;
  std::string_view packing = {};  // "gzip", "zstd", "xz", or empty
};

/// Returns the path, or "standard input" for "-".
[[nodiscard]] std::string name_of_input(const std::string& path);

/// Returns the name of the archive or compression that the reader's next bytes begin, or "". It also knows
/// those that `unpack` leaves as they are.
[[nodiscard]] std::string_view packing_of(byte_reader& reader);

[[nodiscard]] unpacked_input unpack(std::unique_ptr<byte_source> source,
                                    const input_limits& limits = {});

/// Returns a reader that gives the text as `tables::decode_text` does. If that finds an error, the reader ends before
/// the byte in question, and the error is its problem. For a cut character, that ends with "ends in the middle".
[[nodiscard]] std::unique_ptr<byte_reader> decode_text(std::unique_ptr<byte_reader> reader);

/// Returns a whole file as `tables::decode_text` does, unless it unpacks to more than `max_bytes`. `kind`
/// is what the error calls such files. Errors begin with `name_of_input`.
[[nodiscard]] result<std::string> read_text_input(const std::string& path, std::size_t max_bytes,
                                                  std::string_view kind);

}  // namespace troupe::ingest
