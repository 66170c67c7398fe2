#pragma once

#include <array>

#include "actors/apps/discovery/pipeline/grammar_training/made_up_fields.hpp"

namespace troupe::made_up {

/// Makes the bodies of one network protocol from fixed fields, strings, lists of items, records,
/// names, BER trees and payload.
class body_maker {
 public:
  explicit body_maker(habits& style);

  [[nodiscard]] writer body();
  [[nodiscard]] writer payload();
  [[nodiscard]] writer ber();

 private:
  writer numbers() { return fixed_fields(style_, size_of_fields(24)); }
  writer text();
  writer blob();
  writer records();
  writer labels();
  writer items() { return item_list(true); }
  writer item_list(bool is_outer);
  writer item(bool is_outer);
  writer item_value(bool is_outer);
  std::uint32_t size_of_fields(double max);

  habits& style_;
  chooser& random_;
  std::uint32_t tag_width_;
  std::uint32_t length_width_;
  bool length_includes_header_;
  bool is_padded_;
  std::array<double, 8> preference_{};  // for each sort of part
  std::vector<writer> known_items_;     // several types of messages may have them
};

}  // namespace troupe::made_up
