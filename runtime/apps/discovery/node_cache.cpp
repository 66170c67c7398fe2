#include "runtime/apps/discovery/node_cache.hpp"

#include <troupe/module/blocking_query.hpp>

#include <array>
#include <utility>

#include "actors/apps/discovery/cache/store_link_actor.hpp"
#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "runtime/apps/discovery/request_memo.hpp"
#include "runtime/apps/discovery/shard_page.hpp"

namespace troupe::detail {

namespace {

constexpr auto save_limit = std::chrono::seconds(5);

}  // namespace

node_cache::node_cache(const cache_section& settings, bool has_source, const running_actors& tree,
                       std::shared_ptr<node_directory> directory, logger log)
    : settings_(settings),
      is_warmed_(settings.enabled && has_source),
      tree_(tree),
      directory_(std::move(directory)),
      log_(std::move(log)) {
  if (settings.enabled && settings.near_bytes > 0)
    memo_ = std::make_shared<request_memo>(settings.near_bytes, settings.time_to_live);
}

void node_cache::invalidate(std::optional<std::uint64_t> model_version) {
  log_.info("cache_invalidated",
            {{"model", model_version ? std::to_string(*model_version) : "all"}});
  directory_->invalidate({model_version});
  if (memo_) memo_->clear();
}

error node_cache::invalidate_and_wait(std::optional<std::uint64_t> model_version) {
  const auto permit = tree_.lifecycle().enter();
  // If the link is restarted meanwhile, its successor may not have got the invalidation.
  const cache_store_actor link = permit ? directory_->store() : cache_store_actor{};
  invalidate(model_version);
  if (!permit && settings_.enabled && settings_.tier != "memory")
    return {errc::unavailable, "the node is starting or stopping"};
  if (!link) return {};
  const auto confirmed = query<caf::atom_value>(
      tree_, link, cache::confirmation_timeout + query_timeout, cache::confirm_atom::value);
  return confirmed ? error{} : error{errc::unavailable, confirmed.error().text};
}

result<std::string> node_cache::page(std::uint64_t from) const {
  const auto permit = tree_.lifecycle().enter();
  if (!permit) return error{errc::unavailable, "the node is starting or stopping"};
  return read(from);
}

result<std::string> node_cache::read(std::uint64_t from) const {
  const auto shards = directory_->shards();
  if (shards.empty() || shards.size() < settings_.shards) {
    return error{errc::unavailable, "a part of the cache is not there: try again"};
  }
  const auto written = cache::stamp_now();
  shard_page page(from, shards.size());
  for (std::size_t shard = 0; shard < shards.size(); ++shard) {
    auto sample = query<cache_sample_response>(tree_, shards[shard], query_timeout, page.request());
    if (!sample) return sample.error();
    page.add(shard, *std::move(sample));
  }
  return page.finish(written);
}

void node_cache::save(bool was_ready) const {
  const auto& file = settings_.save_to;
  if (file.empty() || !settings_.enabled || !tree_.is_running()) return;
  // The cache may hold less than the existing file if it was not warmed yet.
  if (!was_ready || warming_->is_running()) {
    log_.warn("cache_not_saved",
              {{"file", file}, {"reason", "the node stops before its cache was warmed"}});
    return;
  }
  const auto until = tree_.clock()->now() + save_limit;
  const auto saved_all = cache::save_answers(file, [&](std::uint64_t from) -> result<std::string> {
    if (tree_.clock()->now() < until) return read(from);
    return error{errc::deadline_exceeded, "the disk is too slow to save the cache"};
  });
  if (!saved_all) {
    log_.warn("cache_not_saved", {{"file", file}, {"reason", saved_all.error().text}});
    return;
  }
  const auto& [entries, bytes] = *saved_all;
  log_.info(
      "cache_saved",
      {{"file", file}, {"entries", std::to_string(entries)}, {"bytes", std::to_string(bytes)}});
}

void node_cache::begin_warming(time_point now) {
  if (is_warmed_) warming_->begin(now + settings_.warm_time);
}

std::function<void(const warm_counts&, const error&)> node_cache::warming_reporter() const {
  return [warming = warming_, log = log_, clock = tree_.clock(), from = settings_.warm_from](
             const warm_counts& counts, const error& error) {
    warming->finish(error, clock->now());
    const auto kept = counts.of(warm_outcome::kept);
    std::uint64_t all = 0;
    for (const auto count : counts.by_outcome) all += count;
    const std::array<log_field, 4> fields{
        log_field{"from", from}, log_field{"kept", std::to_string(kept)},
        log_field{"refused", std::to_string(all - kept)}, log_field{"problem", error.text}};
    log.write(error ? log_level::warn : log_level::info, "cache_warmed", fields, {});
  };
}

bool node_cache::delays_readiness(time_point now) const { return warming_->delays_readiness(now); }

std::optional<error> node_cache::warming_problem(time_point now) const {
  if (!is_warmed_) return std::nullopt;
  return warming_->problem(now, settings_.time_to_live);
}

}  // namespace troupe::detail
