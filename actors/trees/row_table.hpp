#pragma once

#include <functional>
#include <string_view>

#include <troupe/error.hpp>

#include "actors/trees/category_column.hpp"
#include "actors/trees/row_cursor.hpp"

namespace troupe::trees {

struct row_sink {
  std::function<void(std::span<const double>)> on_row;
  std::function<void(std::string_view)> on_note;  // says what was assumed
};

struct row_options {
  category_form categories = category_form::inferred;
  bool has_headings = false;  // The first row has them, even if they are numbers.
};

/// Reads the rows of a table for a model, as a stream. Headings choose the columns by name, and
/// otherwise their order counts. Unlike `tables::read_table`, it keeps a row in which each value is
/// missing, since each row needs its prediction. The error names line and column.
[[nodiscard]] error read_rows(const text_source& source, const model_content& model,
                              const row_sink& sink, const row_options& options = {});

/// The same for a whole text, which comes from `tables::decode_text`.
[[nodiscard]] error read_rows(std::string_view text, const model_content& model,
                              const row_sink& sink, const row_options& options = {});

}  // namespace troupe::trees
