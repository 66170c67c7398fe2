#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/entities/pending_entry.hpp"

// The rows under the lease of a stored key (docs/decisions/0081-pending-work-in-the-rows-of-its-key.md):
//
//   state                   what the worker saves
//   timers                  a KeyTimers: the timers, the next sends, and where the backlogs begin and end
//   backlog/QUEUE/NUMBER    a ParkedWork: one further send
//   dead-letter/TIME-ID     a ParkedWork
//   watches/ACTOR-ID        a StoredWatch, see `recorded_watches`
//   requests..., responses...  see `kept_requests` and `request_archive`
//
// Numbers in names are decimal and of a fixed width, so that they have their order in each collation.

namespace troupe::cluster {

inline constexpr std::string_view backlog_prefix = "backlog/";
inline constexpr std::string_view dead_letter_prefix = "dead-letter/";
inline constexpr std::string_view watch_prefix = "watches/";

/// How long the rows of a key stay after it has lost its state and finished its work.
inline constexpr std::chrono::milliseconds vacant_key_retention = std::chrono::minutes(30);

/// The last two are in the row `requests`, with the time at which the sweep must look at the key.
enum class tag_kind : char { sends, timers, vacancy, kept_requests };

/// The first bytes of a row, by which an index sorts it. They are a field that older releases skip, and rows
/// of those sort before all tags.
[[nodiscard]] std::string index_tag(tag_kind kind, std::string_view service, std::int64_t time_ms);
/// It sorts before all tags of this kind, and after those of the kinds before it.
[[nodiscard]] std::string first_index_tag(tag_kind kind);
[[nodiscard]] std::string_view without_index_tag(std::string_view row);

/// The row `timers`. No work is no bytes. `sends` follow those of `work`, without the cost of a copy.
[[nodiscard]] std::string encode_work(std::string_view service, wire::KeyTimers work,
                                      std::span<const wire::KeyTimers::Send* const> sends = {});
/// Both return `bad_config` for bytes that this release cannot read.
[[nodiscard]] result<wire::KeyTimers> decode_work(const std::string& row);
[[nodiscard]] result<wire::ParkedWork> decode_parked(const std::string& row);
[[nodiscard]] std::string encode_parked(wire::KeyTimers::Send send);
[[nodiscard]] std::string encode_parked(wire::KeyTimers::Timer timer);

/// Remembers what was last written to one row.
class row_digest {
 public:
  /// Returns whether the content differs from that of the call before, and true at first.
  [[nodiscard]] bool replace(std::string_view content);

 private:
  std::pair<std::uint64_t, std::uint64_t> hash_;
};

[[nodiscard]] wire::KeyTimers::Send send_to_wire(detail::key_send send);

[[nodiscard]] std::string backlog_row(std::uint64_t queue, std::uint64_t number);
/// Whether the row with this name and send still waits in the backlog.
[[nodiscard]] bool is_in_backlog(const wire::KeyTimers::Backlog& backlog, const std::string& row,
                                 const wire::KeyTimers::Send& send);
[[nodiscard]] std::string dead_letter_row(std::int64_t time_ms, std::uint64_t id);
[[nodiscard]] std::int64_t time_of_dead_letter(std::string_view row);

/// For a record that `cancels`, it is the beginning of the names of all watches that this ends.
[[nodiscard]] std::string watch_row(const wire::Watch& watch);
[[nodiscard]] std::string encode_watch(const wire::Watch& watch);
/// Returns `bad_config` for bytes that this release cannot read.
[[nodiscard]] result<wire::Watch> decode_watch(const std::string& row);

/// The ids by which operators name what is in the row `timers`. That of other work is the name of its row.
[[nodiscard]] std::string id_of_timer(std::string_view name);
[[nodiscard]] std::string id_of_send(const wire::KeyTimers::Send& send);

[[nodiscard]] pending_entry entry_of(const std::string& service, const std::string& key,
                                     const wire::KeyTimers::Timer& timer);
[[nodiscard]] pending_entry entry_of(const std::string& service, const std::string& key,
                                     const wire::KeyTimers::Send& send);

}  // namespace troupe::cluster
