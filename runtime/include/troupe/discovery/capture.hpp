#pragma once

#include <cstdint>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include <functional>
#include <troupe/discovery/traffic.hpp>
#include <troupe/error.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// What the user knows of a log. The texts are the values of the options in docs/guides/inputs.md. What is
/// empty is learnt from the log. Captures are affected by `framing` and `tls_keys` only.
struct log_options {
  std::string columns = {};     // "time,id,length,data"
  std::string encoding = {};    // "hex", "decimal", "bits", "base64" or "pulses"
  std::string time_unit = {};   // "ns", "us", "ms", "s", "min", "h" or "days"
  std::string date_order = {};  // of a table: "dmy", "mdy" or "ymd"
  /// If true, no lines or datagrams are joined or split into frames, and no line is dropped as a repetition.
  bool keeps_lines = false;
  /// How streams are cut into frames; see docs/guides/framing.md. In a capture it cuts the innermost messages.
  std::string framing = {};
  /// The text of a TLS key log, as programs write it to $SSLKEYLOGFILE. No result contains any of it.
  std::string tls_keys = {};
  /// The key of a JSON file whose values are the messages, or "*" for all keys.
  std::string data_key = {};
};

/// Limits on the memory and the effort of reading one input.
struct ingest_options {
  /// Messages kept per traffic group. If there are more, a random sample of them is kept.
  std::uint64_t group_budget_bytes = 64ULL << 20U;
  std::uint32_t group_budget_messages = 100'000;
  /// Out-of-order bytes held per TCP stream.
  std::uint64_t stream_budget_bytes = 1ULL << 20U;
  /// Length of one message. Longer messages are truncated, and the rest is counted as unused.
  std::uint32_t message_limit_bytes = 64U << 10U;
  /// Seed of the random sampling.
  std::uint64_t seed = 0;
  /// Traffic groups. If there are more, the smallest ones are only counted.
  std::uint32_t groups_limit = 1024;
  /// Flows. Packets of further flows are only counted.
  std::uint32_t flows_limit = 65'536;
  /// Messages kept in all groups together.
  std::uint64_t total_budget_bytes = 64ULL << 20U;
  /// Applies to each of these sums over all flows: stream bytes that wait for a framing rule,
  /// out-of-order bytes, and incomplete messages.
  std::uint64_t held_budget_bytes = 16ULL << 20U;
  /// First payload packets kept for the classifier (`flow::opening`), of all flows together.
  std::uint64_t opening_budget_bytes = 24ULL << 20U;
  /// Length of the input after decompression; 0 means no limit.
  std::uint64_t input_limit_bytes = 0;
  /// If false, the groups of a capture have flows and openings but no messages. That is enough to name
  /// protocols, and faster.
  bool keeps_messages = true;
  /// A wrong value is the error `bad_config`.
  log_options log = {};
  /// If true, the messages within TLS, HTTP, WebSocket, MQTT, zlib, gzip and base64 become further groups; see
  /// docs/guides/layers.md. They have the budgets above a second time.
  bool opens_layers = true;
};

struct ingest_result {
  std::vector<traffic_group_ptr> groups;  // most messages first; then those within them
  ingest_report report;
};

/// Reads a capture or a log in any form of docs/guides/inputs.md, plain or in gzip, zstd or xz, on
/// the calling thread. The format is recognised by the content, not by the file name. `path` "-" is
/// the standard input. Memory stays within the options, whatever the size of the file.
///
/// Returns an error only if nothing could be used; its text begins with the path or "standard
/// input". Input that is missing from a result is listed in its report and in its groups. When
/// `stop` is requested, for example by `on_progress`, reading ends there, and the report's
/// `problem` says so.
[[nodiscard]] result<ingest_result> read_capture(const std::string& path,
                                                 const ingest_options& options = ingest_options(),
                                                 const progress_callback& on_progress = {},
                                                 const std::stop_token& stop = {});

/// Does the same for bytes in memory. `name` replaces the path: errors begin with it, and a group
/// of the messages of a log is named after it.
[[nodiscard]] result<ingest_result> read_capture(std::span<const std::uint8_t> bytes,
                                                 const std::string& name,
                                                 const ingest_options& options = ingest_options());

/// Returns the transport of a group's flows under the name that nDPI uses: "TCP", "UDP", "ESP",
/// "ICMP", "IP/89", "Ethernet".
[[nodiscard]] std::string transport_name(const traffic_group& group);

}  // namespace troupe
