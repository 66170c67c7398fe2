#include "actors/apps/packets/duplicate_filter.hpp"

#include <xxhash.h>

#include <algorithm>

#include "actors/apps/packets/ip_layer.hpp"

namespace troupe::ingest {
namespace {

constexpr std::size_t bucket_count = 1024;
constexpr std::size_t bucket_size = 4;
constexpr duration max_forwarding_delay = std::chrono::milliseconds(5);
constexpr duration max_mirror_delay = std::chrono::microseconds(100);

std::uint64_t hash_bytes(byte_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

struct packet_identity {
  std::uint64_t hash = 0;
  std::uint8_t hop_limit = 0;
  bool has_identification = false;
};

packet_identity identity_of(const frame& content) {
  const auto bytes = content.payload;
  if (content.ether_type == ether_type_ipv4 && bytes.size() >= 20) {
    const auto unpadded = big16(bytes, 2) < 20 ? bytes : at_most(bytes, big16(bytes, 2));
    // Senders that do not number their packets write 0 or 1.
    return {hash_bytes(unpadded.subspan(12), big32(bytes, 4)), bytes[8],
            big16(bytes, 4) > 1 || bytes[9] == protocol_tcp};
  }
  if (content.ether_type == ether_type_ipv6 && bytes.size() >= 40)
    return {hash_bytes(bytes.subspan(8), 0), bytes[7], bytes[6] == protocol_tcp};
  return {hash_bytes(bytes, hash_bytes(content.source,
                                       hash_bytes(content.destination, content.ether_type))),
          0, false};
}

}  // namespace

bool duplicate_filter::is_copy(byte_view packet, duration time, const frame& content) {
  if (time == duration(0)) return false;
  recent_.resize(bucket_count * bucket_size);
  const auto identity = identity_of(content);
  const auto point = hash_bytes({packet.data(), content.payload.data()}, identity.hop_limit);
  const auto bucket =
      std::span(recent_).subspan(identity.hash % bucket_count * bucket_size, bucket_size);
  const auto same = std::ranges::find(bucket, identity.hash, &sighting::content_hash);
  auto& earlier =
      same != bucket.end() ? *same : *std::ranges::min_element(bucket, {}, &sighting::time);
  const auto delay = std::chrono::abs(time - earlier.time);
  if (earlier.content_hash == identity.hash && delay <= max_forwarding_delay) {
    if (point != earlier.capture_point) return true;
    earlier.time = time;
    if (identity.has_identification) return ++earlier.repetitions <= 3;
    if (delay <= max_mirror_delay) return ++earlier.repetitions == 1;
  }
  earlier = {.content_hash = identity.hash, .capture_point = point, .time = time};
  return false;
}

}  // namespace troupe::ingest
