// For free_port_test.py: prints a reserved port, and ends with its input.
#include <iostream>

#include "tests/support/free_port.hpp"

int main() try {
  std::cout << troupe::test::free_port() << '\n' << std::flush;
  std::cin.ignore();
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
