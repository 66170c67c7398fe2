// `troupe` with discovery alone, for the first answer of `./dev run discover FILE`. It is not installed.

#include <troupe/discovery.hpp>
#include <troupe/program.hpp>

int main(int argc, char** argv) {
  return troupe::run_program(
      {.name = "troupe",
       .description = "Finds unknown protocols in traffic.",
       .modules = {{troupe::discovery_module(), troupe::discovery_commands}}},
      argc, argv);
}
