#include "actors/apps/discovery/pipeline/classifier/labelled_folder.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

namespace troupe::classifier {
namespace {

class a_labelled_folder : public testing::Test {
 protected:
  a_labelled_folder()
      : folder_(std::filesystem::path(testing::TempDir()) /
                ("labelled." + std::to_string(getpid()))) {
    std::filesystem::create_directories(folder_);
    write("captures.tsv", "file\tsource_repo\na.pcap\teast\nb.pcap\twest\n");
    write("flows.tsv",
          "label\tfile\tl4\tendpoint_a\tendpoint_b\ttier\n"
          "alpha\ta.pcap\tUDP\t192.0.2.1:1000\t192.0.2.2:53\tA\n"
          "beta\ta.pcap\tUDP\t192.0.2.1:1001\t192.0.2.2:53\tB\n"
          "gamma\tb.pcap\tESP\t192.0.2.1:0\t192.0.2.2:0\tA\n");
  }
  ~a_labelled_folder() override { std::filesystem::remove_all(folder_); }
  a_labelled_folder(const a_labelled_folder&) = delete;
  a_labelled_folder& operator=(const a_labelled_folder&) = delete;

  void write(const std::string& name, const std::string& text) const {
    std::ofstream(folder_ / name) << text;
  }

  // Every capture has one flow. Its client and server are in the opposite order to the table.
  static std::vector<traffic_group_ptr> single_flow_group(transport l4, const std::string& client,
                                                          const std::string& server) {
    auto group = std::make_shared<traffic_group>();
    group->opening_bytes = {0, 0, 7, 8, 9};
    flow new_flow;
    new_flow.l4 = l4;
    new_flow.client = client;
    new_flow.server = server;
    segment payload;
    payload.offset = 2;
    payload.size = 3;
    payload.wire_size = 3;
    payload.packet = 1;
    new_flow.opening.push_back(payload);
    group->flows.push_back(std::move(new_flow));
    return {group};
  }

  static result<std::vector<traffic_group_ptr>> read(const std::string& path) {
    if (path.ends_with("a.pcap")) {
      return single_flow_group(transport::udp, "192.0.2.2:53", "192.0.2.1:1000");
    }
    return single_flow_group(transport::raw_ip, "192.0.2.2", "192.0.2.1");
  }

  std::filesystem::path folder_;
};

TEST_F(a_labelled_folder, contains_the_flows_of_tier_a_with_their_payload) {
  const auto found = read_labelled_folder(folder_.string(), read);
  ASSERT_TRUE(found);
  const auto& flows = found->flows;
  ASSERT_EQ(flows.size(), 2U);
  EXPECT_EQ(flows[0].label, "alpha");
  EXPECT_EQ(flows[0].capture, "a.pcap");
  EXPECT_EQ(flows[0].source, "east");
  EXPECT_EQ(flows[0].bytes, (std::vector<std::uint8_t>{7, 8, 9}));
  EXPECT_EQ(flows[1].label, "gamma");
  EXPECT_TRUE(found->problems.empty());
}

TEST_F(a_labelled_folder, reports_an_unreadable_capture_and_reads_the_others) {
  const auto found = read_labelled_folder(
      folder_.string(), [](const std::string& path) -> result<std::vector<traffic_group_ptr>> {
        if (path.ends_with("b.pcap")) return error{errc::bad_input, path + ": broken"};
        return read(path);
      });
  ASSERT_TRUE(found);
  EXPECT_EQ(found->flows.size(), 1U);
  ASSERT_EQ(found->problems.size(), 1U);
  EXPECT_NE(found->problems[0].find("broken"), std::string::npos);
}

TEST_F(a_labelled_folder, reports_a_flow_that_the_capture_does_not_contain) {
  write("flows.tsv",
        "label\tfile\tl4\tendpoint_a\tendpoint_b\ttier\n"
        "alpha\ta.pcap\tUDP\t192.0.2.1:1000\t192.0.2.2:53\tA\n"
        "alpha\ta.pcap\tTCP\t192.0.2.1:1000\t192.0.2.2:53\tA\n");
  const auto found = read_labelled_folder(folder_.string(), read);
  ASSERT_TRUE(found);
  ASSERT_EQ(found->problems.size(), 1U);
  EXPECT_EQ(found->problems[0],
            "a.pcap: TCP 192.0.2.1:1000 192.0.2.2:53: no such flow in the capture");
}

TEST_F(a_labelled_folder, is_rejected_if_a_table_or_column_is_missing_or_no_flow_is_listed) {
  const auto rejection = [&] {
    const auto found = read_labelled_folder(folder_.string(), read);
    return found ? std::string() : found.error().text;
  };
  write("flows.tsv", "label\tfile\tl4\tendpoint_a\tendpoint_b\n");
  EXPECT_NE(rejection().find("names no column \"tier\""), std::string::npos);
  write("flows.tsv", "label\tfile\tl4\tendpoint_a\tendpoint_b\ttier\n");
  EXPECT_NE(rejection().find("none of its tables' flows"), std::string::npos);
  std::filesystem::remove(folder_ / "flows.tsv");
  EXPECT_NE(rejection().find("flows.tsv: cannot open"), std::string::npos);
}

}  // namespace
}  // namespace troupe::classifier
