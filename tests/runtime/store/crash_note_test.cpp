#include "runtime/store/crash_note.hpp"

#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::store {
namespace {

TEST(a_crash_note, is_reported_until_a_start_succeeds_and_never_while_its_node_runs) {
  const test::temporary_folder folder;
  const auto open = [&] {
    return std::make_unique<crash_note>(options(), folder / "state/store", logger());
  };
  auto note = open();
  note->create();
  const std::filesystem::path file = *std::filesystem::directory_iterator(folder / "state");
  EXPECT_FALSE(open()->last_crash());
  note.reset();
  EXPECT_FALSE(exists(file));
  std::ofstream(file) << "troupe-running 1\nSIGSEGV pricing 2.0 7 abc\n";
  EXPECT_EQ(open()->last_crash().value().site.version, "2.0");
  note = open();
  EXPECT_EQ(note->last_crash().value().signal, "SIGSEGV");
  note->confirm_start();
  note.reset();
  EXPECT_FALSE(open()->last_crash());
  std::ofstream(file) << "troupe-running 2\nSIGSEGV pricing 2.0 7 abc\n";
  EXPECT_EQ(open()->last_crash().value().signal, "");
}

}  // namespace
}  // namespace troupe::store
