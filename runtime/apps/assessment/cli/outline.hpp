#pragma once

#include "runtime/apps/assessment/report.hpp"

// Reports for people. They are first an outline of plain texts, so that the terminal and HTML say the same, and
// each escapes in one place.

namespace troupe::assessment {

struct outline_item {
  enum class kind : std::uint8_t { heading, point, row, paragraph, verbatim };

  kind form = kind::paragraph;
  std::string text = {};
  std::string label = {};  // of a row, or the severity of a point
};

using outline = std::vector<outline_item>;

/// The first two are sections of the report of `discover`.
[[nodiscard]] outline outline_of(const assessed_group& group, const control_list& controls);
[[nodiscard]] outline outline_of(const summary& written);
[[nodiscard]] outline outline_of(const full_report& report);

[[nodiscard]] std::string to_text(const outline& items, std::size_t width);
[[nodiscard]] std::string to_html(const outline& items);

}  // namespace troupe::assessment
