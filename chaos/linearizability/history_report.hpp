#pragma once

#include <troupe/linearizability.hpp>

namespace troupe::detail {

/// The excerpt of a report as a part of an HTML page. Empty if there is none.
[[nodiscard]] std::string excerpt_html(const history_report& checked);

}  // namespace troupe::detail
