#include "tests/runtime/cli/cli_run.hpp"

#include <troupe/support/hex.hpp>

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>

#include "runtime/cli/command_line.hpp"
#include "runtime/main/troupe_program.hpp"
#include "tests/support/paths.hpp"

namespace troupe::cli {
namespace {

// The path of the default store comes from the environment of the process, not from `console`.
// Without this, all tests would share the store of the user.
class private_default_store : public testing::Environment {
  void SetUp() override {
    ASSERT_EQ(::setenv("XDG_STATE_HOME", folder_.emplace().path("state").c_str(), 1), 0);
  }
  void TearDown() override { folder_.reset(); }

  std::optional<temporary_folder> folder_;
};

const auto* const default_store = testing::AddGlobalTestEnvironment(new private_default_store);

}  // namespace

cli_outcome run_cli(const std::vector<std::string>& arguments, const cli_world& world) {
  std::ostringstream out;
  std::ostringstream err;
  if (world.reader_is_gone) out.setstate(std::ios::badbit);
  console io{.out = out, .err = err};
  io.environment = world.environment;
  io.out_is_terminal = world.out_is_terminal;
  io.program_folder = binary_path("bin");
  io.environment.try_emplace("TROUPE_CONFIG_DIR", source_path("config"));
  if (!world.signal.empty()) {
    io.poll_signal = [name = world.signal,
                      left = world.polls_before_signal]() mutable -> std::optional<std::string> {
      if (left-- > 0) return std::nullopt;
      return name;
    };
  }
  if (world.node_gives_up) io.wait_for_signal = [](const auto&) { return std::nullopt; };
  const auto code = run(app::troupe_program(), arguments, io);
  return {code, out.str(), err.str()};
}

temporary_folder::temporary_folder() {
  std::string name = (std::filesystem::temp_directory_path() / "troupe_cli_XXXXXX").string();
  if (mkdtemp(name.data()) == nullptr) std::perror(name.c_str());
  folder_ = name;
}

temporary_folder::~temporary_folder() { std::filesystem::remove_all(folder_); }

std::string temporary_folder::write(const std::string& name, const std::string& content) const {
  std::ofstream(folder_ / name, std::ios::binary) << content;
  return path(name);
}

std::string content_of(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string example_lines(int count) {
  std::ostringstream lines;
  for (unsigned index = 0; index < static_cast<unsigned>(count); ++index) {
    const unsigned size = 3 + index % 5;
    lines << R"({"hex": ")" << hex_number(0x4000 + index / 2, 4) << hex_number(1 + index % 2, 2)
          << hex_number(size, 2);
    for (unsigned byte = 0; byte < size; ++byte) lines << "6" << (index + byte) % 10;
    lines << R"(", "direction": ")" << (index % 2 == 0 ? "c2s" : "s2c") << R"(", "t": )" << index
          << R"(, "flow": 0})" << '\n';
  }
  return lines.str();
}

}  // namespace troupe::cli
