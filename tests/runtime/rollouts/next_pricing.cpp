// Further versions of the service "pricing" for new_code_test.cpp. The test appends a letter to a copy of this
// program, which makes it another executable: a digit is its factor, and the others are defects.

#include <troupe/node.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/store.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <csignal>
#include <fstream>
#include <iostream>

int main() {
  using number = google::protobuf::Int64Value;
  std::signal(SIGSEGV, SIG_DFL);  // A sanitizer would turn it into an exit.
  const int letter = std::ifstream("/proc/self/exe").seekg(-1, std::ios::end).get();
  if (letter == 'x') {
    std::cerr << "the list of prices is missing\n";
    return 3;
  }
  troupe::node node(troupe::options(), {troupe::rollouts_module(), troupe::store_module()});
  if (letter == 't') {
    node.add_function("pricing", [](const google::protobuf::StringValue&) { return number(); });
    return 0;
  }
  node.add_function("pricing", [letter](number items) {
    if (letter == 'w' || (letter == 's' && items.value() != 0)) std::raise(SIGSEGV);
    items.set_value(items.value() * (letter - '0'));
    return items;
  });
}
