#include <iostream>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/process_console.hpp"

int main(int argc, char** argv) {
  troupe::cli::termination_signals signals;
  auto io = troupe::cli::process_console(std::cout, std::cerr, signals);
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  return static_cast<int>(troupe::cli::run(arguments, io));
}
