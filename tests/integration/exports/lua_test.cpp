#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/parser/lua_export.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"
#include "tests/integration/exports/tools.hpp"
#include "tests/support/paths.hpp"

namespace troupe {
namespace {

constexpr std::uint32_t user0 = 147;  // LINKTYPE_USER0

packet_bytes tcp_packet(const packet_bytes& payload, std::uint32_t sequence) {
  packet_bytes out;
  put_ipv4(out, payload.size() + 20, 6);
  put_ports(out, direction::client_to_server);
  put(out, sequence, 4);
  put(out, 1, 4);
  put(out, 0x5018, 2);
  put(out, 0xffff, 2);
  put(out, 0, 4);
  out.insert(out.end(), payload.begin(), payload.end());
  return out;
}

TEST(lua_export, hand_made_formats_dissect_into_the_same_leaves) {
  expect_equal(hand_made_cases(), check_with_tshark, "lua_hand_made");
}

TEST(lua_export, random_formats_dissect_into_the_same_leaves) {
  constexpr std::uint64_t seed = 61'000;
  std::printf("first seed %llu\n", static_cast<unsigned long long>(seed));
  expect_equal(random_cases(seed, 8, 60), check_with_tshark, "lua_random");
}

TEST(lua_export, formats_inferred_from_captures_dissect_into_the_same_leaves) {
  expect_equal(inferred_cases(source_path("tests/captures"), 60), check_with_tshark,
               "lua_inferred");
}

/// A message of the client has a length of one byte and data. A message of the server has one
/// field.
format small_format() {
  auto message_format =
      build::format_of({{build::leaf("length", build::fixed(1), field_kind::length)},
                        {build::leaf("data", build::rest())}});
  message_format.types.push_back(message_format.types.front());
  message_format.types.back().name = "answer";
  message_format.types.back().elements = {{build::leaf("all", build::rest())}};
  message_format.type_selector.keywords = {{keyword::source::direction, 0, 0}};
  message_format.type_selector.types = {{{std::string(1, '\0')}, 0}, {{std::string(1, '\1')}, 1}};
  return message_format;
}

TEST(lua_export, any_message_can_be_shown_through_link_type_user0) {
  const auto folder = fresh_folder("lua_user0");
  const auto script = parser::to_wireshark_lua(small_format(), "small", {});
  const auto file = capture_of(user0, {build::hex("0201ff")});
  EXPECT_EQ(dissected(folder, script, file, 0), (std::vector<leaf_list>{{{0, 1}, {1, 2}}}));
  EXPECT_EQ(dissected(folder, script, file, 0, "-o troupe_small.server_to_client:TRUE"),
            (std::vector<leaf_list>{{{0, 3}}}));
}

TEST(lua_export, a_stream_with_a_length_prefix_is_reassembled_from_its_segments) {
  framing frames;
  frames.kind = framing::method::length_prefix;
  frames.width = 1;
  frames.bias = 1;
  const auto script =
      parser::to_wireshark_lua(small_format(), "small", {transport::tcp, tool_port, frames});
  const auto shown = dissected(fresh_folder("lua_prefix"), script,
                               capture_of(link_raw_ip, {tcp_packet(build::hex("02aabb 03aa"), 1),
                                                        tcp_packet(build::hex("bbcc"), 6)}),
                               0);
  // The first message follows 40 bytes of headers. The second one is in a new buffer.
  EXPECT_EQ(shown, (std::vector<leaf_list>{{{40, 1}, {41, 2}}, {{0, 1}, {1, 3}}}));
}

TEST(lua_export, a_stream_with_a_delimiter_is_reassembled_from_its_segments) {
  framing frames;
  frames.kind = framing::method::delimiter;
  frames.delimiter = "\r\n";
  const auto script =
      parser::to_wireshark_lua(small_format(), "small", {transport::tcp, tool_port, frames});
  const auto shown =
      dissected(fresh_folder("lua_delimiter"), script,
                capture_of(link_raw_ip, {tcp_packet(build::bytes("a\r\nbc\r\nd\r"), 1),
                                         tcp_packet(build::bytes("\n"), 10)}),
                0);
  EXPECT_EQ(shown,
            (std::vector<leaf_list>{{{40, 1}, {41, 2}, {43, 1}, {44, 3}}, {{0, 1}, {1, 2}}}));
}

}  // namespace
}  // namespace troupe
