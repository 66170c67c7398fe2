#include "chaos/discovery/model/contents.hpp"

#include <string>

#include "chaos/engine/base/seeded_rng.hpp"

namespace troupe::chaos {

namespace {

void add_message(traffic_group& group, std::size_t number, seeded_rng& rng) {
  const auto text_size = 4 + rng.below(12);
  message added;
  added.flow = 0;
  added.dir = number % 2 == 0 ? direction::client_to_server : direction::server_to_client;
  added.offset = static_cast<std::uint32_t>(group.bytes.size());
  added.size = static_cast<std::uint32_t>(4 + text_size);
  added.since_start = std::chrono::milliseconds(number);
  added.source = number + 1;
  group.messages.push_back(added);
  group.bytes.push_back(static_cast<std::uint8_t>(1 + rng.below(3)));
  group.bytes.push_back(static_cast<std::uint8_t>(text_size));
  group.bytes.push_back(static_cast<std::uint8_t>(number >> 8U));
  group.bytes.push_back(static_cast<std::uint8_t>(number));
  for (std::size_t i = 0; i < text_size; ++i) {
    group.bytes.push_back(static_cast<std::uint8_t>('a' + rng.below(26)));
  }
}

}  // namespace

std::vector<traffic_group_ptr> make_contents(std::size_t count, std::uint64_t seed) {
  seeded_rng rng(seed, "contents");
  std::vector<traffic_group_ptr> out;
  for (std::size_t number = 0; number < count; ++number) {
    auto group = std::make_shared<traffic_group>();
    group->name = "content-" + std::to_string(number);
    group->flows.resize(1);
    const auto messages = 8 + number;
    for (std::size_t i = 0; i < messages; ++i) add_message(*group, i, rng);
    group->messages_seen = messages;
    group->bytes_seen = group->bytes.size();
    out.push_back(std::move(group));
  }
  return out;
}

}  // namespace troupe::chaos
