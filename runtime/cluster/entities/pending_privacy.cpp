#include "runtime/cluster/entities/pending_privacy.hpp"

#include <troupe/support/awaited_value.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <set>

#include "actors/cluster/entities/key_lease.hpp"
#include "runtime/cluster/entities/pending_queries.hpp"
#include "runtime/cluster/topics/topic_parts.hpp"

namespace troupe::cluster {
namespace {

constexpr const char* work_in_memory_name = "pending work of keys in memory";

// In the bytes of a message, a tag or a length may look like a letter of the name beside it. So each field is searched alone,
// too. The raw bytes of an address count only as a whole field, since a match by chance would delete a dead letter.
void add_request_fields(const std::string& bytes, int depth, packed_record& record) {
  constexpr int max_depth = 16;
  const bool may_be_address = depth > 0 && (bytes.size() == 4 || bytes.size() == 16);
  record.values.push_back({may_be_address ? data_form::bytes : data_form::text, bytes});
  google::protobuf::UnknownFieldSet fields;
  if (depth == max_depth || !fields.ParseFromString(bytes)) return;
  for (int index = 0; index < fields.field_count(); ++index) {
    if (fields.field(index).type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED)
      add_request_fields(fields.field(index).length_delimited(), depth + 1, record);
  }
}

packed_record record_of_work(const pending_entry& entry) {
  packed_record record{
      .key = {entry.service, entry.key, entry.id, entry.is_timer ? "timer" : "send"}, .values = {}};
  for (const std::string& key : {entry.key, entry.receiver_key}) {
    if (!key.empty() && key != stored_topic_key) record.values.push_back({data_form::text, key});
  }
  if (entry.is_timer) record.values.push_back({data_form::text, entry.name});
  if (entry.is_dead) record.values.push_back({data_form::text, entry.reason});
  add_request_fields(entry.request, 0, record);
  return record;
}

void read_stored_work(decltype(&list_pending_work) list, store::sql_connection& connection,
                      const std::function<void(const packed_record&)>& visit) {
  pending_page page;
  do {
    page = list(connection, {}, page.next);
    for (const pending_entry& entry : page.entries) visit(record_of_work(entry));
  } while (!page.next.empty());
}

std::size_t remove_dead_letters(store::sql_connection& connection,
                                std::span<const std::vector<std::string>> keys) {
  std::size_t count = 0;
  for (const std::vector<std::string>& parts : keys) {
    const pending_entry entry{.service = parts.at(0),
                              .key = parts.at(1),
                              .id = parts.at(2),
                              .is_timer = parts.at(3) == "timer",
                              .is_dead = true};
    if (drop_without_owner(connection, entry)) ++count;
  }
  return count;
}

bool is_work_about(const pending_entry& entry, const data_subject& subject) {
  return std::ranges::any_of(record_of_work(entry).values, [&](const packed_record::value& value) {
    return value.form == data_form::bytes ? subject.occurs_in_bytes(value.content)
                                          : subject.occurs_in(value.content);
  });
}

/// Exports the timers of keys in memory, and deletes those that are dead letters.
class work_in_memory final : public personal_data_holder {
 public:
  explicit work_in_memory(std::shared_ptr<cluster_hub> hub) : hub_(std::move(hub)) {}

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    const result<std::vector<pending_entry>> found = find(subject);
    if (!found) return found.error();
    std::vector<personal_record> records;
    for (const pending_entry& entry : *found) {
      records.push_back({work_in_memory_name, concat({lease_of(entry.service, entry.key), " ",
                                                      entry.id, " ", to_hex(entry.request)})});
    }
    return records;
  }

  [[nodiscard]] error erase_data(const data_subject& subject) override {
    // A node that has missed an erasure must not lose the only copy of everybody's dead letters.
    if (subject.is_everyone()) return {};
    const result<std::vector<pending_entry>> found = find(subject);
    if (!found) return found.error();
    std::set<std::array<std::string, 3>> chosen;
    for (const pending_entry& entry : *found) {
      if (entry.is_dead) chosen.insert({entry.service, entry.key, entry.id});
    }
    if (chosen.empty()) return {};
    return forget([chosen = std::move(chosen)](const pending_entry& entry) {
      return entry.is_dead && chosen.contains({entry.service, entry.key, entry.id});
    });
  }

 private:
  // The search takes too long for the actor, which sends the heartbeats.
  [[nodiscard]] result<std::vector<pending_entry>> find(const data_subject& subject) const {
    const auto all = std::make_shared<std::vector<pending_entry>>();
    const auto collect = [all](const pending_entry& entry) {
      all->push_back(entry);
      return false;
    };
    if (error problem = forget(collect)) return problem;
    std::erase_if(*all, [&](const pending_entry& entry) { return !is_work_about(entry, subject); });
    return std::move(*all);
  }

  [[nodiscard]] error forget(work_filter is_chosen) const {
    const auto is_done = std::make_shared<awaited_value<bool>>();
    const cluster_task task{[is_done, is_chosen = std::move(is_chosen)](cluster_state& state) {
      state.incoming().forget_work(is_chosen, [is_done] { is_done->set(true); });
    }};
    hub_->run_if_simulated(task);
    if (hub_->setup().simulated || !hub_->post(task))
      return {};  // Without the actor there are no keys.
    if (is_done->wait_until(hub_->now() + std::chrono::seconds(5))) return {};
    return {errc::unavailable, "the keys of this node were not searched within 5 s"};
  }

  const std::shared_ptr<cluster_hub> hub_;
};

}  // namespace

std::vector<data_declaration> pending_work_data(hub_finder hub_of) {
  const char* const kept = "until it has run, or an operator drops it";
  return {{.name = "pending work of keys",
           .medium = data_medium::packed,
           .holds = "keys and requests of timers, sends and events",
           .kept = kept,
           .key = {"service", "key", "id", "kind"},
           .read_packed = std::bind_front(read_stored_work, list_pending_work)},
          {.name = "dead letters of keys",
           .medium = data_medium::packed,
           .holds = "keys and requests of pending work that was refused or given up",
           .kept = "until an operator replays or drops them",
           .key = {"service", "key", "id", "kind"},
           .read_packed = std::bind_front(read_stored_work, list_dead_letters),
           .remove_packed = remove_dead_letters},
          {.name = work_in_memory_name,
           .medium = data_medium::memory,
           .holds = "keys and requests of timers",
           .kept = kept,
           .holder = [hub_of](const module_context& node) {
             return std::make_unique<work_in_memory>(hub_of(node));
           }}};
}

}  // namespace troupe::cluster
