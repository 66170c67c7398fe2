#pragma once

// The inputs and the data structures of the applications, without actors. ApplicationProblems.java has the same.

#include <ranges>
#include <string>
#include <string_view>

#include "bench/savina/problems.hpp"

namespace troupe::bench::savina::applications {

using strings = std::vector<std::string>;

constexpr number vocabulary_size = 512;
constexpr number words_in_line = 8;
constexpr number room_count = 10;
constexpr number members_in_room = 8;
constexpr number client_count = 16;
constexpr number items_in_order = 4;
constexpr number path_count = 64;
constexpr number max_cached_pages = 32;
constexpr number shard_count = 8;
constexpr number documents_in_shard = 64;
constexpr number words_in_query = 2;
constexpr number max_hits = 10;
constexpr number feed_count = 2;
constexpr number devices_in_feed = 50;
constexpr number samples_in_reading = 8;
constexpr number readings_in_window = 10;
constexpr number shopper_count = 4;
constexpr number file_count = 4;
constexpr number counter_count = 8;
constexpr number parts_in_download = 4;
constexpr number values_in_part = 32;

/// One of `vocabulary_size` words with 3 to 10 letters, chosen by `seed`.
inline const std::string& word_of(number seed) {
  static const strings vocabulary = [] {
    strings words(vocabulary_size);
    for (number index = 0; index < vocabulary_size; ++index) {
      for (number position = 0; position < 3 + index % 8; ++position)
        words[index] += static_cast<char>('a' + scatter(index * 16 + position) % 26);
    }
    return words;
  }();
  return vocabulary[scatter(seed) % vocabulary_size];
}

inline strings words_of(number seed, number count) {
  strings words;
  words.reserve(count);
  for (number index = 0; index < count; ++index) words.push_back(word_of(seed * count + index));
  return words;
}

/// The words of `words_of(seed, words_in_line)`, with spaces between them.
inline std::string line_of(number seed) {
  std::string line = word_of(seed * words_in_line);
  for (number index = 1; index < words_in_line; ++index)
    line.append(" ").append(word_of(seed * words_in_line + index));
  return line;
}

inline numbers values_of(number seed, number count) {
  numbers values(count);
  for (number index = 0; index < count; ++index) values[index] = scatter(seed * count + index);
  return values;
}

inline std::string name_of(std::string_view prefix, number index) {
  return std::string(prefix) + std::to_string(index);
}

/// It reads only three characters, so that checking a text costs less than sending it.
inline number digest(const std::string& text) {
  const auto code = [&](number position) -> number {
    return static_cast<unsigned char>(text.at(position));
  };
  return text.size() << 24U | code(0) << 16U | code(text.size() / 2) << 8U | code(text.size() - 1);
}
inline number digest(const numbers& values) { return checksum(values); }
inline number digest(const strings& texts) {
  number sum = 0;
  for (const std::string& text : texts) sum = sum * 31 + digest(text);
  return sum;
}

// ---- checkout

struct order {
  static order of(number client, number step) {
    return {name_of("customer-", client), words_of(step * client_count + client, items_in_order)};
  }

  std::string customer;
  strings items;
};

inline number price_of(const strings& items) {
  number price = 0;
  for (const std::string& item : items) price += digest(item) % 1000;
  return price;
}

inline std::string receipt_of(const std::string& customer, number balance) {
  return customer + " has paid " + std::to_string(balance);
}

// ---- gateway

struct page_request {
  static page_request of(number client, number step) {
    return {name_of("Bearer session-token-", client),
            name_of("/articles/by-number/", scatter(step * client_count + client) % path_count)};
  }

  std::string token;
  std::string path;
};

inline std::string user_of(const std::string& token) {
  return "user" + token.substr(token.rfind('-'));
}

inline std::string article_of(const std::string& path) { return line_of(digest(path)); }

inline std::string page_of(const std::string& user, const std::string& article) {
  return article + " - shown to " + user;
}

// ---- search

struct query {
  static query of(number client, number step) {
    return {words_of(step * client_count + client, words_in_query)};
  }

  strings words;
};

/// Finds the documents of one shard that have any word of a query. A document comes once for each match.
class inverted_index {
 public:
  explicit inverted_index(number shard) {
    for (number index = 0; index < documents_in_shard; ++index) {
      const number document = index * shard_count + shard;
      for (const std::string& word : words_of(document, words_in_line))
        postings_[word].push_back(document);
    }
  }

  [[nodiscard]] numbers find(const query& request) const {
    numbers hits;
    for (const std::string& word : request.words) {
      if (const auto entry = postings_.find(word); entry != postings_.end())
        hits.insert(hits.end(), entry->second.begin(), entry->second.end());
    }
    return hits;
  }

 private:
  std::unordered_map<std::string, numbers> postings_;
};

inline numbers best_of(numbers hits) {
  std::ranges::sort(hits);
  if (hits.size() > max_hits) hits.resize(max_hits);
  return hits;
}

// ---- telemetry

inline std::string device_of(number feed, number step) {
  return name_of("sensor-", step % devices_in_feed * feed_count + feed);
}

inline numbers samples_of(number feed, number step) {
  return values_of(step * feed_count + feed, samples_in_reading);
}

}  // namespace troupe::bench::savina::applications
