#include "chaos/programs/work_book.hpp"

#include <troupe/module/child_spec.hpp>

#include <fmt/format.h>

#include <span>

#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {
namespace {

std::string item_name(const program& played, const Work& work) {
  const operation& handled = played.operations.at(work.operation());
  return fmt::format("the {} of {}.{} in request {}",
                     route_names.at(static_cast<std::size_t>(handled.via)),
                     service_name(handled.service), work.operation(), work.id());
}

bool awaits(const program& played, std::size_t parent, std::size_t wanted) {
  return parent == wanted ||
         std::ranges::any_of(played.operations[parent].children, [&](std::size_t child) {
           return played.operations[child].via == route::await && awaits(played, child, wanted);
         });
}

std::string_view fault_family_of(const program& played) {
  const trouble_plan* trouble = played.find(trouble_kind::fault);
  return trouble == nullptr ? std::string_view() : trouble->fault.family->name;
}

// A singleton also moves when it keeps failing.
bool may_fail_over(const program& played, service_kind kind) {
  const bool has_fault = played.find(trouble_kind::fault) != nullptr;
  return kind == service_kind::singleton ||
         (has_fault && (kind == service_kind::remote || kind == service_kind::stored));
}

}  // namespace

std::uint64_t hash_of(const Work& work) { return supervision::seed_for(0, work.id()); }

// The smaller release may have the default attempts. A hedge is a further one. Each node counts the crashes of its own
// workers, so a call that may go on to another node has its attempts there again.
work_book::work_book(const program& played, general_rules& rules, std::function<time_point()> now)
    : program_(played), rules_(rules), now_(std::move(now)) {
  for (const service_plan& plan : played.services) {
    std::uint32_t attempts = attempts_of(plan);
    if (played.find(trouble_kind::deploy) != nullptr)
      attempts = std::max(attempts, attempts_of({plan.kind}));
    if (may_fail_over(played, plan.kind)) attempts *= attempts;
    const std::size_t hedges =
        plan.options.count("calls.hedge_after") + plan.options.count("service.retries.hedge_ratio");
    attempts_.push_back(attempts == 1 ? 1 : attempts + static_cast<std::uint32_t>(hedges));
  }
}

void work_book::issue(const Work& work) {
  entry& request = entries_[work.id()];
  request.work = work;
  if (++request.issues == 1) request.first_issue = now_();
}

// These two faults change the monotonic clock, by which a timer may well come sooner.
void work_book::check_timer(const entry& request) {
  const std::string_view family = fault_family_of(program_);
  const duration early =
      request.first_issue + program_.operations.at(request.work.operation()).delay - now_();
  // A handler sees the time after what it has computed.
  constexpr duration tolerance = std::chrono::milliseconds(100);
  if (early <= tolerance || family == "clock_jump" || family == "clock_skew") return;
  early_timer_ = fmt::format("{} rang {:.0f} ms early", item_name(program_, request.work),
                             in_milliseconds(early));
}

// Background work is repeated until it succeeds, and a batch that has crashed is halved until its bad request is alone.
void work_book::begin(const Work& work) {
  const operation& handled = program_.operations.at(work.operation());
  if (handled.via == route::timer) check_timer(entries_.at(work.id()));
  const bool runs_once = attempts_.at(handled.service) == 1;
  const bool is_halved = program_.kind_of(handled) == service_kind::batched && !runs_once;
  if (handled.via > route::await || is_halved) return;
  entry& request = entries_.at(work.id());
  rules_.count_run(item_name(program_, work), request.issues * attempts_.at(handled.service) +
                                                  (runs_once ? 0 : free_runs_of(request)));
}

// An exception outside of a coroutine ends its worker, whose kept replies run again without using an attempt.
std::uint32_t work_book::free_runs_of(entry& request) const {
  const operation& handled = program_.operations.at(request.work.operation());
  const service_kind kind = program_.kind_of(handled);
  // A failover refuses the commit of an exception too, which may stem from a lost state. The attempts then begin again.
  if (kind == service_kind::stored && fault_family_of(program_) == "store_failover" &&
      std::ranges::count(exceptions_, request.work.id(), &Work::id) > 0)
    return attempts_.at(handled.service);
  if (kind != service_kind::plain && kind != service_kind::remote) return 0;
  if (!request.earlier_exceptions) request.earlier_exceptions = exceptions_.size();
  const auto is_of_neighbour = [&](const Work& thrown) {
    const bool is_own = (thrown.id() + '.').starts_with(request.work.id() + '.') &&
                        awaits(program_, request.work.operation(), thrown.operation());
    return program_.operations.at(thrown.operation()).service == handled.service && !is_own;
  };
  return static_cast<std::uint32_t>(std::ranges::count_if(
      std::span(exceptions_).subspan(*request.earlier_exceptions), is_of_neighbour));
}

void work_book::finish(const Work& work, const std::string& key,
                       const std::vector<Work>& children) {
  entry& request = entries_.at(work.id());
  if (!request.key) request.first_finish = now_();
  request.last_finish = now_();
  request.key = key;
  request.children.clear();
  for (const Work& child : children) request.children.push_back(child.id());
}

void work_book::park(const Work& work, const error& reason) {
  entries_.at(work.id()).parked = fmt::format("{}: {}", to_string(reason.code), reason.text);
}

void work_book::add_dead_letter(const std::string& request) {
  Work work;
  // Another message, such as one for a topic, shows as a request without an effect.
  if (work.ParseFromString(request) && entries_.contains(work.id()))
    entries_.at(work.id()).is_dead_letter = true;
}

void work_book::settle(const state_reader& read, std::vector<period> lost) {
  lost_ = std::move(lost);
  for (const std::string& id : confirmed_) settle(entries_.at(id), false, read);
  if (!lost_.empty()) accept_causes(read);
}

// Whether its effect is what the state of a key shows.
bool work_book::has_state(const entry& request) const {
  const operation& handled = program_.operations.at(request.work.operation());
  return program_.kind_of(handled) == service_kind::stored && !handled.erases;
}

bool work_book::is_in_store(const entry& parent, const entry& child) const {
  const route via = program_.operations[child.work.operation()].via;
  return program_.kind_of(program_.operations[parent.work.operation()]) == service_kind::stored &&
         via != route::await && via != route::feed;
}

// Its commit follows its handler by the simulated cost of that.
bool work_book::may_be_lost(const entry& request) const {
  constexpr duration max_cost = std::chrono::milliseconds(2500);
  const bool is_stored =
      program_.kind_of(program_.operations[request.work.operation()]) == service_kind::stored;
  return is_stored && std::ranges::any_of(lost_, [&](const period& lost) {
           return request.first_finish <= lost.second &&
                  request.last_finish + max_cost >= lost.first;
         });
}

// A request whose send or timer has had an effect must have had its own, whether or not it was confirmed.
void work_book::accept_causes(const state_reader& read) {
  for (const auto& named : entries_) {
    const entry& request = named.second;
    const auto has_effect = [&](const std::string& id) {
      const entry& child = entries_.at(id);
      return is_in_store(request, child) && has_state(child) && effects_of(child, read) > 0;
    };
    if (has_state(request) && std::ranges::any_of(request.children, has_effect) &&
        effects_of(request, read) == 0)
      rules_.ledger().accept("the cause of work that was done, " +
                             item_name(program_, request.work));
  }
}

// An event outside of the store comes at most once. Other work in memory lasts as long as its node.
bool work_book::is_promised(const operation& parent, const operation& child) const {
  if (child.via == route::await) return true;
  if (child.via != route::feed && program_.kind_of(parent) == service_kind::stored) return true;
  if (child.via == route::publish) return program_.troubles.empty();
  return program_.find(trouble_kind::fault) == nullptr &&
         program_.find(trouble_kind::deploy) == nullptr;
}

// The smaller release refuses the new kind of request.
bool work_book::may_be_unknown(const entry& request) const {
  const trouble_plan* deploy = program_.find(trouble_kind::deploy);
  return deploy != nullptr && deploy->change == release_change::request_kind &&
         std::ranges::count(program_.tree_of(request.work.operation()), deploy->target) > 0;
}

// A parent passes the error of its child on, so all above the target are bad as well.
bool work_book::is_bad(const entry& request) const {
  if (request.parked && request.parked->starts_with(to_string(errc::bad_input))) return true;
  if (request.work.caller() == 0) return false;
  const trouble_plan& trouble = program_.troubles.at(request.work.caller() - 1);
  const bool is_final = trouble.kind == trouble_kind::refused ||
                        trouble.kind == trouble_kind::invalid ||
                        (trouble.kind == trouble_kind::throws && request.parked);
  return is_final &&
         std::ranges::count(program_.tree_of(request.work.operation()), trouble.target) > 0;
}

// Each issue may have an effect, since the program does not make its nested calls idempotent.
std::uint32_t work_book::effects_of(const entry& request, const state_reader& read) {
  if (!request.key) return 0;
  if (!has_state(request)) return 1;
  const operation& handled = program_.operations.at(request.work.operation());
  const std::pair key{handled.service, *request.key};
  if (!states_.contains(key)) states_.emplace(key, read(key.first, key.second));
  const result<Applied>& state = states_.at(key);
  if (!state) return 1;  // The reader has reported it.
  const auto applied = std::ranges::count(state->ids(), hash_of(request.work));
  const bool is_on_each_node =
      handled.via == route::publish &&
      program_.services[handled.service].options.contains("subscription.on_each_node");
  const std::uint32_t allowed =
      (handled.via == route::call ? 1 : request.issues) * (is_on_each_node ? program_.nodes : 1);
  return applied > allowed ? 2 : std::min(static_cast<std::uint32_t>(applied), 1U);
}

void work_book::settle(const entry& request, bool is_kept, const state_reader& read) {
  const std::string item = item_name(program_, request.work);
  workload_ledger& ledger = rules_.ledger();
  ledger.accept(item);
  if (request.is_dead_letter ? is_bad(request) || may_be_unknown(request)
                             : is_bad(request) && !is_kept)
    ledger.excuse(item);
  if (request.is_dead_letter) ledger.dead_letter(item, "a key that has given them up");
  if (request.parked) ledger.dead_letter(item, *request.parked);
  const std::uint32_t effects = effects_of(request, read);
  for (std::uint32_t left = effects; left > 0; --left) ledger.effect(item);
  if (!is_kept && may_be_lost(request)) ledger.excuse(item);
  if (effects == 0 || (!has_state(request) && may_be_lost(request))) return;
  for (const std::string& id : request.children) {
    const entry& child = entries_.at(id);
    const operation& parent = program_.operations[request.work.operation()];
    const operation& next = program_.operations[child.work.operation()];
    if (is_promised(parent, next)) settle(child, is_in_store(request, child), read);
  }
}

}  // namespace troupe::chaos::programs
