#include "runtime/cluster/quarantine/node_quarantine.hpp"

#include <troupe/process.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <sstream>

#include "actors/cluster/membership/service_directory.hpp"
#include "messages/failure_rules.hpp"
#include "runtime/node/simulated_process.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/store/audit_log.hpp"
#include "runtime/store/catalog.hpp"
#include "runtime/store/migrations.hpp"

namespace troupe::cluster {
namespace {

constexpr const char* quarantine_row =
    ":quarantine:1";  // in troupe_settings, with the version of its format

void log_quarantine(const logger& log, const quarantine_entry& entry) {
  if (entry.state() == wire::Quarantine::SUSPECTED)
    return log.warn("service_suspected", {{"service", entry.service()}});
  const std::string id = hex_number(entry.fingerprint(), 16);
  if (entry.state() != wire::Quarantine::QUARANTINED) {
    return log.info(
        entry.state() == wire::Quarantine::DROPPED ? "quarantine_dropped" : "quarantine_released",
        {{"service", entry.service()}, {"id", id}});
  }
  log.error("request_quarantined",
            {{"service", entry.service()},
             {"version", entry.version()},
             {"kind", entry.is_timer() ? "timer" : "request"},
             {"id", id}},
            {{entry.request()}, {}});
}

error reject_quarantined(const quarantine_entry& held) {
  const bool is_dropped = held.state() == wire::Quarantine::DROPPED;
  return caused_by(
      is_dropped ? failure_cause::quarantine : failure_cause::unknown,
      {is_dropped ? errc::bad_input : errc::poisoned,
       concat({"this request to '", held.service(), "' has ended a process, and ",
               is_dropped ? "an operator has dropped it" : "is quarantined", "; see ",
               hex_number(held.fingerprint(), 16), " in `troupe cluster quarantine`"})});
}

}  // namespace

class node_quarantine::screen final : public detail::request_screen {
 public:
  screen(std::shared_ptr<node_quarantine> owner, std::shared_ptr<std::atomic<bool>> flag,
         code_site site, const detail::codec& request)
      : owner_(std::move(owner)),
        is_active_(std::move(flag)),
        site_(std::move(site)),
        bytes_of_(request.encode != nullptr ? request.encode : request.key_bytes) {}

  [[nodiscard]] const std::atomic<bool>& is_active() const override { return *is_active_; }

  [[nodiscard]] result<detail::fatal_mark> check(const detail::service_job& job,
                                                 bool has_injected_poison) const override {
    if (!*is_active_ || job.is_batch || !job.request) return detail::fatal_mark();
    detail::fatal_mark mark = mark_of(job, has_injected_poison);
    const auto table = owner_->table();
    const quarantine_entry* const known = table->find(mark.fingerprint, mark.identity);
    if (known != nullptr && quarantine_table::is_held(*known)) return reject_quarantined(*known);
    mark.changed_ms = owner_->now_ms();
    if (known == nullptr && !table->suspects(site_.service, mark.changed_ms))
      return detail::fatal_mark();
    // A crash after a release must win over it, also if the clocks of the nodes differ.
    if (known != nullptr) mark.changed_ms = std::max(mark.changed_ms, known->changed_ms() + 1);
    return mark;
  }

  // A simulated node has no crash note, so it stores at once what its next start would.
  void simulate_fatal_signal() const override {
    const quarantine_entry entry = owner_->entry_for(site_, detail::mark_of_thread);
    owner_->merge(entry);
    owner_->synchronize();
    if (owner_->simulated_last_words) owner_->simulated_last_words(entry);
  }

 private:
  [[nodiscard]] detail::fatal_mark mark_of(const detail::service_job& job,
                                           bool has_injected_poison) const {
    const auto* const keyed = detail::envelope_of<detail::key_envelope>(job.request);
    detail::fatal_mark mark{.request = job.id.value,
                            .is_timer = keyed != nullptr && keyed->is_timer};
    std::uint64_t target = mix(stable_hash(site_.service), stable_hash(site_.version));
    if (keyed != nullptr) target = mix(target, stable_hash(keyed->key()));
    if (mark.is_timer) target = mix(target, 1);
    if (has_injected_poison) target = mix(target, 2);
    const call_attributes& attributes = detail::or_defaults(job.attributes);
    if (!attributes.idempotency_key.empty())
      mark.identity =
          mix(mix(target, stable_hash(attributes.caller)), stable_hash(attributes.idempotency_key));
    mark.fingerprint =
        bytes_of_ == nullptr ? mark.identity : mix(target, stable_hash(bytes_of_(job.request)));
    return mark;
  }

  const std::shared_ptr<node_quarantine> owner_;
  const std::shared_ptr<std::atomic<bool>> is_active_;
  const code_site site_;
  const decltype(detail::codec::encode) bytes_of_;  // may be null
};

node_quarantine::node_quarantine(std::shared_ptr<detail::service_host> host, durable_store store,
                                 std::shared_ptr<const published<wall_clock>> clock)
    : host_(std::move(host)), store_(std::move(store)), clock_(std::move(clock)) {}

std::shared_ptr<const detail::request_screen> node_quarantine::screen_for(
    const code_site& site, const detail::codec& request) {
  const std::lock_guard hold(lock_);
  std::shared_ptr<std::atomic<bool>> flag = active_screens_[site.service].lock();
  if (!flag)
    active_screens_[site.service] = flag =
        std::make_shared<std::atomic<bool>>(needs_screen(site.service));
  return std::make_shared<screen>(shared_from_this(), std::move(flag), site, request);
}

std::int64_t node_quarantine::now_ms() const { return clock_->get()->time_ms(host_->now()); }

bool node_quarantine::needs_screen(const std::string& service) const {
  const auto current = table();
  return current->holds_requests_of(service) || current->suspects(service, now_ms());
}

void node_quarantine::update_screens() {
  const std::lock_guard hold(lock_);
  std::erase_if(active_screens_, [](const auto& named) { return named.second.expired(); });
  for (const auto& [service, weak_flag] : active_screens_) {
    if (const auto flag = weak_flag.lock()) *flag = needs_screen(service);
  }
}

bool node_quarantine::merge(const quarantine_entry& entry) {
  // Each new link and each read of the store repeats all entries, and an update copies the table.
  const auto before = table();
  const quarantine_entry* const known = before->find(entry.fingerprint());
  if (known != nullptr && known->changed_ms() == entry.changed_ms() &&
      known->state() == entry.state())
    return false;
  bool is_news = false;
  table_.update([&](quarantine_table& next) { is_news = next.merge(entry); });
  if (!is_news) return false;
  is_stored_ = false;
  update_screens();
  if (needs_screen(entry.service())) log_quarantine(log_, entry);
  return true;
}

quarantine_entry node_quarantine::entry_for(const code_site& site,
                                            const detail::fatal_mark& mark) const {
  quarantine_entry entry;
  entry.set_service(site.service);
  entry.set_changed_ms(mark.fingerprint == 0 ? now_ms() : mark.changed_ms);
  if (mark.fingerprint == 0) return entry;
  entry.set_state(wire::Quarantine::QUARANTINED);
  entry.set_version(site.version);
  entry.set_fingerprint(mark.fingerprint);
  entry.set_identity(mark.identity);
  entry.set_request(mark.request);
  entry.set_is_timer(mark.is_timer);
  return entry;
}

std::optional<quarantine_entry> node_quarantine::read_blame(const std::string& line) const {
  constexpr std::string_view head = "blame 1 ";
  if (!line.starts_with(head)) return std::nullopt;
  std::istringstream words(line.substr(head.size()));
  detail::fatal_mark mark;
  code_site site;
  words >> mark.fingerprint >> mark.identity >> mark.changed_ms >> mark.request >> mark.is_timer >>
      site.service >> site.version;
  return words ? std::optional(entry_for(site, mark)) : std::nullopt;
}

void node_quarantine::start(const std::string& blame) {
  if (is_worker_process()) return;
  // The store comes first, because an operator may have released the request meanwhile.
  const error problem = synchronize();
  const std::optional<quarantine_entry> entry = read_blame(blame);
  if (entry && merge(*entry) && !problem) synchronize();
}

void node_quarantine::maintain() {
  update_screens();
  if (!is_stored_ && store_.status().problem.empty()) synchronize();
}

std::optional<std::string> node_quarantine::merge_stored(store::sql_connection& connection) {
  const std::string stored = store::read_setting(connection, quarantine_row).value_or("");
  wire::Quarantine list;
  if (!list.ParseFromString(stored)) {
    log_.error("quarantine_damaged", {{"row", quarantine_row}});
    list.Clear();
  }
  for (const quarantine_entry& entry : list.entries()) merge(entry);
  is_stored_ = true;
  const auto current = table();
  *list.mutable_entries() = {current->entries().begin(), current->entries().end()};
  std::string merged = list.SerializeAsString();
  return merged == stored ? std::nullopt : std::optional(std::move(merged));
}

// A merge is safe on any node, so it also happens before the node has joined.
error node_quarantine::synchronize() {
  is_stored_ = true;
  if (!store_.exists()) return {};
  error problem =
      store::database_as_it_is(store_.settings(), store_.settings().timeout)
          .run([this](store::sql_connection& connection) {
            if (!store::has_table(connection, "troupe_settings") || !merge_stored(connection))
              return;
            connection.exclusive_transaction([&] {
              const std::optional<std::string> bytes = merge_stored(connection);
              if (!bytes) return;
              connection.execute(
                  "INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET "
                  "value = excluded.value",
                  {std::string(quarantine_row), store::blob{*bytes}});
            });
          });
  if (problem) is_stored_ = false;
  if (!has_failed_.exchange(static_cast<bool>(problem)) && problem)
    log_.warn("quarantine_not_synchronized", {{"reason", problem.text}});
  return problem;
}

}  // namespace troupe::cluster
