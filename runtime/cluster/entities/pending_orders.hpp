#pragma once

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"

// What operators do with pending work, from any node. No function blocks. Each calls `done` on any thread.

namespace troupe::cluster {

struct pending_search {
  pending_filter filter = {};
  bool is_for_dead = false;
  std::string cursor = {};
  // Such an entry names its subscriber, and has the topic as its id and the type of the events as its name.
  bool is_for_subscriptions = false;
};

/// The first pages have the failing or dead timers of the keys in the memory of this node.
void find_pending_page(const std::shared_ptr<cluster_hub>& hub, const pending_search& search,
                       const std::function<void(result<pending_page>)>& done);

/// Retries or drops the entry with this service, key and id. The error is `bad_input` if there is none.
void change_pending_entry(const std::shared_ptr<cluster_hub>& hub, wire::Order::Kind kind,
                          const pending_entry& entry,
                          const std::function<void(const error&)>& done);

struct replay_progress {
  std::uint64_t replayed = 0;
  std::uint64_t failed = 0;  // Their keys have not confirmed the order.
  error last_failure = {};
  std::string next = {};  // the cursor to go on with; empty at the end, and after a failure
};

/// Makes the dead letters of the search pending again, those of one key in their order. It stops after a few seconds.
void replay_dead_letters(const std::shared_ptr<cluster_hub>& hub, const pending_search& search,
                         const std::function<void(result<replay_progress>)>& done);

/// Also drops the events that wait for the subscriber. The error is `bad_input` if the topic has no such subscription.
void end_subscription(const std::shared_ptr<cluster_hub>& hub, const std::string& topic_name,
                      const wire::StoredTopic::Subscriber& subscriber,
                      const std::function<void(const error&)>& done);

}  // namespace troupe::cluster
