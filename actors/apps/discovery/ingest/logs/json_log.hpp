// JSON documents, and JSON lines with other keys than those that `troupe messages` writes.
#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Returns null unless a key of the lines says by its name that it has bytes, or --data-key does.
[[nodiscard]] parser_ptr make_json_lines(sample_lines sample, const parser_options& options = {});

/// Reads JSON whose values take several lines or have many messages. `add` takes the text in pieces of any size,
/// and ignores the number.
class json_document_parser : public log_parser {
 public:
  /// The number of lines that have begun.
  [[nodiscard]] virtual std::uint64_t lines() const = 0;
  /// Why the rest of the text is not read, and where; empty while it is.
  [[nodiscard]] virtual std::string problem() const = 0;
};

struct json_document_choice {
  std::unique_ptr<json_document_parser> parser = {};
  bool needs_more_text = false;  // It is JSON so far, but no key had bytes yet.
  std::string doubt = {};        // what to tell the user if this JSON is then read as a log
  std::string excess = {};       // the limit that it exceeds, if any
  std::string damage = {};       // the error of syntax in JSON that has messages, if any
};

/// The parser must be given all text, including that of the sample.
[[nodiscard]] json_document_choice choose_json_document(std::string_view sample,
                                                        const parser_options& options = {});

}  // namespace troupe::logs
