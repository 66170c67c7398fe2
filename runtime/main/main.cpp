#include "runtime/main/troupe_program.hpp"

int main(int argc, char** argv) {
  return troupe::run_program(troupe::app::troupe_program(), argc, argv);
}
