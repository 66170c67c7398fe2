#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"

namespace troupe::classifier {

// The file format of a classifier model. Numbers are little endian.
//
//   8 bytes  "TROUPECL"
//   4        version of this layout
//   8        size of the body in bytes
//   16       XXH3-128 of the body
//   body     name, labels, vocabulary, votes, ridge, forest, ports, calibration (model_file.cpp)

/// The layout of an ensemble. A network has layout 3, or 4 if it has LSTM cells. Other versions are rejected.
inline constexpr std::uint32_t model_file_version = 2;

/// Larger files are rejected.
inline constexpr std::uint64_t model_file_limit_bytes = 64ULL << 20U;

[[nodiscard]] std::vector<std::uint8_t> encode_model(const classifier_model& model);

/// Returns an error that says what is wrong if `file` is not a classifier model, is damaged or is
/// inconsistent.
[[nodiscard]] result<classifier_model> decode_model(std::span<const std::uint8_t> file);

/// Reads a model file. The text of an error contains the path.
[[nodiscard]] result<classifier_model> load_model(const std::string& path);

/// Writes a model file atomically: if writing fails, an existing file stays as it is. Returns
/// `errc::none` on success.
[[nodiscard]] error save_model(const classifier_model& model, const std::string& path);

}  // namespace troupe::classifier
