#pragma once

#include "runtime/cli/console.hpp"
#include "runtime/modules/learning/views.hpp"

namespace troupe::learning {

void print_finding_table(const finding_page& page, cli::console& io);
void print_finding_array(const finding_page& page, cli::console& io);
/// No cell is a formula for a spreadsheet.
void print_finding_csv(const finding_page& page, cli::console& io);
void print_finding(const finding_details& details, cli::console& io);

}  // namespace troupe::learning
