#include "runtime/cluster/store_witness.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "runtime/shared/utc_time.hpp"
#include "runtime/store/maintenance.hpp"

namespace troupe::cluster {
namespace {

constexpr const char* member_mark_prefix = ":member:1:";
constexpr std::int64_t mark_retention_ms = 3'600'000;
constexpr std::int64_t mark_life_ms = 15'000;  // An older mark is of a node that has stopped.
// A member that has just joined, or has not heard of its eviction, writes as a stranger for a shorter time.
constexpr std::int64_t stranger_time_ms = 3'000;

struct member_mark {
  std::int64_t time_ms = 0;  // 0 if the row is missing or damaged
  std::string name;
  std::set<std::string> services;
};

member_mark parse_member_mark(const std::string& value) {
  member_mark mark;
  std::istringstream words(value);
  words >> mark.time_ms >> mark.name;
  mark.services = {std::istream_iterator<std::string>(words), std::istream_iterator<std::string>()};
  return mark;
}

}  // namespace

store_witness::store_witness(const std::string& id, logger log)
    : row_(concat({member_mark_prefix, id})), log_(std::move(log)) {}

void store_witness::renew_mark(store::sql_connection& connection, const observer& self) {
  const auto [now_ms, value] =
      connection
          .select<std::pair<std::int64_t, std::string>>(
              "SELECT troupe_now(), (SELECT value FROM troupe_settings WHERE name = $1)", {row_})
          .at(0);
  const std::int64_t found_ms = parse_member_mark(value).time_ms;
  const bool may_have_expired = value.empty() && now_ms - confirmed_ms_ >= mark_retention_ms;
  if (found_ms < confirmed_ms_ && !may_have_expired && lost_commits_.empty()) {
    lost_commits_ = concat(
        {"the database went back in time, to ",
         found_ms == 0 ? "before this node started" : format_utc(found_ms / 1000, "%FT%TZ"),
         ", and has lost confirmed writes. Stop all nodes, recover the newer data if you can, "
         "start them again, and check the work since then; fail over only to a synchronous "
         "standby"});
    log_.error("store_went_back", {{"reason", lost_commits_}});
  }
  // Neither a clock that is set back nor a write that arrives after its timeout lowers a mark.
  const std::int64_t time_ms = std::max(now_ms, confirmed_ms_ + 1);
  const std::string digits = std::to_string(time_ms);
  const std::string mark = concat({std::string(19 - digits.size(), '0'), digits, " ", self.name,
                                   " ", join(self.services, " ")});
  connection.execute(R"(
      INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value
        WHERE troupe_settings.value < excluded.value)",
                     {row_, store::blob{mark}});
  confirmed_ms_ = time_ms;
}

void store_witness::find_strangers(store::sql_connection& connection, const observer& self) {
  const std::int64_t now_ms = store::database_time_ms(connection);
  std::map<std::string, std::int64_t> strangers;
  std::set<std::string> names;
  for (const auto& [row, value] : connection.select<std::pair<std::string, std::string>>(
           "SELECT name, value FROM troupe_settings WHERE name LIKE $1 AND name <> $2",
           {concat({member_mark_prefix, "%"}), row_})) {
    const member_mark mark = parse_member_mark(value);
    if (mark.time_ms <= now_ms - mark_retention_ms) {
      connection.execute("DELETE FROM troupe_settings WHERE name = $1 AND value = $2",
                         {row, store::blob{value}});
    }
    if (mark.time_ms <= now_ms - mark_life_ms || self.peers.contains(mark.name) ||
        std::ranges::find_first_of(mark.services, self.services) == mark.services.end())
      continue;
    strangers[row] = stranger_since_ms_.try_emplace(row, mark.time_ms).first->second;
    if (mark.time_ms - strangers[row] >= stranger_time_ms) names.insert(mark.name);
  }
  stranger_since_ms_ = std::move(strangers);
  const bool is_news = std::exchange(second_cluster_, {}).empty();
  if (names.empty()) return;
  second_cluster_ =
      concat({"a second cluster keeps the same keys in this database (", join(names, ", "),
              "), so timers and sends may run twice. Give all nodes the same cluster.join, or each "
              "cluster a database of its own"});
  if (is_news) log_.error("store_shared", {{"reason", second_cluster_}});
}

std::vector<std::string> store_witness::problems() const {
  std::vector<std::string> all{lost_commits_, second_cluster_};
  std::erase(all, "");
  return all;
}

}  // namespace troupe::cluster
