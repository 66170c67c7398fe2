#include <troupe/module/child_spec.hpp>

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/mix.hpp>

#include <set>

namespace troupe::supervision {

namespace {

error reject(const child_spec& child, const std::string& reason) {
  return {errc::bad_config, "child '" + child.id + "': " + reason};
}

error check_child(const supervisor_spec& rules, const child_spec& child) {
  if (child.id.empty() || child.id.find('/') != std::string::npos) {
    return reject(child, "an id must not be empty and must not contain '/'");
  }
  if (child.significant && child.restart == restart_type::permanent) {
    return reject(child, "a significant child must be transient or temporary");
  }
  if (child.significant && rules.shutdown_on == auto_shutdown::never) {
    return reject(child, "a significant child needs a supervisor with auto shutdown any or all");
  }
  if (child.restart_backoff.base < duration{0} ||
      child.restart_backoff.max < child.restart_backoff.base) {
    return reject(child, "backoff needs 0 <= base <= max");
  }
  if (child.shutdown_time && *child.shutdown_time < duration{0}) {
    return reject(child, "the shutdown time must not be negative");
  }
  return {};
}

}  // namespace

duration backoff::pause(std::uint32_t consecutive_restarts, double jitter) const noexcept {
  const auto nanoseconds =
      static_cast<double>(resilience::exponential_backoff(base, max, consecutive_restarts).count());
  return duration{static_cast<duration::rep>(nanoseconds * (0.8 + 0.4 * jitter))};
}

error check(const supervisor_spec& rules, const std::vector<child_spec>& children) {
  if (rules.period <= duration{0}) {
    return {errc::bad_config, "the period of the restart intensity must be greater than 0"};
  }
  std::set<std::string> ids;
  for (const auto& child : children) {
    if (auto error = check_child(rules, child)) return error;
    if (!ids.insert(child.id).second) return reject(child, "the id is used twice");
  }
  return {};
}

std::uint64_t seed_for(std::uint64_t root, std::string_view path) noexcept {
  auto hash = root ^ 0xcbf29ce484222325ULL;  // FNV-1a
  for (const char letter : path) {
    hash = (hash ^ static_cast<unsigned char>(letter)) * 0x100000001b3ULL;
  }
  return mix_bits(hash);
}

}  // namespace troupe::supervision
