// What docs/design/cache.md promises about warming from any source, and about saved answers.

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "chaos/discovery/drills/cache_restart.hpp"
#include "chaos/discovery/drills/random_result.hpp"
#include "chaos/engine/base/temporary_folder.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"

namespace troupe::chaos {

namespace {

/// The requests of a warmer for its next batch.
using batch_requests = std::vector<std::function<void(warm_batch)>>;

void expect_entries(const std::vector<cached_entry>& actual,
                    const std::vector<cached_entry>& expected, duration max_added_age,
                    std::string_view source) {
  const auto is_same = [&](const cached_entry& left, const cached_entry& right) {
    return left.key == right.key && left.model_version == right.model_version &&
           left.age >= right.age && left.age <= right.age + max_added_age &&
           is_same_result(*left.result, *right.result);
  };
  node_session::expect(std::ranges::equal(actual, expected, is_same),
                       concat({source, " has exactly the expected entries, with their ages"}));
}

std::vector<cached_entry> read_all_pages(const node_session& node) {
  std::vector<cached_entry> listed;
  cache::page_sequence pages("the node");
  for (bool is_last = false; !is_last;) {
    const auto reply = node.call("GET /v1/cache/entries?from=" + std::to_string(pages.next_from()));
    const auto batch = pages.read(reply.body, 0ns);
    node.expect_equal(batch.first_error.text, "", "the problem of a page of the cache");
    listed.insert(listed.end(), batch.entries.begin(), batch.entries.end());
    node.expect(reply.body.size() <= (4U << 20U) + cache::page_header_bytes,
                "a page has at most 4 MiB");
    is_last = batch.last;
  }
  return listed;
}

/// Plays the source of one warming, while shards die and the cache is invalidated, and predicts what
/// becomes of each entry.
class warming_history {
 public:
  enum class ending : std::uint8_t { last_batch, enough_bytes, timeout };

  warming_history(node_session& node, std::shared_ptr<batch_requests> requests)
      : node_(node),
        rules_(node.settings.cache),
        requests_(std::move(requests)),
        deadline_(node.now() - simulated_discovery_node::start_time + rules_.warm_time),
        shards_(rules_.shards) {}

  void play(ending end, std::size_t max_batch_size) {
    constexpr int batches = 6;
    for (int index = 1; index <= batches; ++index) {
      node_.expect_equal(node_.call("GET /health/ready").status, 503,
                         "the status of readiness between two batches");
      if (node_.rng.chance(0.25)) invalidate();
      if (index == 2 || index == 4) deliver_to_dying_shard();
      node_.wait(node_.rng.between(0ms, 50ms));
      auto batch = random_batch(node_.rng.below(max_batch_size + 1));
      batch.last = index == batches && end == ending::last_batch;
      batch.bytes =
          index < batches ? 1 : rules_.bytes - batches + (end == ending::enough_bytes ? 1 : 0);
      for (const auto& entry : batch.entries) counts_.add(offer(entry));
      deliver(std::move(batch));
    }
    if (end == ending::timeout) {
      node_.wait(deadline_ - 1ms - node_.now());
      node_.expect_equal(node_.call("GET /health/ready").status, 503,
                         "the status of readiness within cache.warm_time");
      node_.wait(2ms);
      deliver(random_batch(3, false));
    }
    check_end();
  }

  /// The fresh entries, as the pages of the node must list them: the shards take turns.
  [[nodiscard]] std::vector<cached_entry> expected_entries() const {
    std::vector<cached_entry> out;
    const auto ranks = std::ranges::max(shards_, {}, &std::vector<held_entry>::size).size();
    for (std::size_t rank = 0; rank < ranks; ++rank) {
      for (const auto& shard : shards_) {
        if (rank >= shard.size() || !is_fresh(shard[rank])) continue;
        out.push_back(shard[rank].entry);
        out.back().age = node_.now() - shard[rank].computed;
      }
    }
    return out;
  }

 private:
  struct held_entry {
    cached_entry entry;
    time_point computed;
  };

  [[nodiscard]] bool is_fresh(const held_entry& held) const {
    return node_.now() - held.computed < rules_.time_to_live;
  }

  warm_batch random_batch(std::size_t size, bool may_be_damaged = true) {
    auto& random = node_.rng;
    warm_batch batch{.entries = {}, .rejected = {}, .last = false};
    while (batch.entries.size() < size) {
      const auto ttl = rules_.time_to_live;
      const auto since_invalidation = node_.now() - invalidated_.value_or(node_.now());
      const std::array ages{0ns,
                            ttl,
                            ttl - 1ns,
                            random.between(0ns, ttl / 2),
                            random.between(ttl - 100ms, ttl),
                            since_invalidation,
                            std::max(since_invalidation - 1ns, 0ns)};
      batch.entries.push_back(
          {.key = {random.below(2 * size), random.below(2)},
           .result = batch.entries.size() < 12 ? random_result(random) : plain_result_,
           .model_version = random.chance(0.1) ? 2U : 1U,
           .age = ages[random.below(ages.size())],
           .bytes = 1000 * (1 + random.below(3))});
    }
    if (may_be_damaged && random.chance(0.15)) {
      batch.rejected.add(warm_outcome::damaged, 2);
      counts_.add(warm_outcome::damaged, 2);
      batch.first_error = {errc::bad_input,
                           concat({"damage ", std::to_string(++damaged_batches_)})};
    }
    return batch;
  }

  warm_outcome offer(const cached_entry& entry) {
    const auto computed = node_.now() - entry.age;
    if (entry.model_version != 1) return warm_outcome::another_model;
    if (entry.age >= rules_.time_to_live) return warm_outcome::expired;
    if (invalidated_ && computed <= *invalidated_) return warm_outcome::invalidated;
    auto& shard = shards_[shard_of(entry.key, shards_.size())];
    auto bytes = entry.bytes;
    for (const auto& held : shard) {
      if (held.entry.key != entry.key) bytes += held.entry.bytes;
      if (held.entry.key == entry.key && is_fresh(held)) return warm_outcome::held;
    }
    if (bytes > rules_.bytes / rules_.shards) return warm_outcome::no_room;
    std::erase_if(shard, [&](const held_entry& held) { return held.entry.key == entry.key; });
    shard.push_back({entry, computed});
    return warm_outcome::kept;
  }

  void deliver(warm_batch batch) {
    node_.expect(requests_->size() == 1, "a warming reads one batch after the other");
    std::exchange(*requests_, {}).front()(std::move(batch));
    node_.wait(0ns);
  }

  void invalidate() {
    constexpr std::array queries{"", "?model=1", "?model=2"};
    const auto index = node_.rng.below(queries.size());
    const time_point ordered = node_.now();  // The response waits for the shared store.
    node_.page(concat({"POST /v1/cache/invalidate", queries[index]}));
    if (index == 2) return;
    invalidated_ = ordered;
    for (auto& shard : shards_) shard.clear();
  }

  /// The next incarnation may get this batch or not. Its entry fits nowhere, so only its count is open.
  void deliver_to_dying_shard() {
    const auto shard = node_.rng.below(shards_.size());
    const auto path = concat({"cache/shard-", std::to_string(shard + 1)});
    node_.wait(1ns);
    node_.world().actors().kill({node_.number(), path, kind_of(path)});
    const cached_entry entry{.key = {shard, 2},
                             .result = plain_result_,
                             .model_version = 1,
                             .age = 0ns,
                             .bytes = rules_.bytes + 1};
    deliver({.entries = {entry}, .rejected = {}, .last = false});
    ++uncertain_entries_;
    node_.wait(150ms);
  }

  void check_end() const {
    node_.expect(requests_->empty(), "a warming that has ended reads nothing more");
    node_.expect_equal(node_.call("GET /health/ready").status, 200,
                       "the status of readiness after the warming");
    const auto health = node_.page("GET /health").dump();
    node_.expect_equal(node_.health()["warming"], damaged_batches_ > 0 ? "degraded" : "healthy",
                       "the health of a warming");
    node_.expect(damaged_batches_ == 0 || health.find("damage 1") != health.npos,
                 "/health names the first problem of the warming");
    const auto metrics = node_.metrics();
    for (std::size_t index = 0; index < warm_outcomes; ++index) {
      const auto outcome = static_cast<warm_outcome>(index);
      const auto expected = static_cast<double>(counts_.of(outcome));
      const auto count = metrics.sum("troupe_cache_warmed_total", to_string(outcome));
      const auto slack = outcome == warm_outcome::no_room ? uncertain_entries_ : 0;
      node_.expect_equal(count, std::clamp(count, expected, expected + slack),
                         concat({"the count of warmed entries that are ", to_string(outcome)}));
    }
    expect_entries(read_all_pages(node_), expected_entries(), 0ns, "a warmed cache");
  }

  node_session& node_;
  const cache_section& rules_;
  const std::shared_ptr<batch_requests> requests_;
  const time_point deadline_;
  const discovery_result_ptr plain_result_ = std::make_shared<discovery_result>();
  std::vector<std::vector<held_entry>> shards_;  // Warmed entries are appended.
  std::optional<time_point> invalidated_;
  warm_counts counts_;
  int damaged_batches_ = 0;
  int uncertain_entries_ = 0;
};

/// Joins all batches of a file.
warm_batch read_saved(const std::string& file, bool may_be_missing = false) {
  warm_batch all{.entries = {}, .rejected = {}, .last = false};
  const auto source = cache::warm_from_file(file, may_be_missing);
  for (int page = 0; !all.last; ++page) {
    node_session::expect(page < 100, "a file of saved answers ends");
    source([&](const warm_batch& batch) {
      all.entries.insert(all.entries.end(), batch.entries.begin(), batch.entries.end());
      if (!all.first_error) all.first_error = batch.first_error;
      all.bytes += batch.bytes;
      all.last = batch.last;
    });
  }
  return all;
}

void check_saved_file(seeded_rng& random, const std::string& file,
                      const std::vector<cached_entry>& expected) {
  namespace fs = std::filesystem;
  // Entries in a file age by the real clock. No other part of the run sees them.
  constexpr duration max_real_time = 10min;
  const auto saved = read_saved(file);
  node_session::expect_equal(saved.first_error.text, "", "the problem of a saved file");
  expect_entries(saved.entries, expected, max_real_time, "a saved file");
  node_session::expect(expected.empty() || saved.entries.back().age > expected.back().age,
                       "entries age in a file");
  node_session::expect(saved.bytes == fs::file_size(file),
                       "a warming counts the bytes that it reads");
  node_session::expect(
      fs::status(file).permissions() == (fs::perms::owner_read | fs::perms::owner_write),
      "only its owner can read a saved file");
  const auto missing = file + ".missing";
  node_session::expect(read_saved(missing).first_error && !read_saved(missing, true).first_error,
                       "a missing file is a problem unless the node saves to it");
  const auto copy = file + ".copy";
  // A page that breaks off is one case, and a page that is missing as a whole is another.
  warm_batch first_page;
  cache::warm_from_file(file, false)([&](warm_batch batch) { first_page = std::move(batch); });
  for (const auto size : {random.below(saved.bytes), first_page.bytes % saved.bytes}) {
    fs::copy_file(file, copy, fs::copy_options::overwrite_existing);
    fs::resize_file(copy, size);
    const auto rest = read_saved(copy);
    node_session::expect(
        rest.first_error.text.starts_with(copy) &&
            (size < first_page.bytes || rest.entries.size() >= first_page.entries.size()),
        "a truncated file is named as a problem, and its whole pages are used");
    auto prefix = expected;
    prefix.resize(std::min(prefix.size(), rest.entries.size()));
    expect_entries(rest.entries, prefix, max_real_time, "a truncated file");
  }
  for (const auto offset : {random.below(cache::page_header_bytes), random.below(saved.bytes)}) {
    fs::copy_file(file, copy, fs::copy_options::overwrite_existing);
    std::fstream stream(copy, std::ios::in | std::ios::out | std::ios::binary);
    const auto byte = stream.seekg(static_cast<std::streamoff>(offset)).get();
    stream.seekp(static_cast<std::streamoff>(offset)).put(static_cast<char>(byte ^ 1)).flush();
    node_session::expect(read_saved(copy).first_error.text.starts_with(copy),
                         "each damaged byte of a file is noticed");
  }
}

/// A full page is continued by the next one, and an entry that fits on no page is left out.
void check_full_pages(node_session& node, batch_requests& requests) {
  warm_batch batch{.entries = {}, .rejected = {}, .last = false};
  for (const std::size_t bytes : {2'200'000U, 0U, 2'200'000U, 0U, 4U << 20U}) {
    auto result = std::make_shared<discovery_result>();
    result->group.resize(bytes);
    batch.entries.push_back(
        {.key = {batch.entries.size(), 0}, .result = std::move(result), .model_version = 1});
  }
  requests.at(0)(batch);
  node.wait(0ns);
  batch.entries.pop_back();
  expect_entries(read_all_pages(node), batch.entries, 0ns, "a cache with large entries");
}

/// A warmer that dies does not begin again, and delays the readiness no longer than one that hangs.
void check_dying_warmer(node_session& node, batch_requests& requests) {
  requests.clear();
  node.world().actors().kill({node.number(), "cache/warmer", kind_of("cache/warmer")});
  node.wait(node.settings.cache.warm_time);
  node.expect(requests.empty(), "the next warmer reads nothing");
  node.expect_equal(node.call("GET /health/ready").status, 200,
                    "the status of readiness after the death of the warmer");
  node.expect_equal(node.health()["warming"], "degraded", "the health of a warming without an end");
}

}  // namespace

void check_warming_histories(node_session& node) {
  using ending = warming_history::ending;
  const temporary_folder folder;
  std::shared_ptr<batch_requests> requests;
  cache_section rules;
  rules.jitter = 0;
  rules.warm_from = "the drill";
  rules.save_to = folder.path + "/answers";
  const auto restart = [&] {
    requests = std::make_shared<batch_requests>();
    return restart_with_cache(
        node, {{rules, [requests](auto deliver) { requests->push_back(deliver); }}});
  };
  std::optional<std::vector<cached_entry>> saved;
  const auto large_round = node.rng.below(3);
  std::size_t round = 0;
  for (const auto end : {ending::timeout, ending::enough_bytes, ending::last_batch}) {
    const bool is_large = round++ == large_round;  // It needs several pages.
    rules.shards = static_cast<std::uint32_t>(node.rng.between(1, 5));
    rules.bytes = is_large ? 10'000'000 : 1000 * rules.shards * (4 + node.rng.below(12));
    rules.time_to_live = node.rng.between(5s, 20s);
    rules.tier = std::array{"memory", "hybrid", "redis"}[node.rng.below(3)];
    rules.warm_time = node.rng.between(1s, 3s);
    auto restarted = restart();
    if (saved) check_saved_file(node.rng, rules.save_to, *saved);
    warming_history history(restarted, requests);
    history.play(end, is_large ? 400 : 12);
    saved = history.expected_entries();
  }
  auto unfinished = restart();
  if (node.rng.chance(0.3)) check_full_pages(unfinished, *requests);  // It takes long to copy them.
  if (node.rng.chance(0.5)) check_dying_warmer(unfinished, *requests);
  // This node stops during its warming, so the file stays as it is.
  restart_with_cache(node, {{cache_section{}}});
  check_saved_file(node.rng, rules.save_to, *saved);
}

}  // namespace troupe::chaos
