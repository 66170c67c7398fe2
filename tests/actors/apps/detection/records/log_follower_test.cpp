#include "actors/apps/detection/records/log_follower.hpp"

#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include <fstream>

namespace troupe::detection {
namespace {

namespace fs = std::filesystem;

/// The parameter says whether the follower is restarted before each reading.
class followed_log : public testing::TestWithParam<bool> {
 protected:
  static constexpr const char* header = "#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\n";

  void SetUp() override {
    std::string name = fs::temp_directory_path() / "troupe-log-XXXXXX";
    folder = ::mkdtemp(name.data());
    log = folder / "conn.log";
    follower.emplace(log, log_position{});
  }
  void TearDown() override { fs::remove_all(folder); }

  static std::string row(int second) {
    return concat({std::to_string(second), "\t10.0.0.1\t10.0.0.2\ttcp\tS0\n"});
  }
  // Files that are written in one instant would have one time.
  void append(const std::string& text, const char* name = "conn.log") {
    std::ofstream(folder / name, std::ios::app) << text;
    fs::last_write_time(folder / name, now += std::chrono::seconds(1));
  }
  /// Returns the seconds of the new records, with "!" for each loss.
  std::string read() {
    if (GetParam()) follower.emplace(log, log_position(follower.value().position()));
    std::string seen;
    for (bool has_more = true; has_more;) {
      const log_follower::progress done = follower.value().read([&](sensed_flow&& sensed) {
        seen += std::to_string(sensed.flow.start / std::chrono::seconds(1));
      });
      seen.append(done.unreadable, '!').append(done.problem.empty() ? "" : "?");
      has_more = done.has_more;
    }
    return seen;
  }

  fs::path folder;
  fs::path log;
  fs::file_time_type now = fs::file_time_type::clock::now();
  std::optional<log_follower> follower;
};

INSTANTIATE_TEST_SUITE_P(restarts, followed_log, testing::Bool());

TEST_P(followed_log, a_line_is_read_once_and_only_when_it_is_whole) {
  EXPECT_EQ(read(), "?");
  append(header + row(1) + row(2).substr(0, 9));
  EXPECT_EQ(read(), "1");
  EXPECT_EQ(read(), "");
  append(row(2).substr(9) + row(3));
  EXPECT_EQ(read(), "23");
}

TEST_P(followed_log, a_field_that_is_not_read_is_reported_once_when_it_begins_to_vary) {
  const std::string wide = "#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\tsite\tvlan\n";
  const auto row_of = [](const char* cells) {
    return concat({"1\t10.0.0.1\t10.0.0.2\ttcp\tS0\t", cells, "\n"});
  };
  const auto new_names = [this] {
    return join(follower.value().read([](sensed_flow&& /*flow*/) {}).unused_fields, " ",
                [](const field_account::finding& each) { return each.name; });
  };
  append(wide + row_of("south\t7"));
  EXPECT_EQ(new_names(), "");
  // The account of a restarted follower begins at its position, although it reads the header again.
  if (GetParam()) follower.emplace(log, log_position(follower.value().position()));
  append(row_of("north\t7") + row_of("north\t7"));
  EXPECT_EQ(new_names(), GetParam() ? "" : "site");
  append(row_of("north\t8"));
  EXPECT_EQ(new_names(), "vlan");
  fs::rename(log, folder / "conn.log.1");
  append(wide + row_of("north\t9"));
  EXPECT_EQ(new_names(), "");
}

TEST_P(followed_log, a_renamed_file_is_read_until_its_writer_moves_on) {
  append(header + row(1));
  EXPECT_EQ(read(), "1");
  fs::rename(log, folder / "conn.log.1");
  append("");
  append(row(2), "conn.log.1");
  EXPECT_EQ(read(), "2");
  append(row(3), "conn.log.1");
  append(header + row(4));
  fs::rename(log, folder / "conn.log-later");
  append(header + row(5));
  fs::rename(log, folder / "conn.2026-01-05.log");
  append(header + row(9), "conn-dmz.log");
  append(header + row(6));
  EXPECT_EQ(read(), "3456");
  EXPECT_EQ(read(), "");
}

TEST_P(followed_log, a_line_that_copying_and_truncating_has_cut_is_joined) {
  append(header + row(1));
  EXPECT_EQ(read(), "1");
  append(row(2) + row(3).substr(0, 9));
  fs::copy_file(log, folder / "conn.log.1");
  fs::last_write_time(folder / "conn.log.1", now);
  fs::resize_file(log, 0);
  EXPECT_EQ(read(), "2");
  append(row(3).substr(9) + header + row(4) + row(5) + row(6));
  EXPECT_EQ(read(), "3456");
  EXPECT_EQ(read(), "");
}

TEST_P(followed_log, a_truncated_file_has_the_columns_of_its_copies) {
  append(header + row(1));
  EXPECT_EQ(read(), "1");
  for (const int second : {2, 4}) {
    append(row(second));
    const fs::path copy = folder / ("conn.log-" + std::to_string(second));
    fs::copy_file(log, copy);
    fs::last_write_time(copy, now);
    fs::resize_file(log, 0);
    append(row(second + 1));
    EXPECT_EQ(read(), std::to_string(second) + std::to_string(second + 1));
  }
  append(row(6));
  EXPECT_EQ(read(), "6");
}

TEST_P(followed_log, the_files_after_one_that_was_packed_meanwhile_are_read) {
  append(header + row(9), "conn.log.4");
  append(header + row(1));
  EXPECT_EQ(read(), "1");
  fs::remove(log);
  append("packed", "conn.log.3.gz");
  append(header + row(2), "conn.log.2");
  append(header + row(3), "conn.log.1");
  append(header + row(4));
  EXPECT_EQ(read(), GetParam() ? "23!4" : "234");
}

TEST_P(followed_log, a_line_that_stays_cut_and_a_file_that_is_gone_are_counted) {
  append(header + row(1) + row(2).substr(0, 9));
  EXPECT_EQ(read(), "1");
  fs::rename(log, folder / "conn.log.1");
  append(header + row(3));
  EXPECT_EQ(read(), "3!");
  fs::resize_file(log, 0);
  append(header + row(4) + row(5));
  EXPECT_EQ(read(), "45!");
}

}  // namespace
}  // namespace troupe::detection
