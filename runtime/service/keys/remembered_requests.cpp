#include "runtime/service/keys/remembered_requests.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "messages/failure_rules.hpp"
#include "messages/idempotency_scope.hpp"

namespace troupe::detail {
namespace {

// Protobuf writes the entries of a map in any order, so the order of the bytes must not count.
std::uint64_t hash_of_request(const std::string& bytes) noexcept {
  std::uint64_t hash = 0;
  for (const char byte : bytes) hash += mix(std::uint64_t{1} + static_cast<unsigned char>(byte));
  return hash | 1U;
}

any_result first_response_to(const remembered_request& first, const codec& type) {
  if (!first.has_succeeded) {
    return not_run({errc::unavailable, "a request with this idempotency key is still running",
                    std::chrono::milliseconds(100)});
  }
  if (any_value value = first.encoded ? type.decode(*first.encoded) : first.response) return value;
  return caused_by(failure_cause::kept_response,
                   {errc::bad_input,
                    "the request has succeeded before, but its response could not be kept; do not "
                    "repeat it"});
}

}  // namespace

remembered_request remembered_request::of(const call_attributes& attributes,
                                          const any_value& request, const codec& type,
                                          time_point now) {
  const std::string_view scope = idempotency_scope(attributes.caller);
  return {.key = concat({std::to_string(scope.size()), ":", scope, attributes.idempotency_key}),
          .request_hash = type.key_bytes != nullptr ? hash_of_request(type.key_bytes(request)) : 0,
          .arrival = now};
}

void remembered_request::set_response(const any_value& value, const codec& type) {
  has_succeeded = true;
  if (type.encode == nullptr) {
    if (type.is_copyable) response = value;
    return;
  }
  encoded = type.encode(value);
  if (encoded->size() > remembered_requests::max_response_bytes) encoded.reset();
}

std::size_t remembered_request::bytes() const noexcept {
  constexpr std::size_t of_nodes = 300;
  return of_nodes + (2 * key.size()) + (encoded ? encoded->size() : 0);
}

remembered_requests::remembered_requests(std::optional<std::uint64_t> max_bytes,
                                         duration min_age) noexcept
    : max_bytes_(std::min(max_bytes.value_or(usual_bytes), UINT64_MAX / full_entities)),
      min_age_(min_age) {}

remembered_requests::entry* remembered_requests::entry_of(const std::string& entity,
                                                          const std::string& key) {
  const auto owner = entities_.find(entity);
  if (owner == entities_.end()) return nullptr;
  const auto found = owner->second.by_key.find(key);
  return found == owner->second.by_key.end() ? nullptr : &found->second;
}

any_value remembered_requests::remove(entry& removed) {
  any_value response = std::move(removed.request.response);
  const entity_map::iterator owner = removed.owner;
  entity_requests& own = owner->second;
  bytes_ -= removed.request.bytes();
  own.bytes -= removed.request.bytes();
  by_age_.erase(removed.among_all);
  own.by_age.erase(removed.among_own);
  own.by_key.erase(own.by_key.find(removed.request.key));
  if (own.by_key.empty()) entities_.erase(owner);
  return response;
}

bool remembered_requests::make_room(const std::string& entity, time_point now,
                                    std::vector<any_value>& ended) {
  for (;;) {
    const auto own = entities_.find(entity);
    const bool is_full = own != entities_.end() && own->second.bytes >= max_bytes_;
    if (!is_full && bytes_ < full_entities * max_bytes_) return true;
    entry& oldest = *(is_full ? own->second.by_age : by_age_).front();
    if (min_age_ > duration{0} && now - oldest.request.arrival < min_age_) return false;
    ended.push_back(remove(oldest));
  }
}

std::optional<any_result> remembered_requests::find(const std::string& entity,
                                                    const remembered_request& request,
                                                    bool accepts_changed, const codec& response) {
  std::vector<any_value> ended;
  std::unique_lock hold(lock_);
  while (!by_age_.empty() && request.arrival - by_age_.front()->request.arrival >= max_age)
    ended.push_back(remove(*by_age_.front()));
  const entry* const known = entry_of(entity, request.key);
  if (known == nullptr) {
    if (make_room(entity, request.arrival, ended)) return std::nullopt;
    return not_run(caused_by(failure_cause::limit,
                             {errc::overloaded,
                              "the entity or its service remembers as many idempotency keys as "
                              "max_remembered_bytes allows",
                              std::chrono::seconds(1)}));
  }
  const remembered_request first = known->request;
  hold.unlock();
  if (first.request_hash == request.request_hash || accepts_changed)
    return first_response_to(first, response);
  return not_run(caused_by(
      failure_cause::reused_key,
      {errc::bad_input, "this idempotency key was used for another request; use a new one"}));
}

void remembered_requests::add(const std::string& entity, const remembered_request& request) {
  const std::scoped_lock hold(lock_);
  if (entry* const earlier = entry_of(entity, request.key)) {
    if (earlier->request.has_succeeded) return;
    std::ignore = remove(*earlier);
  }
  const entity_map::iterator owner = entities_.try_emplace(entity).first;
  entity_requests& own = owner->second;
  entry& added = own.by_key.try_emplace(request.key, request, owner).first->second;
  added.among_all = by_age_.insert(by_age_.end(), &added);
  added.among_own = own.by_age.insert(own.by_age.end(), &added);
  bytes_ += request.bytes();
  own.bytes += request.bytes();
}

void remembered_requests::forget(const std::string& entity, const remembered_request& request) {
  const std::scoped_lock hold(lock_);
  entry* const open = entry_of(entity, request.key);
  if (open != nullptr && !open->request.has_succeeded) std::ignore = remove(*open);
}

std::vector<remembered_request> remembered_requests::successes_of(const std::string& entity) const {
  std::vector<remembered_request> found;
  const std::scoped_lock hold(lock_);
  const auto own = entities_.find(entity);
  if (own == entities_.end()) return found;
  for (const entry* const each : own->second.by_age) {
    if (each->request.has_succeeded) found.emplace_back(each->request).response = nullptr;
  }
  return found;
}

}  // namespace troupe::detail
