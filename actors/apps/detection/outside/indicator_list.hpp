#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "actors/apps/detection/outside/indicator.hpp"

namespace troupe::detection {

/// The entries of one file. Add them, call `seal`, and then look them up from any thread. A range takes 40
/// bytes. Any other entry takes 18, because only a hash of 64 bits is kept of it.
class indicator_list {
 public:
  using line_number = std::uint32_t;  // from 1; 0 means that nothing was found
  static constexpr std::size_t max_entries = 10'000'000;
  static constexpr std::size_t min_feed_entries = 10'000;

  explicit indicator_list(std::string name) : name_(std::move(name)) {}

  /// Adds the entry, or counts why it cannot be used. `text` is how the file has it.
  void add(const result<indicator>& entry, std::string_view text, line_number line);
  void skip(std::string_view reason, std::string_view text, line_number line);
  void seal();

  /// Finds the address alone, with this port, or in a range.
  [[nodiscard]] line_number find_address(const address& host, std::uint16_t port) const;
  /// Finds a URL that has only this address, without a port or a path. `find_address` does not.
  [[nodiscard]] line_number find_site(const address& host) const;
  /// Finds exactly this domain, or with a path this URL.
  [[nodiscard]] line_number find_name(std::string_view name, std::string_view path = {}) const;

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  /// Whether it is too long for anybody to have checked its entries against this network.
  [[nodiscard]] bool is_feed() const { return size_ >= min_feed_entries; }
  /// One sentence for each reason to skip entries, with their number and the first of them.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  using wide_number = std::pair<std::uint64_t, std::uint64_t>;
  struct hashed_entry {
    std::uint64_t hash;
    line_number line;
  };
  struct range_entry {
    wide_number first;
    wide_number last;
    line_number line;
  };
  struct skipped_entries {
    std::string reason;
    std::string first;
    std::size_t count;
  };

  [[nodiscard]] line_number find_hash(std::uint64_t hash) const;

  std::string name_;
  std::size_t size_ = 0;
  bool has_sites_ = false;
  // A vector would need its memory twice while it grows.
  std::deque<hashed_entry> hashes_;
  std::deque<range_entry> ranges_;  // sorted, and none lies within another
  // A Bloom filter with all bits of a hash in one word. It saves nearly all searches that would fail.
  std::vector<std::uint64_t> filter_;
  std::vector<skipped_entries> skipped_;
};

using indicator_lists = std::vector<std::shared_ptr<const indicator_list>>;

}  // namespace troupe::detection
