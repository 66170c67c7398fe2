#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include <troupe/error.hpp>
#include <troupe/result.hpp>

namespace troupe::grammar {

struct labelled_field {
  std::uint32_t offset = 0;  // in its message
  std::uint32_t size = 0;    // bytes
  std::string name;
  std::string type;                      // "gap" if only the edges of these bytes are known
  std::optional<byte_order> order = {};  // of a number, if it is known
};

/// Messages of one protocol and their true fields.
struct labelled_protocol {
  traffic_group traffic;                            // its name is that of the protocol
  std::vector<std::vector<labelled_field>> fields;  // by message; ascending and without holes
  std::vector<std::string> types = {};  // by message; empty texts if they are not labelled

  /// Appends a message. `origin` gives its flow, direction and time.
  void add(message origin, std::span<const std::uint8_t> bytes, std::vector<labelled_field> labels,
           std::string type);
};

/// Reads JSONL with one message per line:
///
///   {"hex": "0a0b", "direction": "c2s" | "s2c", "t": seconds, "flow": number, "message_type": text,
///    "fields": [{"offset": bytes, "length": bytes, "name": text, "type": text}, ...]}
///
/// The fields are in ascending order and cover the whole message. "message_type" may be missing. Other keys and empty lines are
/// ignored. The error names the line and what is wrong with it. Text without a message is an error
/// too.
[[nodiscard]] result<labelled_protocol> read_labelled_protocol(std::string_view text,
                                                               const std::string& name);

/// Reads the same from a file, plain or gzip-compressed. The protocol has the name of the file up
/// to the first dot. The error also names the path.
[[nodiscard]] result<labelled_protocol> load_labelled_protocol(const std::string& path);

/// Reads all `*.jsonl` and `*.jsonl.gz` files of a folder in the order of their names. Returns the
/// first error. It is also an error if there are no such files, or two of the same protocol.
[[nodiscard]] result<std::vector<labelled_protocol>> load_labelled_protocols(
    const std::string& folder);

}  // namespace troupe::grammar
