#include "runtime/apps/discovery/cache_privacy.hpp"

#include <troupe/cache/key_removal.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include "runtime/apps/discovery/cache/saved_answers.hpp"
#include "runtime/apps/discovery/discovery_module.hpp"

namespace troupe::detail {
namespace {

constexpr const char* cached_answers = "cache of discovery";

class answer_holder final : public personal_data_holder {
 public:
  explicit answer_holder(const module_context& node)
      : answers_(node.find<discovery_module>().cache()),
        is_enabled_(node.parts.settings.cache.enabled) {}

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::vector<personal_record> records;
    cache::page_sequence pages("this node");
    for (bool has_more = is_enabled_; has_more;) {
      const result<std::string> page = answers_.page(pages.next_from());
      if (!page) return page.error();
      const warm_batch batch = pages.read(*page, {});
      for (const cached_entry& entry : batch.entries) {
        const std::string bytes = cache::encode(*entry.result, {entry.key, entry.model_version});
        if (subject.occurs_in_bytes(bytes))
          records.push_back({cached_answers, concat({entry.result->group, ": ", to_hex(bytes)})});
      }
      has_more = !batch.last;
    }
    return records;
  }

  // Each shard that sends its part of the page has handled the invalidation.
  [[nodiscard]] error erase_data(const data_subject& /*subject*/) override {
    if (!is_enabled_) return {};
    answers_.invalidate(std::nullopt);
    const result<std::string> page = answers_.page(0);
    return page ? error{} : page.error();
  }

 private:
  node_cache& answers_;
  bool is_enabled_;
};

std::vector<std::string> saved_cache_files(const options& settings) {
  std::vector<std::string> files{settings.cache.save_to, settings.cache.warm_from};
  std::erase_if(files, [](const std::string& name) {
    return name.empty() || name.starts_with("http://") || name.starts_with("https://");
  });
  return files;
}

// The digit is the stored format, also that of an earlier release.
result<bool> clear_shared_answers(const options& settings) {
  static_assert(cache::stored_format < 10);
  if (!settings.cache.enabled || settings.cache.tier == "memory") return false;
  return cache::remove_keys(settings, "troupe:[0-9]:");
}

}  // namespace

std::vector<data_declaration> cache_declarations() {
  const char* values = "addresses and values from the traffic";
  return {
      {.name = cached_answers,
       .medium = data_medium::memory,
       .holds = values,
       .kept = "until cache.bytes are full",
       .holder = [](const module_context& node) { return std::make_unique<answer_holder>(node); }},
      {.name = "cache of discovery in Redis",
       .medium = data_medium::cache,
       .holds = values,
       .kept = "cache.time_to_live and the time for stale answers",
       .clear = clear_shared_answers},
      {.name = "cache of discovery on disk",
       .medium = data_medium::cache,
       .holds = values,
       .kept = "until the next stop replaces it",
       .files = saved_cache_files},
      {.name = "other copies of the cache",
       .medium = data_medium::unreachable,
       .holds = "files of `cache save`, and the snapshots and logs of Redis",
       .kept = "delete them, or let Redis write them anew"}};
}

}  // namespace troupe::detail
