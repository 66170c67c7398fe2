#include "runtime/apps/discovery/shard_page.hpp"

#include <algorithm>

namespace troupe::detail {

namespace {
constexpr std::uint64_t ranks_at_once = 256;  // over all shards
}  // namespace

shard_page::shard_page(std::uint64_t first, std::size_t shards, std::uint64_t limit_bytes)
    : first_(first),
      shards_(shards),
      limit_bytes_(limit_bytes),
      request_{
          .first = first / shards,
          .count = static_cast<std::uint32_t>(std::max<std::uint64_t>(1, ranks_at_once / shards))} {
}

void shard_page::add(std::size_t shard, cache_sample_response sample) {
  more_ = more_ || sample.more;
  for (auto& [rank, entry] : sample.entries) {
    entries_.emplace_back(rank * shards_ + shard, std::move(entry));
  }
}

std::string shard_page::finish(const cache::page_stamp& written) {
  std::ranges::sort(entries_, {}, &std::pair<std::uint64_t, cached_entry>::first);
  cache::page_writer page(limit_bytes_);
  for (const auto& [number, entry] : entries_) {
    if (number >= first_ && !page.add(entry)) return page.finish(number, written);
  }
  return page.finish(more_ ? (request_.first + request_.count) * shards_ : 0, written);
}

}  // namespace troupe::detail
