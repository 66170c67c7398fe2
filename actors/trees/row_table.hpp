#pragma once

#include <functional>
#include <string_view>

#include <troupe/error.hpp>

#include "actors/trees/tree.hpp"

namespace troupe::trees {

struct row_sink {
  std::function<void(std::span<const double>)> on_row;
  std::function<void(std::string_view)> on_note;  // says what was assumed
};

/// Reads the rows of a table for a model; `text` comes from `tables::decode_text`. Headings choose the
/// columns by name, and otherwise their order counts. Unlike `tables::read_table`, it keeps a row in
/// which each value is missing, since each row needs its prediction. The error names line and column.
[[nodiscard]] error read_rows(std::string_view text, const model_content& model,
                              const row_sink& sink);

}  // namespace troupe::trees
