#include "actors/apps/discovery/pipeline/grammar/item_lists.hpp"

#include <gtest/gtest.h>

#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace troupe::grammar {
namespace {

using namespace troupe::test;

payload item_of(const item_list& shape, std::size_t value_size, std::mt19937_64& random) {
  auto length = big(value_size + (shape.length_includes_header ? shape.header_size() : 0),
                    shape.length_width);
  if (shape.order == byte_order::little) std::ranges::reverse(length);
  auto item = payload(shape.type_width, 0x81) + length;
  // High bytes keep the values from passing as items of another shape.
  while (item.size() < shape.header_size() + value_size)
    item.push_back(static_cast<std::uint8_t>(0x90 + random() % 0x60));
  while (item.size() % shape.align != 0) item.push_back(0x80);
  return item;
}

void expect_list_to_be_found(const item_list& shape) {
  // The last items have each amount of padding, and a length that exceeds one byte if it can.
  for (const auto last_size : {4U, 5U, 6U, 7U, shape.length_width > 1 ? 300U : 100U}) {
    std::mt19937_64 random(last_size);
    std::vector<payload> messages(24);
    for (auto& message : messages) {
      for (auto items = 4 + random() % 4; items > 0; --items)
        message = message + item_of(shape, 1 + random() % 20, random);
      message = message + item_of(shape, last_size, random);
    }
    const synthetic_traffic traffic(messages);
    const auto found = find_item_list(traffic.scopes);
    EXPECT_TRUE(found && fits_known_list(*found, traffic.scopes) && found->align == shape.align)
        << "type " << shape.type_width << ", length " << shape.length_width << ", order "
        << static_cast<int>(shape.order) << ", header counted " << shape.length_includes_header
        << ", align " << shape.align << ", last value " << last_size;
  }
}

TEST(item_lists, every_shape_is_found_whatever_its_last_item_is) {
  for (const auto type_width : {0U, 1U, 2U})
    for (const auto length_width : {1U, 2U, 4U})
      for (const auto order : {byte_order::big, byte_order::little})
        for (const bool includes_header : {false, true})
          for (const auto align : {1U, 4U})
            expect_list_to_be_found({.type_width = type_width,
                                     .length_width = length_width,
                                     .order = order,
                                     .length_includes_header = includes_header,
                                     .align = align});
}

TEST(item_lists, a_list_is_found_if_it_is_empty_in_the_shortest_messages) {
  const item_list shape{.type_width = 2, .length_width = 2};
  std::mt19937_64 random(1);
  std::vector<payload> messages;
  for (std::uint8_t i = 0; i < 24; ++i) {
    auto& message = messages.emplace_back(payload{0xa0, static_cast<std::uint8_t>(0xb0 + i), 0xa0});
    for (auto items = i < 6 ? 0 : 4 + random() % 4; items > 0; --items)
      message = message + item_of(shape, 1 + random() % 20, random);
  }
  const auto found = find_item_list(synthetic_traffic(messages).scopes);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->begin, 3U);
  EXPECT_TRUE(same_shape(*found, shape));
}

}  // namespace
}  // namespace troupe::grammar
