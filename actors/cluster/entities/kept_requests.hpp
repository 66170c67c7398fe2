#pragma once

#include <array>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/entities/request_archive.hpp"

namespace troupe::cluster {

/// By which a stored key recognizes a request.
struct request_identity {
  request_identity() = default;
  explicit request_identity(const wire::Call& call);

  /// Whether the request is a send that this error ends for good.
  [[nodiscard]] bool is_refused_send(const error& problem) const;

  /// Two requests that share one of these must not be open at the same time. Missing ones are zeros.
  using mark = std::pair<std::uint64_t, std::uint64_t>;
  [[nodiscard]] std::array<mark, 4> marks() const;

  wire::Identity sent;
  // The hashes are 0 without an idempotency key.
  mark key;  // of the key and its `idempotency_scope`
  mark
      key_of_address;  // of the key and its caller, if that differs. Release 0.7.0 knows only this one.
  std::uint64_t request_hash = 0;
  std::string outbox_row;  // the content of the row of its outbox, once a send is admitted
};

/// What one stored key remembers of its requests, so that one which comes again gets its first response.
///
/// - The runtime's own retries have a sender and a sequence number. Whatever is forgotten raises a watermark, and
///   numbers up to that are refused. So none runs twice, whatever the limits are.
/// - Idempotency keys fill a ring of pages, of which a commit writes only the last. A page that leaves the ring before its
///   time is over goes into the `request_archive`. While that has any, each idempotency key must be looked up there.
/// - An item of a pipeline cannot go on without its response, so large ones fill a second ring, one in each page.
/// - Each outbox that sends to the key has a row with its last position. Only a few of these are in memory.
class kept_requests {
 public:
  static constexpr std::size_t max_response_bytes = 16U << 10U;
  static constexpr std::size_t max_large_bytes =
      4U << 20U;  // of the second ring, unless it has one page
  static constexpr int max_senders = 128;
  static constexpr std::size_t max_senders_bytes = 32U << 10U;
  static constexpr std::size_t full_pages = 128;
  static constexpr int page_requests = 32;
  static constexpr std::size_t page_bytes = 6U << 10U;
  /// A page takes the requests of one such part of the day, and an archive is swept once in each.
  static constexpr std::chrono::milliseconds page_time = std::chrono::minutes(30);
  static constexpr const char* senders_row = "requests";
  static constexpr std::string_view outbox_prefix = "requests-from/";

  /// Returns `bad_config` for rows that this release cannot read.
  [[nodiscard]] static result<kept_requests> read(const key_rows& rows);
  [[nodiscard]] static std::string outbox_row(const wire::Identity& identity);
  /// Takes the content of that row, and returns the reply if the send must not run.
  [[nodiscard]] static std::optional<wire::Reply> find_send(const wire::Identity& identity,
                                                            const std::string& row);

  /// The time after which the page with these first bytes has expired, or `nullopt` if this release cannot read it.
  [[nodiscard]] static std::optional<std::int64_t> expiry_of_page(std::string_view start);
  /// Takes the row for all senders. Returns it without its tag and its expired responses, if it has such responses.
  [[nodiscard]] static std::optional<std::string> without_old_responses(const std::string& row,
                                                                        std::int64_t now_ms);
  /// When an archive must be swept next.
  [[nodiscard]] static std::int64_t next_sweep_ms(std::int64_t now_ms);

  /// Whether `find` has to wait for a lookup in the archive.
  [[nodiscard]] bool needs_lookup(const request_identity& identity) const;
  /// Returns the rows to read, see `request_archive::rows_to_read`. What the lookup before has found is forgotten.
  [[nodiscard]] std::vector<std::string> begin_lookup(
      std::span<const request_identity* const> identities);
  [[nodiscard]] error end_lookup(const key_rows& rows, std::int64_t now_ms);
  /// Returns the reply if the request must not run.
  [[nodiscard]] std::optional<wire::Reply> find(const request_identity& identity) const;
  /// Returns `overloaded` for a new request that the archive has no room to remember.
  [[nodiscard]] error check_room(const request_identity& identity, std::uint64_t max_bytes,
                                 std::int64_t now_ms) const;
  /// The row of the send's outbox if that is in memory, and else an empty text.
  [[nodiscard]] std::string recent_outbox_row(const wire::Identity& identity) const;
  /// Whether the send must run. If not, only its row can say.
  [[nodiscard]] bool is_surely_new_send(const wire::Identity& identity) const;
  /// Keeps a response or a refusal, and puts the rows to write into `rows`. With `erases`, no response stays.
  void record(const request_identity& identity, const wire::Reply& reply, std::int64_t now_ms,
              bool erases, key_rows& rows);
  /// Completes these rows for a write. There is at least one then. Its tag says when the sweep must look at the key.
  void save(std::int64_t now_ms, bool is_vacant, key_rows& rows);
  /// Whether a send since the last call was the first of its outbox, whose row is new then.
  [[nodiscard]] bool take_new_outbox() noexcept { return std::exchange(has_new_outbox_, false); }
  /// The store has that write. Returns whether the archive must be swept now, since the tag of a busy key is never due.
  [[nodiscard]] bool confirm();
  /// If the key has no rows, they may have expired. It then refuses retries that could be from before that.
  void allow_for_expiry(std::int64_t now_ms);
  /// The time of the key's first send. It is a later one only after its rows were deleted.
  [[nodiscard]] std::uint64_t own_epoch(std::int64_t now_ms);
  /// About the key's own sends, see send_history.hpp.
  void note_given_up(std::uint64_t position);
  [[nodiscard]] std::uint64_t given_up() const { return senders_.given_up(); }
  /// An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const;

 private:
  struct page {
    std::uint64_t number = 0;
    std::int64_t written_ms = 0;
    int count = 0;
    std::string requests = {};  // a KeptRequests with nothing else
    bool is_large = false;

    [[nodiscard]] std::string row_name() const;
    [[nodiscard]] std::string row() const;
    [[nodiscard]] std::int64_t expiry_ms() const { return written_ms + request_retention.count(); }
  };
  /// What of the archive is in memory.
  struct archive_view {
    // They have left the ring, and stay until a lookup begins that can see them in the store.
    std::vector<page> pages;
    std::size_t saved = 0;  // These count the first of them.
    std::size_t confirmed = 0;
    std::set<request_identity::mark> keys;  // of the latest lookup,
    std::vector<page> found;                // which has one page once it has ended
    std::int64_t next_sweep_ms = 0;
    bool needs_sweep = false;  // after the write that runs
  };

  [[nodiscard]] static std::optional<wire::Reply> find_in_pages(const std::vector<page>& pages,
                                                                const request_identity& identity);
  void add_large(const request_identity& identity, const wire::Reply& reply, std::int64_t now_ms,
                 key_rows& rows);
  void forget_old(std::int64_t now_ms, key_rows& rows);
  [[nodiscard]] std::string tag(std::int64_t now_ms, bool is_vacant) const;
  /// Forgets those that were written earlier, or are beyond the limits.
  void trim_large(std::int64_t min_written_ms, key_rows& rows);
  void add_to_sender(const wire::Identity& identity, wire::KeptRequests::Request kept);
  void add_to_page(const request_identity& identity, wire::KeptRequests::Request kept,
                   std::int64_t now_ms, key_rows& rows);
  void open_page(key_rows& rows);
  void add_send(const request_identity& identity, bool is_refused, key_rows& rows);
  void trim_senders(std::uint64_t sequence);
  void erase_responses(std::int64_t now_ms, key_rows& rows);

  wire::KeptRequests senders_;
  std::vector<page> pages_;  // the oldest first
  std::vector<page> large_pages_;
  request_archive archive_;
  archive_view view_;
  key_rows recent_positions_;
  bool has_new_outbox_ = false;
};

}  // namespace troupe::cluster
