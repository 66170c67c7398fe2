#pragma once

#include <cstddef>
#include <vector>

namespace troupe::anomalies {

struct row_score {
  double score = 0;        // from 0 to 1; from `alarm_score` on, the row stands out
  std::size_t column = 0;  // in which it is furthest from the mean
};

/// Scores how unlike the others each row of a table is, without labels and without an order of the rows.
/// The columns have the same size. A value that is not finite counts as the median of its column. The same
/// table always gets the same scores. The time grows linearly with the rows, since they are compared with a sample.
[[nodiscard]] std::vector<row_score> score_rows(const std::vector<std::vector<double>>& columns);

}  // namespace troupe::anomalies
