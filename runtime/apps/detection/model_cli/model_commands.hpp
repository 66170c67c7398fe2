#pragma once

#include "runtime/cli/command_line.hpp"

// The commands of this folder end at their first failure, with a std::runtime_error.

namespace troupe::detection {

using cli::throw_if_signalled;
using cli::value_or_throw;

void add_predict_command(cli::command_table& program);
void add_train_detector_command(cli::command_table& program);

}  // namespace troupe::detection
