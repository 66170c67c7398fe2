#pragma once

// The table of dead letters. `replay_ms` is the state of a row:
//
//   kept (0) --order--> due (a past time) <--claim, expiry--> claimed (until then) --acknowledged--> deleted
//     ^                                                          |
//     +----------------------- it dies again --------------------+
//
// The functions that take a connection are for `durable_store::transaction`, and throw like it.

#include <troupe/dead_letters.hpp>
#include <troupe/module_declaration.hpp>

#include <map>

namespace troupe::letters {

struct stored_letter {
  std::string id;  // 16 hexadecimal digits
  std::string type = {};
  std::string identity = {};
  std::string key = {};
  std::string caller = {};
  std::string routing_key = {};
  std::string value = {};
  std::int64_t deaths = 0;
  std::uint32_t replays = 0;  // see `item_info`

  auto columns() {
    return std::tie(id, type, identity, key, caller, routing_key, value, deaths, replays);
  }
};

struct letter_death {
  stored_letter letter;  // Of a replay it needs only `id` and `replays`.
  std::string text = {};
  std::string stage = {};
  error reason = {};
  std::uint32_t attempts = 0;
  bool is_replay = false;
};

/// The `deaths` of letters when they were claimed, by id. A further death ends a claim.
using letter_claims = std::map<std::string, std::int64_t>;

[[nodiscard]] std::vector<migration> letter_migrations();

/// Returns for each death whether there was room for it.
[[nodiscard]] std::vector<bool> record_deaths(store::sql_connection& connection,
                                              const std::string& pipeline,
                                              const std::vector<letter_death>& deaths,
                                              const dead_letter_limits& limits);

[[nodiscard]] result<bool> has_due_letters(const durable_store& database,
                                           const std::string& pipeline);
/// Claims the oldest that are due, for 30 s, but for those in `held`, whose claims it renews.
[[nodiscard]] std::vector<stored_letter> claim_letters(store::sql_connection& connection,
                                                       const std::string& pipeline,
                                                       const letter_claims& held,
                                                       std::size_t max_count);
void delete_replayed(store::sql_connection& connection, const letter_claims& finished);

}  // namespace troupe::letters
