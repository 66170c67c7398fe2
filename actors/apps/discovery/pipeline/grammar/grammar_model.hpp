#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/grammar/network.hpp"

namespace troupe::grammar {

/// What `troupe train grammar` has learnt. It has nothing specific to one protocol.
struct grammar_model {
  std::string name;  // with its version: "grammar 3"
  network keywords;  // from `keyword_evidence` to the log-odds of a keyword
  /// From `column_evidence` to `column_prediction`. There is at least one. They differ only by the random
  /// numbers of their training.
  std::vector<network> fields;

  friend bool operator==(const grammar_model&, const grammar_model&) = default;
};

// A grammar model is a text file with these lines:
//
//   troupe grammar model 3           the layout
//   name grammar 3
//   keywords 32 2                    channels and layers of the network for keywords
//   weights 0.25 -0.0312 ...         each the shortest decimal that gives the same float
//   fields 40 5                      these two lines for each network for fields
//   weights ...
//   xxh3 0123456789abcdef            XXH3-64 of all bytes before this line

/// The layout that is written, and the only one that can be read.
inline constexpr std::uint32_t grammar_model_layout = 3;

/// Larger files are rejected.
inline constexpr std::uint64_t grammar_model_limit_bytes = 2ULL << 20U;

/// The largest absolute value of a weight.
inline constexpr float max_weight = 100;

/// Returns whether `text` can be the name of a model: one line of 1 to 100 bytes.
[[nodiscard]] bool is_model_name(std::string_view text);

/// Returns the text of the model file. `is_model_name(model.name)` must hold.
[[nodiscard]] std::string encode_grammar_model(const grammar_model& model);

/// Reads the text of a model file. The error for foreign, damaged or incomplete text says what is
/// wrong in which line.
[[nodiscard]] result<grammar_model> decode_grammar_model(std::string_view text);

/// Reads a model file. The error names the path.
[[nodiscard]] result<grammar_model> load_grammar_model(const std::string& path);

}  // namespace troupe::grammar
