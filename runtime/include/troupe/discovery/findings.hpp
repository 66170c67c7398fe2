#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/ids.hpp>

namespace troupe {

// The results of the pipeline's stages. They are plain values. Once a stage has returned them they
// do not change, and all stages and results share them. `cut_short` means that the stage was
// stopped early and that this is its best result so far.

enum class content_kind : std::uint8_t {
  plain,
  text,
  compressed,
  encrypted,
  unknown,  // there are too few bytes to decide
};

[[nodiscard]] std::string_view to_string(content_kind kind) noexcept;

/// Statistics of one byte column: the bytes at `offset` of all messages that are long enough.
struct column_statistics {
  std::uint32_t offset = 0;
  std::uint64_t present = 0;   // messages that have this byte
  std::uint32_t distinct = 0;  // number of different values, 1..256
  double entropy = 0;          // bits, 0..8
  std::uint8_t most_common = 0;
  double most_common_share = 0;  // 0..1
  bool constant = false;         // one value in at least two messages
  bool enumerated = false;       // 2 to 16 values, and at most the square root of `present`
  bool counts_up = false;  // mostly increases from message to message of one flow and direction

  friend bool operator==(const column_statistics&, const column_statistics&) = default;
};

struct ngram {
  std::string bytes;
  std::uint64_t seen = 0;  // occurrences

  friend bool operator==(const ngram&, const ngram&) = default;
};

struct length_statistics {
  std::uint32_t minimum = 0;
  std::uint32_t median = 0;
  std::uint32_t p95 = 0;
  std::uint32_t maximum = 0;
  double mean = 0;
  std::uint32_t distinct = 0;

  friend bool operator==(const length_statistics&, const length_statistics&) = default;
};

/// The result of the statistics stage.
struct traffic_statistics {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  length_statistics length;
  double entropy = 0;          // bits per byte over all bytes, 0..8
  double printable_share = 0;  // of all bytes, 0..1
  std::array<std::uint64_t, 256> histogram{};
  content_kind content = content_kind::unknown;
  std::vector<std::string> content_evidence;
  std::vector<column_statistics> columns;  // at most the first 64 offsets
  std::vector<ngram> frequent;             // the longest and most frequent byte strings, at most 16
  std::vector<std::string> text_runs;      // some printable runs of at least 4 bytes, at most 16
  bool cut_short = false;

  friend bool operator==(const traffic_statistics&, const traffic_statistics&) = default;
};

/// One leaf of one parsed message.
struct parsed_field {
  std::uint32_t offset = 0;  // bytes from the start of the message
  std::uint32_t size = 0;
  field_kind kind = field_kind::opaque;
  byte_order order = byte_order::big;
  std::string path;  // "options[2].length"
  number_format number = {};

  friend bool operator==(const parsed_field&, const parsed_field&) = default;
};

/// The position in a message where the format did not fit, and the reason.
struct parse_error {
  std::uint32_t offset = 0;  // bytes from the start of the message
  std::string path;
  std::string reason;

  friend bool operator==(const parse_error&, const parse_error&) = default;
};

/// One message, divided into leaves. The leaves cover every byte exactly once, even if the format
/// did not fit.
struct parsed_message {
  std::uint32_t type = 0;  // index into format::types
  bool known_type = true;  // false: the selector does not know the keyword values of this message
  std::vector<parsed_field> fields;
  std::optional<parse_error> error;

  friend bool operator==(const parsed_message&, const parsed_message&) = default;
};

/// The result of the parser stage: how well the format fits the traffic that it was inferred from.
struct parse_report {
  struct failed_message {
    std::uint32_t message = 0;  // index into traffic_group::messages
    parse_error error;

    friend bool operator==(const failed_message&, const failed_message&) = default;
  };

  std::uint64_t messages = 0;
  std::uint64_t parsed = 0;    // messages without a parse error
  std::uint64_t fields = 0;    // number of leaves in all messages
  double explained_share = 0;  // 0..1, bytes in leaves that are neither opaque nor unparsed
  std::vector<std::uint64_t> per_type;   // number of messages by type
  std::vector<failed_message> failures;  // the first 32
  bool cut_short = false;

  friend bool operator==(const parse_report&, const parse_report&) = default;
};

/// The protocol name of one flow or group, or an abstention.
struct verdict {
  struct candidate {
    std::string label;
    double confidence = 0;

    friend bool operator==(const candidate&, const candidate&) = default;
  };

  /// What a label rests on.
  enum class source : std::uint8_t {
    payload,
    payload_and_port,  // the payload alone would not have given this label
    header,            // see `flow::declared`
    own_name,          // taught by `troupe train classifier --add`
  };

  std::optional<std::string> label;  // `nullopt`: the classifier abstains
  double confidence = 0;  // calibrated probability that the best candidate is right, 0..1
  std::vector<candidate> candidates;  // the best three, best first; also present for an abstention
  std::uint32_t segments_used = 0;    // number of payload packets that were read
  std::uint32_t packets_used = 0;  // position in the flow of the last packet that was read, from 1
  std::vector<std::string> evidence;  // for example "first message begins 16 03 01"
  source named_by = source::payload;

  friend bool operator==(const verdict&, const verdict&) = default;
};

/// Returns "payload", "payload and port", "header" or "own name".
[[nodiscard]] std::string_view to_string(verdict::source source) noexcept;

/// The result of the classifier stage.
struct classification {
  verdict overall;             // for all flows of the group together
  std::vector<verdict> flows;  // one for each of traffic_group::flows
  std::string model;           // name and version of the model
  bool cut_short = false;

  friend bool operator==(const classification&, const classification&) = default;
};

/// How strictly messages are validated. Each level includes all checks of the levels before it.
enum class validation_level : std::uint8_t {
  basic,       // lengths: every message has exactly the bytes that its format requires
  standard,    // kinds and enumerations: the values are among the known ones
  strict,      // relations: length, count and checksum fields match what they cover
  enterprise,  // order: counters continue, and message types follow each other as observed
};

[[nodiscard]] std::string_view to_string(validation_level level) noexcept;

struct violation {
  std::uint32_t message = 0;  // index into traffic_group::messages
  std::uint32_t offset = 0;   // bytes from the start of the message
  validation_level level = validation_level::basic;
  std::string path;    // path of the field
  std::string reason;  // for example "length says 40 bytes, 38 follow"

  friend bool operator==(const violation&, const violation&) = default;
};

/// The result of the validator stage.
struct validation {
  validation_level level = validation_level::standard;
  std::uint64_t messages = 0;
  std::uint64_t valid = 0;
  // Valid messages that are unlike all known ones, where new ones are expected.
  std::uint64_t unfamiliar = 0;
  std::array<std::uint64_t, 4> violations_by_level{};
  std::vector<violation> violations;  // the first 64
  bool cut_short = false;

  friend bool operator==(const validation&, const validation&) = default;
};

/// The stages of the pipeline, in the order in which they can use each other's results.
enum class stage_id : std::uint8_t { statistics, grammar, parser, classifier, validator };

inline constexpr std::array all_stages{stage_id::statistics, stage_id::grammar, stage_id::parser,
                                       stage_id::classifier, stage_id::validator};

[[nodiscard]] std::string_view to_string(stage_id stage) noexcept;

/// All results so far for one traffic group. A pointer is null if its stage has no result. Each
/// stage copies this struct (five pointers) and adds its own result.
struct findings {
  std::shared_ptr<const traffic_statistics> stats;
  std::shared_ptr<const format> grammar;
  std::shared_ptr<const parse_report> parse;
  std::shared_ptr<const classification> protocol;
  std::shared_ptr<const validation> validity;

  friend bool operator==(const findings&, const findings&) = default;
};

}  // namespace troupe
