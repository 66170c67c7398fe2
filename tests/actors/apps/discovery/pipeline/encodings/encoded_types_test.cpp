#include "actors/apps/discovery/pipeline/encodings/encoded_types.hpp"

#include <gtest/gtest.h>

#include <random>

#include "tests/actors/apps/discovery/pipeline/encodings/wire_writer.hpp"

namespace troupe::encodings {
namespace {

using namespace troupe::test;
using message_list = std::vector<std::string>;

/// Finds the encodings with a format that has a type for each value of one byte, or a single type.
std::vector<encoded_type> types_in(const message_list& messages,
                                   std::optional<std::uint32_t> type_offset = {}) {
  traffic_group group;
  format inferred;
  if (type_offset) inferred.type_selector.keywords.push_back({.offset = *type_offset});
  for (const std::string& bytes : messages) {
    group.messages.push_back({.offset = static_cast<std::uint32_t>(group.bytes.size()),
                              .size = static_cast<std::uint32_t>(bytes.size())});
    group.bytes.insert(group.bytes.end(), bytes.begin(), bytes.end());
    const std::string key = type_offset ? bytes.substr(*type_offset, 1) : "";
    const auto index = static_cast<std::uint32_t>(inferred.types.size());
    if (type_offset ? inferred.type_selector.types.try_emplace({key}, index).second : index == 0)
      inferred.types.emplace_back().name = "type_" + to_hex(key);
  }
  return find_encoded_types(group, inferred);
}

std::string layouts_in(const message_list& messages,
                       std::optional<std::uint32_t> type_offset = {}) {
  return join(types_in(messages, type_offset), "; ", [](const encoded_type& type) {
    return concat({type.name, ": ", describe(type.where)});
  });
}

std::string paths_of(const encoded_type& type) {
  return join(type.tree.leaves(), " ", &tree_node::path);
}

std::string random_bytes(std::mt19937_64& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

template <class Write>
message_list messages_of(std::size_t count, Write write) {
  message_list messages(count);
  for (std::size_t index = 0; index < count; ++index) messages[index] = write(index);
  return messages;
}

std::string status_of(std::size_t index) {
  return concat(
      {varint_field(1, 37 * index + 1), delimited_field(2, "kitchen"),
       delimited_field(3, varint_field(1, 1 + index % 3) + varint_field(2, 900 + index))});
}

TEST(encoded_types, are_found_behind_a_header_and_before_a_checksum) {
  std::mt19937_64 random(1);
  const std::vector<std::pair<std::string, std::string (*)(std::size_t)>> bodies{
      {"Protocol Buffers", status_of},
      {"JSON",
       [](std::size_t index) { return concat({R"({"level":)", std::to_string(index), "}"}); }},
      {"CBOR",
       [](std::size_t index) {
         return unhex("a3 6474656d70 f94d20 626f6e f5 626964 1901") + static_cast<char>(index);
       }},
      {"MessagePack",
       [](std::size_t index) {
         return unhex("83 a474656d70 ca41a40000 a26f6e c3 a26964 cd01") + static_cast<char>(index);
       }},
      {"tag-length-value (tag of 1 byte, length of 1 byte)", [](std::size_t index) {
         std::string list;
         for (char tag = 0x31; tag < 0x37; ++tag) {
           const std::size_t size = tag == 0x32 ? 1 + index % 4 : 2;
           list.append({tag, static_cast<char>(size)})
               .append(size, static_cast<char>(0xc0 + index));
         }
         return list;
       }}};
  for (const auto& body : bodies) {
    const auto framed = [&](std::size_t index) {
      return concat({unhex("a55aff"), body.second(index), random_bytes(random, 2)});
    };
    EXPECT_EQ(layouts_in(messages_of(20, framed)),
              "type_: " + body.first + " from byte 3, before the last 2 bytes");
  }
}

TEST(encoded_types, a_header_may_have_64_bytes_and_a_trailer_8) {
  const auto framed = [](std::size_t header, std::size_t trailer) {
    return types_in({concat({std::string(header, '\xff'), R"({"on":true,"level":3})",
                             std::string(trailer, '\xff')})})
        .size();
  };
  EXPECT_EQ(framed(64, 8), 1U);
  EXPECT_EQ(framed(65, 0), 0U);
  EXPECT_EQ(framed(0, 9), 0U);
}

TEST(encoded_types, a_varint_length_in_the_header_moves_the_content) {
  const auto found = types_in(messages_of(20, [](std::size_t index) {
    const std::string body = status_of(index) + delimited_field(4, std::string(10 * index, 'x'));
    return concat({unhex("00"), varint_bytes(body.size()), unhex("1f"), body});
  }));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].where, (layout{.kind = encoding::protobuf, .begin = 3, .varint_offset = 1}));
  EXPECT_EQ(found[0].decoded.size(), 20U);
}

TEST(encoded_types, a_type_that_proves_little_gets_the_layout_of_the_others) {
  const std::string small = unhex("ff0c 0801");
  message_list messages =
      messages_of(20, [](std::size_t index) { return unhex("ff21") + status_of(index); });
  messages.insert(messages.end(), {small, unhex("ff07 ffff")});
  EXPECT_EQ(layouts_in({small}), "");
  EXPECT_EQ(layouts_in(messages, 1),
            "type_21: Protocol Buffers from byte 2; type_0c: Protocol Buffers from byte 2");
}

TEST(encoded_types, types_that_differ_in_a_length_or_within_the_encoding_share_a_tree) {
  const message_list messages = messages_of(20, [](std::size_t index) {
    return static_cast<char>(status_of(index).size()) + status_of(index);
  });
  EXPECT_EQ(layouts_in(messages, 0), ": Protocol Buffers from byte 1");
  EXPECT_EQ(layouts_in(messages, 2), ": Protocol Buffers from byte 1");
}

TEST(encoded_types, damaged_messages_are_counted_and_leave_the_tree_as_it_is) {
  message_list messages = messages_of(40, status_of);
  messages[5].pop_back();
  messages[9][messages[9].size() - 5] = '\xff';
  const auto found = types_in(messages);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].decoded.size(), 39U);
  EXPECT_TRUE(found[0].explains_type());
  EXPECT_EQ(paths_of(found[0]), "1 2 3.1 3.2 3");
}

TEST(encoded_types, items_with_a_name_go_by_it_wherever_they_stand) {
  const auto found = types_in(messages_of(6, [](std::size_t index) {
    const std::string fan = concat({R"({"v":)", std::to_string(index), R"(,"n":"fan"})"});
    const std::string pump = R"({"v":70,"n":"pump"})";
    return concat({"[", index % 2 == 0 ? fan : pump, ",", index % 2 == 0 ? pump : fan, "]"});
  }));
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(paths_of(found[0]), "[n=fan].v [n=fan].n [n=pump].v [n=pump].n");
  EXPECT_EQ(summary_of(*found[0].tree.leaves()[0]).maximum, "5");
}

TEST(encoded_types, texts_behind_their_lengths_are_no_tags) {
  const message_list names = messages_of(30, [](std::size_t index) {
    const std::string host = static_cast<char>('a' + index % 20) + std::string(2 + index % 7, 'x');
    return concat({std::string(1, static_cast<char>(host.size())), host, "\7example\3org"});
  });
  EXPECT_EQ(layouts_in(names), "");
}

TEST(encoded_types, a_start_mark_and_a_length_are_no_field_around_the_others) {
  const message_list messages = messages_of(
      20, [](std::size_t index) { return "\xa5" + delimited_field(11, status_of(index)); });
  EXPECT_EQ(layouts_in(messages), "type_: Protocol Buffers from byte 3");
}

TEST(encoded_types, the_lengths_of_nested_messages_are_no_header) {
  const auto envelope = [](std::size_t index) {
    return delimited_field(1, concat({delimited_field(1, status_of(index)), varint_field(4, 2),
                                      varint_field(5, 32), varint_field(6, 200 + index)}));
  };
  for (const std::string header : {"", "\xff\xff"}) {
    const message_list bundles = messages_of(20, [&](std::size_t index) {
      return concat({header, envelope(index), index % 2 == 0 ? envelope(index + 1) : ""});
    });
    EXPECT_EQ(layouts_in(bundles, static_cast<std::uint32_t>(header.size() + 3)),
              ": Protocol Buffers from byte " + std::to_string(header.size()));
  }
}

TEST(encoded_types, none_is_claimed_for_random_bytes) {
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    std::mt19937_64 random(seed);
    const std::string header = random_bytes(random, seed % 3 * 4);
    const std::size_t max_size = 8U << seed % 7;
    const auto write = [&](std::size_t /*index*/) {
      return header + random_bytes(random, 1 + random() % max_size);
    };
    ASSERT_EQ(layouts_in(messages_of(seed % 5 == 0 ? 30 : seed % 5, write)), "") << "seed " << seed;
  }
}

}  // namespace
}  // namespace troupe::encodings
