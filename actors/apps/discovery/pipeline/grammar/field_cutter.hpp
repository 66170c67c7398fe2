#pragma once

#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"

namespace troupe::grammar {

/// A field at the same offset of all messages of a type that is known before they are cut: a
/// checksum or a hint.
struct pinned_field {
  std::uint32_t offset = 0;
  field description;
};

/// A run of columns that is to be cut into fields.
struct column_run {
  std::span<const scope> scopes;
  std::uint32_t size = 0;  // every scope has at least so many bytes
  part_role role = part_role::message;
  std::span<const pinned_field> pins = {};  // a later one overrides an earlier one
  /// If the last field goes on to the end of longer scopes, it is left out of the result.
  bool is_open_ended = false;
};

/// Cuts runs of columns into fields and describes them. The predictor says where fields begin; lengths,
/// checksums and hints override it. The header that all types share is cut once, from all messages.
/// The arguments of the constructor must outlive the cutter.
class field_cutter {
 public:
  /// Those `hints` that hold for all types guide the cuts of the header.
  field_cutter(const sample_list& samples, const message_frame& frame,
               std::span<const keyword> keywords, std::span<const field_hint> hints,
               predictor& model, quality_mode effort);

  [[nodiscard]] std::vector<field> cut(const column_run& run);

  /// The byte order of most numbers that were cut so far.
  [[nodiscard]] byte_order usual_order() const {
    return order_votes_ > 0 ? byte_order::little : byte_order::big;
  }

  /// The size of the header that all types share, in bytes.
  [[nodiscard]] std::uint32_t header_size() const {
    return static_cast<std::uint32_t>(header_columns_.size());
  }

 private:
  void cut_header(std::span<const field_hint> hints);
  [[nodiscard]] std::vector<length_field> lengths_in(const column_run& run) const;
  [[nodiscard]] std::vector<column_prediction> predict(const column_run& run,
                                                       std::span<const length_field> lengths);
  void force_known_fields(const column_run& run, std::span<length_field> lengths,
                          std::span<column_prediction> columns) const;
  [[nodiscard]] std::vector<field> describe(const column_run& run,
                                            std::span<const column_prediction> columns,
                                            std::span<const length_field> lengths);
  [[nodiscard]] const field* known_field(const column_run& run, std::uint32_t offset,
                                         std::uint32_t width) const;

  const sample_list& samples_;
  const message_frame& frame_;
  std::span<const keyword> keywords_;
  predictor& model_;
  std::size_t max_scopes_;
  std::vector<column_prediction> header_columns_;
  std::vector<pinned_field> header_fields_;
  float order_votes_ = 0;  // positive for little-endian
};

}  // namespace troupe::grammar
