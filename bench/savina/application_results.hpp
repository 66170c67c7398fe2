#pragma once

// The right result of each application, computed without actors.

#include "bench/savina/application_problems.hpp"
#include "bench/savina/results.hpp"

namespace troupe::bench::savina::applications::expected {

using results::sum_over;

/// Each member of a room gets each of its lines.
inline number chat(number size) {
  return members_in_room * sum_over(size * room_count * members_in_room,
                                    [](number seed) { return digest(line_of(seed)); });
}

inline number checkout(number size) {
  return sum_over(client_count, [&](number client) {
    number balance = 0;
    return sum_over(size, [&](number step) {
      const order request = order::of(client, step);
      balance += price_of(request.items) + items_in_order;
      return digest(receipt_of(request.customer, balance));
    });
  });
}

inline number gateway(number size) {
  return sum_over(size * client_count, [&](number index) {
    const page_request request = page_request::of(index / size, index % size);
    return digest(page_of(user_of(request.token), article_of(request.path)));
  });
}

inline number search(number size) {
  std::vector<inverted_index> shards;
  shards.reserve(shard_count);
  for (number shard = 0; shard < shard_count; ++shard) shards.emplace_back(shard);
  return sum_over(size * client_count, [&](number index) {
    const query request = query::of(index / size, index % size);
    numbers hits;
    for (const inverted_index& shard : shards) hits.append_range(shard.find(request));
    return digest(best_of(std::move(hits)));
  });
}

/// The sum of the peaks of all windows, each times the digest of its device.
inline number telemetry(number size) {
  std::map<std::pair<std::string, number>, number> peaks;  // by device and window
  for (number feed = 0; feed < feed_count; ++feed) {
    for (number step = 0; step < size; ++step) {
      number& peak = peaks[{device_of(feed, step), step / devices_in_feed / readings_in_window}];
      peak = std::max(peak, std::ranges::max(samples_of(feed, step)));
    }
  }
  number sum = 0;
  for (const auto& [window, peak] : peaks) sum += digest(window.first) * peak;
  return sum;
}

/// A cart responds to each item with the number of its items, and at last with the items.
inline number carts(number size) {
  return sum_over(size * shopper_count, [](number visit) {
    return results::sum_below(items_in_order + 1) + digest(words_of(visit, items_in_order));
  });
}

inline number word_count(number size) {
  return sum_over(size * file_count * words_in_line,
                  [](number seed) { return digest(word_of(seed)); });
}

inline number downloads(number size) {
  return sum_over(size * client_count, [](number file) {
    return digest(values_of(file, parts_in_download * values_in_part));
  });
}

}  // namespace troupe::bench::savina::applications::expected
