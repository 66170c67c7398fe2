#include "runtime/cluster/entities/pending_orders.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <deque>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/key_rows.hpp"
#include "runtime/cluster/membership/store_monitor.hpp"
#include "runtime/cluster/topics/topic_parts.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {
namespace {

constexpr duration pending_order_time = std::chrono::seconds(4);
constexpr duration replay_slice = std::chrono::seconds(2);

template <class Done>
void post_or_fail(const cluster_hub& hub, const Done& done,
                  std::function<void(cluster_state&)> task) {
  if (!hub.post({std::move(task)}))
    done(error{errc::unavailable, "the links of this node do not run"});
}

bool is_found_by(const pending_search& search, const pending_entry& entry) {
  const pending_filter& filter = search.filter;
  return entry.is_dead == search.is_for_dead &&
         (filter.service.empty() || filter.service == entry.service) &&
         filter.key.value_or(entry.key) == entry.key && entry.since_ms >= filter.from_ms &&
         entry.since_ms <= filter.to_ms;
}

// The cursors of lists that are read whole. No cursor of the store begins so.
constexpr std::string_view list_cursor_prefix = "x";

std::string cursor_behind(const pending_entry& entry) {
  return concat(
      {list_cursor_prefix, to_hex(entry.service), "-", to_hex(entry.key), "-", to_hex(entry.id)});
}

pending_page page_of_list(std::vector<pending_entry> entries, const pending_search& search) {
  std::erase_if(entries,
                [&](const pending_entry& entry) { return cursor_behind(entry) <= search.cursor; });
  std::ranges::sort(entries, {}, [](const pending_entry& entry) {
    return std::tie(entry.service, entry.key, entry.id);
  });
  if (entries.size() < search.filter.limit) return {std::move(entries)};
  entries.resize(search.filter.limit);
  std::string next = cursor_behind(entries.back());
  return {std::move(entries), std::move(next)};
}

// The range is for the index. It holds in each collation, also in one that ignores punctuation.
pending_page list_subscriptions(store::sql_connection& connection, const pending_search& search) {
  constexpr std::string_view prefix = "stored-topic-";
  std::vector<pending_entry> entries;
  for (const auto& row : connection.execute(
           "SELECT lease, value FROM troupe_values WHERE lease > 'stored-topic' AND lease < "
           "'stored-topid' AND key = 'state'")) {
    const std::string service = row.at(0).substr(0, row.at(0).find(':'));
    if (!service.starts_with(prefix) || row.at(0) != lease_of(service, stored_topic_key)) continue;
    wire::StoredTopic state;
    if (!state.ParseFromString(row.at(1)))
      throw store::sql_error(errc::bad_config, concat({"the state of '", service, "' is damaged"}),
                             true);
    for (const wire::StoredTopic::Subscriber& listed : state.subscribers()) {
      pending_entry entry{.service = listed.service(),
                          .key = listed.key(),
                          .id = service.substr(prefix.size()),
                          .name = state.type()};
      if (is_found_by(search, entry)) entries.push_back(std::move(entry));
    }
  }
  return page_of_list(std::move(entries), search);
}

pending_page page_of_timers(cluster_state& state, const pending_search& search) {
  std::vector<pending_entry> timers = state.incoming().troubled_timers(SIZE_MAX);
  std::erase_if(timers, [&](const pending_entry& entry) { return !is_found_by(search, entry); });
  timers.resize(std::min(timers.size(), store_monitor::max_timers_in_memory));
  return page_of_list(std::move(timers), search);
}

// The store has a reason only for what was tried.
result<pending_page> explained(pending_page page, const pending_search& search,
                               cluster_state& state) {
  service_directory directory(state.members());
  const auto is_absent = [&](const std::string& name) {
    return !name.empty() && directory.find(name) == nullptr;
  };
  if (search.cursor.empty() && page.entries.empty() && page.next.empty() &&
      is_absent(search.filter.service))
    return error{errc::bad_input, "no member runs this service, and it has no such entries"};
  for (pending_entry& entry : page.entries) {
    const std::string& name = is_absent(entry.service) ? entry.service : entry.receiver;
    if (!entry.is_dead && is_absent(name))
      entry.reason = concat({"no member runs the service '", name, "'"});
  }
  return page;
}

pending_page list_stored_work(store::sql_connection& connection, const pending_search& search) {
  const auto list = search.is_for_dead ? list_dead_letters : list_pending_work;
  pending_filter rest = search.filter;
  const std::size_t min_entries = rest.limit == SIZE_MAX ? 100 : rest.limit;
  pending_page page{.next = search.cursor};
  connection.begin_snapshot();
  for (int reads = 0; reads < 8 && page.entries.size() < min_entries; ++reads) {
    pending_page part = list(connection, rest, page.next);
    rest.limit -= part.entries.size();
    std::ranges::move(part.entries, std::back_inserter(page.entries));
    page.next = std::move(part.next);
    if (page.next.empty()) break;
  }
  connection.execute_script("COMMIT");
  return page;
}

// A node that only calls may have another store, whose emptiness says nothing.
result<pending_page> read_stored_page(const durable_store& database,
                                      const std::string& cluster_store,
                                      const pending_search& search) {
  const char* const wrong_store =
      "this node does not use the store of its cluster; ask a member that has stored keys";
  if (!database.exists() && cluster_store.empty()) return pending_page{};
  if (!database.exists()) return error{errc::bad_input, wrong_store};
  return database.implementation()->pool.query([&](store::sql_connection& connection) {
    if (!cluster_store.empty() && store::store_id(connection) != cluster_store)
      throw store::sql_error(errc::bad_input, wrong_store);
    return (search.is_for_subscriptions ? list_subscriptions : list_stored_work)(connection,
                                                                                 search);
  });
}

error check_entry_found(bool is_found) {
  if (is_found) return {};
  return {errc::bad_input,
          "the key has no entry with this id: it may have run or moved; list the entries again"};
}

result<bool> drop_in_store(const durable_store& database, const pending_entry& entry) {
  bool is_found = false;
  if (!database.exists()) return false;
  const error problem = database.transaction(
      [&](store::sql_connection& connection) { is_found = drop_without_owner(connection, entry); });
  if (problem) return problem;
  return is_found;
}

// The topic itself accepts any name, so a mistyped one would seem to have worked.
error check_subscription(const stored_value& saved, const wire::StoredTopic::Subscriber& wanted) {
  wire::StoredTopic state;
  if (!saved.value || !state.ParseFromString(*saved.value))
    return {errc::bad_input, "the store of this node has no such topic"};
  for (const wire::StoredTopic::Subscriber& listed : state.subscribers()) {
    if (listed.service() == wanted.service() && listed.key() == wanted.key()) return {};
  }
  return {errc::bad_input,
          "the topic has no such subscriber; give its service and its key as in the list of "
          "pending work"};
}

/// Replays one page after the other. The keys of a page get their orders at the same time, each one by one.
class letter_replay : public std::enable_shared_from_this<letter_replay> {
 public:
  letter_replay(std::shared_ptr<cluster_hub> hub, pending_search search,
                std::function<void(result<replay_progress>)> done)
      : hub_(std::move(hub)), search_(std::move(search)), done_(std::move(done)) {}

  void read_page() {
    find_pending_page(hub_, search_, [self = shared_from_this()](const result<pending_page>& page) {
      if (!page) return self->done_(page.error());
      post_or_fail(*self->hub_, self->done_,
                   [self, page](cluster_state& state) { self->begin_page(state, *page); });
    });
  }

 private:
  using sender = std::pair<std::string, std::string>;  // a service and a key

  // These three run on the cluster's actor.
  void begin_page(cluster_state& state, const pending_page& page) {
    search_.cursor = progress_.next = page.next;
    std::map<sender, std::deque<std::string>> ids;
    for (const pending_entry& entry : page.entries)
      ids[{entry.service, entry.key}].push_back(entry.id);
    const auto is_in_memory = [](const pending_entry& entry) {
      return !entry.id.starts_with(dead_letter_prefix);
    };
    if (std::cmp_equal(std::ranges::count_if(page.entries, is_in_memory),
                       store_monitor::max_timers_in_memory)) {
      ++progress_.failed;
      progress_.last_failure = {errc::too_large, "a replay takes 1,000 timers of keys in memory"};
    }
    open_keys_ = ids.size() + 1;
    for (auto& [key, its_ids] : ids) send_order(state, key, std::move(its_ids));
    end_key();
  }

  void send_order(cluster_state& state, const sender& key, std::deque<std::string> ids) {
    if (ids.empty()) return end_key();
    wire::Call call = order_call(wire::Order::RETRY_WORK, key.first, key.second);
    for (; !ids.empty() && call.order().ids_size() < max_ordered_entries; ids.pop_front())
      call.mutable_order()->add_ids(ids.front());
    auto proceed = [self = shared_from_this(), &state, key, rest = std::move(ids),
                    count = call.order().ids_size()](const wire::Reply& reply) {
      if (error problem = error_in(reply)) {
        self->progress_.failed += static_cast<std::uint64_t>(count) + rest.size();
        self->progress_.last_failure = std::move(problem);
        return self->end_key();
      }
      self->progress_.replayed += static_cast<std::uint64_t>(reply.keys_size());
      self->send_order(state, key, rest);
    };
    state.outgoing().start({.call = std::move(call),
                            .deadline = state.context().now + pending_order_time,
                            .done = std::move(proceed)});
  }

  void end_key() {
    if (--open_keys_ > 0) return;
    // Later letters must not overtake those that have failed.
    if (progress_.failed > 0) progress_.next.clear();
    if (progress_.next.empty() || hub_->now() >= end_) return done_(progress_);
    read_page();
  }

  const std::shared_ptr<cluster_hub> hub_;
  pending_search search_;
  const std::function<void(result<replay_progress>)> done_;
  const time_point end_ = hub_->now() + replay_slice;
  replay_progress progress_;
  std::size_t open_keys_ = 0;
};

}  // namespace

void find_pending_page(const std::shared_ptr<cluster_hub>& hub, const pending_search& search,
                       const std::function<void(result<pending_page>)>& done) {
  post_or_fail(*hub, done, [hub, search, done](cluster_state& state) {
    pending_search rest = search;
    pending_page timers;
    if (!search.is_for_subscriptions &&
        (search.cursor.empty() || search.cursor.starts_with(list_cursor_prefix))) {
      timers = page_of_timers(state, search);
      if (!timers.next.empty()) return done(std::move(timers));
      rest.cursor.clear();
      if (rest.filter.limit != SIZE_MAX) rest.filter.limit -= timers.entries.size();
    }
    hub->threads().store.run<pending_page>(
        pending_order_time,
        std::bind_front(read_stored_page, hub->store(), state.members().store_id(),
                        std::move(rest)),
        [hub, search, done, timers = std::move(timers.entries)](result<pending_page> page) {
          if (!page) return done(std::move(page));
          page->entries.insert(page->entries.end(), timers.begin(), timers.end());
          post_or_fail(*hub, done,
                       [search, done, read = *std::move(page)](cluster_state& later) mutable {
                         done(explained(std::move(read), search, later));
                       });
        });
  });
}

void change_pending_entry(const std::shared_ptr<cluster_hub>& hub, wire::Order::Kind kind,
                          const pending_entry& entry,
                          const std::function<void(const error&)>& done) {
  post_or_fail(*hub, done, [hub, kind, entry, done](cluster_state& state) {
    // The work of a service that is gone has no owner.
    if (kind == wire::Order::DROP_WORK &&
        service_directory(state.members()).find(entry.service) == nullptr) {
      return hub->threads().store.run<bool>(
          pending_order_time, std::bind_front(drop_in_store, hub->store(), entry),
          [done](const result<bool>& is_found) {
            done(is_found ? check_entry_found(*is_found) : is_found.error());
          });
    }
    wire::Call call = order_call(kind, entry.service, entry.key);
    call.mutable_order()->add_ids(entry.id);
    state.outgoing().start({.call = std::move(call),
                            .deadline = state.context().now + pending_order_time,
                            .done = [done](const wire::Reply& reply) {
                              const error problem = error_in(reply);
                              done(problem ? problem : check_entry_found(!reply.keys().empty()));
                            }});
  });
}

void replay_dead_letters(const std::shared_ptr<cluster_hub>& hub, const pending_search& search,
                         const std::function<void(result<replay_progress>)>& done) {
  std::make_shared<letter_replay>(hub, search, done)->read_page();
}

void end_subscription(const std::shared_ptr<cluster_hub>& hub, const std::string& topic_name,
                      const wire::StoredTopic::Subscriber& subscriber,
                      const std::function<void(const error&)>& done) {
  wire::TopicRequest request;
  request.set_kind(wire::TopicRequest::UNSUBSCRIBE);
  *request.mutable_subscriber() = subscriber;
  wire::Call call;
  call.set_service(concat({"stored-topic-", topic_name}));
  call.set_signature(detail::codecs_of<topic_service>().signature());
  call.set_key(stored_topic_key);
  call.set_payload(request.SerializeAsString());
  call.set_priority(wire::Call::URGENT);
  call.set_request_id(1);  // A handler sees 0 as no request.
  const std::string lease = lease_of(call.service(), call.key());
  hub->threads().store.run<stored_value>(
      pending_order_time, [hub, lease] { return hub->store().get(lease, "state"); },
      [hub, call, subscriber, done](const result<stored_value>& saved) {
        if (const error problem = saved ? check_subscription(*saved, subscriber) : saved.error())
          return done(problem);
        hub->call({.call = call,
                   .deadline = hub->now() + pending_order_time,
                   .done = [done](const wire::Reply& reply) { done(error_in(reply)); }});
      });
}

}  // namespace troupe::cluster
