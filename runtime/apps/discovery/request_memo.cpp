#include "runtime/apps/discovery/request_memo.hpp"

#include <xxhash.h>

#include <string_view>
#include <utility>
#include <vector>

#include "actors/apps/discovery/cache/result_cache.hpp"

namespace troupe::detail {

namespace {

// It is the hash function by which the cache itself knows an input.
content_hash hash_of_texts(const std::vector<std::string_view>& texts) {
  std::vector<XXH128_hash_t> parts;
  parts.reserve(texts.size());
  for (const std::string_view text : texts) parts.push_back(XXH3_128bits(text.data(), text.size()));
  const XXH128_hash_t digest = XXH3_128bits(parts.data(), parts.size() * sizeof(XXH128_hash_t));
  return {digest.high64, digest.low64};
}

std::uint64_t weight_of_input(const traffic_group& input) {
  constexpr std::uint64_t texts_of_flow = 256;  // its addresses, and what was declared
  std::uint64_t sum = sizeof input + input.bytes.capacity() + input.opening_bytes.capacity() +
                      input.messages.capacity() * sizeof(message);
  for (const flow& each : input.flows)
    sum += sizeof each + texts_of_flow + each.opening.capacity() * sizeof(segment);
  return sum;
}

// The results count too, because an entry may be the last to hold them.
std::uint64_t weight_of_entry(const request_memo::entry& held) {
  constexpr std::uint64_t bookkeeping = 512;
  // The names and notes of the original response are at most as large as their encoding.
  std::uint64_t sum =
      sizeof held + bookkeeping + held.body.capture.size() + 2 * held.response.bytes();
  for (const wire::request_message& each : held.body.messages)
    sum += sizeof each + each.bytes.size();
  for (const std::string& name : held.body.groups) sum += sizeof(std::string) + name.size();
  for (const wire::group_result& group : held.response.original().groups)
    sum += weight_of_input(*group.input) + cache::weight_of(**group.outcome);
  return sum;
}

}  // namespace

std::optional<content_hash> request_memo::key_of(const http_request& request, bool wants_binary,
                                                 const options& settings) const {
  if (request.parameter("use_cache") == "false" ||
      request.body.size() > entries_.limits().capacity_bytes / 4) {
    return std::nullopt;
  }
  // Of the settings that decide how a body is read, only this one changes while a node runs.
  const std::string body_limit = std::to_string(settings.http.body_limit_bytes);
  std::vector<std::string_view> texts{request.body, request.header("Content-Type").value_or(""),
                                      wants_binary ? "binary" : "json", body_limit};
  for (const auto& [name, value] : request.parameters) {
    texts.emplace_back(name);
    if (name != "deadline_ms") texts.emplace_back(value);  // Each request applies its own.
  }
  return hash_of_texts(texts);
}

request_memo::entry_ptr request_memo::find(const content_hash& key, time_point now) {
  const std::lock_guard hold(lock_);
  auto found = entries_.find(key, now);
  return found ? std::move(found->result) : nullptr;
}

void request_memo::keep(const content_hash& key, entry_ptr added, time_point now) {
  const std::uint64_t bytes = weight_of_entry(*added);
  const std::lock_guard hold(lock_);
  entries_.insert(key, {.result = std::move(added), .bytes = bytes}, now);
}

void request_memo::clear() {
  const std::lock_guard hold(lock_);
  entries_.clear();
}

}  // namespace troupe::detail
