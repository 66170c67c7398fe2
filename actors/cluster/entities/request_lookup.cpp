#include "actors/cluster/entities/request_lookup.hpp"

#include <troupe/error.hpp>
#include <troupe/result.hpp>

#include <cstddef>
#include <functional>
#include <list>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/key_commits.hpp"
#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/request_archive.hpp"
#include "actors/cluster/entities/stored_key.hpp"
#include "actors/cluster/entities/stored_keys.hpp"

namespace troupe::cluster {
namespace {

constexpr std::ptrdiff_t max_arrivals_in_lookup = 128;

void finish(stored_keys& keys, stored_key& key, const result<key_rows>& rows) {
  kept_requests& kept = key.claim->requests;
  key.is_looking_up = false;
  const error problem =
      rows ? kept.end_lookup(*rows, keys.parts().context.wall_clock_ms()) : rows.error();
  if (!problem) return keys.count_kept_bytes(key);
  std::list<request_ptr> failed;
  for (request_ptr& request : std::exchange(key.arrivals, {}))
    (kept.needs_lookup(request->identity) ? failed : key.arrivals).push_back(std::move(request));
  for (const request_ptr& request : failed) keys.reject(key, *request, as_error_of_store(problem));
}

void read(stored_keys& keys, const key_ptr& key, std::vector<std::string> names,
          std::function<void(key_rows)> proceed) {
  auto receive = [&keys, key, proceed = std::move(proceed)](result<store_response> response) {
    if (!key->is_serving()) return;
    response ? proceed(std::move(response->rows)) : finish(keys, *key, response.error());
  };
  keys.parts().context.store.execute({.kind = store_request::action::read_rows,
                                      .lease = lease_of(keys.service(), key->name),
                                      .names = std::move(names)},
                                     keys.then_advance(key, std::move(receive)));
}

}  // namespace

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a moved std::function
// If another owner adds rows after this read, the commit is fenced.
void look_up_arrivals(stored_keys& keys, const key_ptr& key) {
  if (std::exchange(key->is_looking_up, true)) return;
  std::vector<const request_identity*> wanted;
  for (const request_ptr& request : key->arrivals | std::views::take(max_arrivals_in_lookup))
    wanted.push_back(&request->identity);
  read(keys, key, key->claim->requests.begin_lookup(wanted), [&keys, key](key_rows requests) {
    std::vector<std::string> names = request_archive::pages_to_read(requests);
    if (names.empty()) return finish(keys, *key, std::move(requests));
    read(keys, key, std::move(names), [&keys, key, requests = std::move(requests)](key_rows rows) {
      rows.insert(requests.begin(), requests.end());
      finish(keys, *key, std::move(rows));
    });
  });
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace troupe::cluster
