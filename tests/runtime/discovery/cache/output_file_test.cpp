#include <troupe/support/output_file.hpp>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <set>

#include "tests/runtime/discovery/cache/file_content.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

namespace fs = std::filesystem;
using file_names = std::set<std::string>;

class output_file_test : public ::testing::Test {
 protected:
  static std::unique_ptr<output_file> open_with(const std::string& path, const std::string& bytes,
                                                mode_t mode = 0666) {
    auto opened = output_file::open(path, mode);
    if (!opened) throw std::runtime_error(opened.error().text);
    (*opened)->stream() << bytes;
    return std::move(*opened);
  }
  static error cannot_write(const std::string& path, const std::string& reason) {
    return {errc::bad_config, "cannot write " + path + ": " + reason};
  }
  [[nodiscard]] file_names files() const {
    file_names out;
    for (const auto& file : fs::directory_iterator(folder_ / "")) {
      out.insert(file.path().filename());
    }
    return out;
  }

  temporary_folder folder_;
  std::string path_ = folder_ / "out";
};

TEST_F(output_file_test, an_earlier_file_is_replaced_only_by_the_commit) {
  write_content(path_, "earlier");
  const auto file = open_with(path_, "new");
  EXPECT_FALSE(file->flush());
  EXPECT_EQ(content_of(path_), "earlier");
  EXPECT_EQ(content_of(folder_ / (".out." + std::to_string(getpid()) + ".0.part")), "new");
  EXPECT_FALSE(file->commit());
  EXPECT_EQ(content_of(path_), "new");
  EXPECT_EQ(files(), file_names{"out"});
}

TEST_F(output_file_test, without_a_commit_nothing_is_left) {
  open_with(path_, "new");
  EXPECT_EQ(files(), file_names{});
}

TEST_F(output_file_test, writers_of_the_same_path_do_not_disturb_each_other) {
  auto first = open_with(path_, "first");
  const auto second = open_with(path_, "second");
  EXPECT_FALSE(first->commit());
  EXPECT_EQ(content_of(path_), "first");
  // The third writer takes the temporary name that the first has given up.
  const auto third = open_with(path_, "third");
  first.reset();
  EXPECT_FALSE(third->commit());
  EXPECT_EQ(content_of(path_), "third");
  EXPECT_FALSE(second->commit());
  EXPECT_EQ(content_of(path_), "second");
}

TEST_F(output_file_test, a_new_file_gets_the_mode_and_an_existing_one_keeps_its_permissions) {
  EXPECT_FALSE(open_with(path_, "new", 0700)->commit());
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms::owner_all);
  EXPECT_FALSE(open_with(path_, "newer", 0600)->commit());
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms::owner_all);
}

TEST_F(output_file_test, a_symbolic_link_stays_and_its_target_is_replaced) {
  write_content(path_, "earlier");
  fs::create_symlink(path_, folder_ / "link");
  EXPECT_FALSE(open_with(folder_ / "link", "new")->commit());
  EXPECT_TRUE(fs::is_symlink(folder_ / "link"));
  EXPECT_EQ(content_of(path_), "new");
}

TEST_F(output_file_test, a_pipe_is_written_directly_and_closed_by_the_commit) {
  ASSERT_EQ(mkfifo(path_.c_str(), 0600), 0);
  const int reader = open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  const auto file = open_with(path_, "new");
  EXPECT_FALSE(file->commit());
  std::string bytes(9, '\0');
  EXPECT_EQ(read(reader, bytes.data(), bytes.size()), 3);
  EXPECT_EQ(read(reader, bytes.data(), bytes.size()), 0);
  EXPECT_TRUE(fs::is_fifo(path_));
  close(reader);
}

TEST_F(output_file_test, a_path_that_cannot_be_opened_is_named_with_the_reason) {
  for (const auto& [path, reason] :
       {std::pair{folder_ / "missing/out", "No such file or directory"},
        std::pair{folder_ / "", "Is a directory"}}) {
    const auto opened = output_file::open(path);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error(), cannot_write(path, reason));
  }
}

TEST_F(output_file_test, content_that_could_not_be_written_is_never_committed) {
  write_content(path_, "earlier");
  const auto file = open_with(path_, "new");
  file->stream().setstate(std::ios::badbit);
  EXPECT_EQ(file->commit(),
            cannot_write(fs::canonical(path_), "the disk may be full, or the place not writable"));
  EXPECT_EQ(content_of(path_), "earlier");
}

TEST_F(output_file_test, a_failed_rename_is_reported_and_the_temporary_file_is_removed) {
  auto file = open_with(path_, "new");
  fs::create_directory(path_);
  EXPECT_EQ(file->commit(), cannot_write(path_, "Is a directory"));
  file.reset();
  EXPECT_EQ(files(), file_names{"out"});
}

}  // namespace
}  // namespace troupe::test
