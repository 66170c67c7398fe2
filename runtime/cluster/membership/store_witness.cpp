#include "runtime/cluster/membership/store_witness.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/transport/peer_clock.hpp"
#include "runtime/cluster/membership/member_marks.hpp"
#include "runtime/store/maintenance.hpp"

namespace troupe::cluster {
namespace {

constexpr std::int64_t mark_retention_ms = 3'600'000;
constexpr std::int64_t mark_life_ms = 15'000;  // An older mark is of a node that has stopped.
// A member that has just joined, or has not heard of its eviction, writes as a stranger for a shorter time.
constexpr std::int64_t stranger_time_ms = 3'000;
// Commits are not logged strictly in the order of their times.
constexpr std::int64_t commit_time_error_ms = 50;

}  // namespace

void store_witness::begin_use(store::sql_connection& connection, const store::server_run& run) {
  if (run.generation == 0) return;
  store::bind_to_run(connection);
  if (run.generation == generation_) return;
  const std::lock_guard hold(lock_);
  if (run.generation == generation_) return;
  if (confirmed_ms_ != 0 || unrecorded_) check_for_loss(connection, run);
  last_commit_ = time_point{};
  generation_ = run.generation;
}

void store_witness::note_commit(const store::server_run& run, time_point start) {
  if (run.generation == generation_ && start > last_commit_.load()) last_commit_ = start;
}

// A lower bound, on the clock of the database.
std::int64_t store_witness::last_commit_ms() const {
  const auto& [reading_time, reading_ms] = clock_reading_;
  const duration later = last_commit_.load() - reading_time;
  if (later < duration{0}) return confirmed_ms_;
  const duration drift = later / peer_clock::drift_divisor;
  return std::max(confirmed_ms_, reading_ms + (later - drift) / std::chrono::milliseconds(1));
}

std::int64_t store_witness::check_for_loss(store::sql_connection& connection,
                                           const std::optional<store::server_run>& run) {
  const auto [now_ms, found_ms] = read_mark_time(connection, id_);
  const bool may_have_expired = found_ms == 0 && now_ms - confirmed_ms_ >= mark_retention_ms;
  const std::int64_t recovered_ms = run ? run->recovered_ms : 0;
  const std::int64_t written_ms = last_commit_ms();
  // After the clock of the database was set back, the marks are ahead of it and say nothing about commits.
  const bool lacks_commit = recovered_ms != 0 && confirmed_ms_ <= clock_reading_.second &&
                            recovered_ms + commit_time_error_ms < written_ms;
  if (!unrecorded_ && ((found_ms < confirmed_ms_ && !may_have_expired) || lacks_commit)) {
    unrecorded_ = {.id = concat({id_, "-", std::to_string(written_ms)}),
                   .from_ms = lacks_commit ? recovered_ms : found_ms,
                   .to_ms = recovered_ms != 0 ? written_ms : std::max(written_ms, now_ms),
                   .is_within_generation = !run};
    log_.error("store_went_back", {{"reason", loss_problem({&*unrecorded_, 1})}});
    findings_.update([this](findings& found) { found.losses.push_back(*unrecorded_); });
  }
  if (unrecorded_) {
    if (const error problem = record_loss(connection, *unrecorded_, self_.name, self_.singletons))
      log_.error("loss_not_audited", {{"reason", problem.text}});
    unrecorded_.reset();
    confirmed_ms_ = found_ms;
  }
  return now_ms;
}

std::int64_t store_witness::renew_mark(store::sql_connection& connection, const observer& self) {
  const std::lock_guard hold(lock_);
  self_ = self;
  const std::int64_t now_ms = check_for_loss(connection, std::nullopt);
  clock_reading_ = {std::chrono::steady_clock::now(), now_ms};
  // A clock that is set back does not lower a mark.
  const std::int64_t time_ms = std::max(now_ms, confirmed_ms_ + 1);
  write_member_mark(connection, id_, {time_ms, self.name, self.services});
  confirmed_ms_ = time_ms;
  return now_ms;
}

bool store_witness::read_reports(store::sql_connection& connection) {
  const std::lock_guard hold(lock_);
  std::vector<loss_report> losses = read_losses(connection);
  const std::set<std::string> earlier = std::exchange(known_reports_, {});
  bool must_forget = false;
  for (const loss_report& loss : losses) {
    known_reports_.insert(loss.id);
    must_forget |= loss.is_within_generation && !earlier.contains(loss.id);
  }
  if (unrecorded_) losses.push_back(*unrecorded_);
  findings_.update([&losses](findings& found) { found.losses = std::move(losses); });
  return must_forget;
}

void store_witness::find_strangers(store::sql_connection& connection, const observer& self) {
  const std::lock_guard hold(lock_);
  const std::int64_t now_ms = store::database_time_ms(connection);
  std::map<std::string, std::int64_t> strangers;
  std::set<std::string> names;
  for (const auto& [id, mark] : read_member_marks(connection)) {
    if (id == id_) continue;
    if (mark.time_ms <= now_ms - mark_retention_ms)
      delete_member_mark(connection, id, mark.time_ms);
    if (mark.time_ms <= now_ms - mark_life_ms || self.peers.contains(mark.name) ||
        std::ranges::find_first_of(mark.services, self.services) == mark.services.end())
      continue;
    strangers[id] = stranger_since_ms_.try_emplace(id, mark.time_ms).first->second;
    if (mark.time_ms - strangers[id] >= stranger_time_ms) names.insert(mark.name);
  }
  stranger_since_ms_ = std::move(strangers);
  const std::string problem =
      names.empty()
          ? ""
          : concat({"a second cluster keeps the same keys in this database (", join(names, ", "),
                    "), so timers and sends may run twice. Give all nodes the same cluster.join, "
                    "or each "
                    "cluster a database of its own"});
  if (!problem.empty() && findings_.get()->second_cluster.empty())
    log_.error("store_shared", {{"reason", problem}});
  findings_.update([&problem](findings& found) { found.second_cluster = problem; });
}

std::vector<std::string> store_witness::problems() const {
  const auto found = findings_.get();
  std::vector<std::string> all;
  if (!found->losses.empty()) all.push_back(loss_problem(found->losses));
  if (!found->second_cluster.empty()) all.push_back(found->second_cluster);
  return all;
}

}  // namespace troupe::cluster
