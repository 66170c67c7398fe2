#include "runtime/config/worker_counts.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

#include "runtime/config/service_keys.hpp"

namespace troupe {
namespace {

struct count_key {
  std::string_view name;
  std::uint32_t worker_counts::* member;
};

constexpr std::array count_keys{count_key{"workers", &worker_counts::workers},
                                count_key{"min_workers", &worker_counts::min_workers},
                                count_key{"max_workers", &worker_counts::max_workers}};

const count_key* count_key_of(const service_setting& setting) {
  const auto* found =
      std::ranges::find(count_keys, std::string_view(setting.key), &count_key::name);
  return found == count_keys.end() ? nullptr : found;
}

error bad_count(const service_setting& setting, std::string_view problem) {
  return {errc::bad_config, concat({setting.origin, ": services.", setting.service, ".",
                                    setting.key, ": ", problem})};
}

}  // namespace

bool is_worker_count(const service_setting& setting) { return count_key_of(setting) != nullptr; }

result<worker_counts> worker_counts_of(const std::vector<service_setting>& settings,
                                       const std::string& service) {
  worker_counts counts;
  for (const service_setting& setting : settings) {
    const count_key* const known = count_key_of(setting);
    if (known == nullptr || setting.service != service) continue;
    service_options parsed;  // All three keys allow the same values.
    if (const auto problem = apply_setting({service, "workers", setting.value}, parsed))
      return bad_count(setting, *problem);
    counts.*known->member = parsed.worker_count();
  }
  return counts;
}

result<worker_counts> override_counts(worker_counts own, const worker_counts& keys) {
  for (const auto& [name, member] : count_keys) {
    if (keys.*member > 0) own.*member = keys.*member;
  }
  if (std::max(own.min_workers, own.max_workers) > 10'000)
    return error{errc::bad_config, "set min_workers and max_workers to at most 10000"};
  if (own.min_workers <= own.max_workers) return own;
  return error{errc::bad_config, concat({"min_workers needs a max_workers of at least ",
                                         std::to_string(own.min_workers)})};
}

std::vector<std::string> describe_changes(const std::string& service, const worker_counts& before,
                                          const worker_counts& after) {
  const auto shown = [](std::uint32_t count) {
    return count == 0 ? "none" : std::to_string(count);
  };
  std::vector<std::string> lines;
  for (const auto& [name, member] : count_keys) {
    if (before.*member == after.*member) continue;
    lines.push_back(concat({"services.", service, ".", name, ": ", shown(before.*member), " -> ",
                            shown(after.*member)}));
  }
  return lines;
}

}  // namespace troupe
