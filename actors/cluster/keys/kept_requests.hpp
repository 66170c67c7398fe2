#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

/// By which a stored key recognizes a request.
struct request_identity {
  request_identity() = default;
  explicit request_identity(const wire::Call& call);

  /// Whether the request is a send that this error ends for good.
  [[nodiscard]] bool is_refused_send(const error& problem) const;

  /// Two requests that share one of these must not be open at the same time. Missing ones are zeros.
  using mark = std::pair<std::uint64_t, std::uint64_t>;
  [[nodiscard]] std::array<mark, 3> marks() const;

  wire::Identity sent;
  // The hashes are 0 without an idempotency key.
  std::uint64_t key_low = 0;
  std::uint64_t key_high = 0;
  std::uint64_t request_hash = 0;
};

/// What one stored key remembers of its requests, so that one which comes again gets its first response.
///
/// - The runtime's own retries have a sender and a sequence number. Whatever is forgotten raises a watermark, and
///   numbers up to that are refused. So none runs twice, whatever the limits are.
/// - Idempotency keys fill a ring of pages, of which a commit writes only the last.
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
  static constexpr std::chrono::milliseconds retention = std::chrono::hours(24);
  static constexpr const char* senders_row = "requests";
  static constexpr std::string_view outbox_prefix = "requests-from/";

  /// Returns `bad_config` for rows that this release cannot read.
  [[nodiscard]] static result<kept_requests> read(const key_rows& rows);
  [[nodiscard]] static std::string outbox_row(const wire::Identity& identity);
  /// Takes the content of that row, and returns the reply if the send must not run.
  [[nodiscard]] static std::optional<wire::Reply> find_send(const wire::Identity& identity,
                                                            const std::string& row);

  /// Returns the reply if the request must not run.
  [[nodiscard]] std::optional<wire::Reply> find(const request_identity& identity) const;
  /// Whether the send must run. If not, only its row can say.
  [[nodiscard]] bool is_surely_new_send(const wire::Identity& identity) const;
  /// Keeps a response or a refusal, and puts the rows to write into `rows`. With `erases`, no response stays.
  void record(const request_identity& identity, const wire::Reply& reply, std::int64_t now_ms,
              bool erases, key_rows& rows);
  /// Completes these rows for a write. There is at least one then.
  void save(std::int64_t now_ms, key_rows& rows);
  /// Tags the result of `save` with the time at which all rows of the key may be deleted.
  void mark_as_vacant(key_rows& rows, std::int64_t now_ms) const;
  /// If the key has no rows, they may have expired. It then refuses retries that could be from before that.
  void allow_for_expiry(std::int64_t now_ms);
  /// The time of the key's first send. It is a later one only after its rows were deleted.
  [[nodiscard]] std::uint64_t own_epoch(std::int64_t now_ms);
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
  };

  [[nodiscard]] static std::optional<wire::Reply> find_in_pages(const std::vector<page>& pages,
                                                                const request_identity& identity);
  void add_large(const request_identity& identity, const wire::Reply& reply, std::int64_t now_ms,
                 key_rows& rows);
  void forget_old(std::int64_t now_ms, key_rows& rows);
  /// Forgets those that were written earlier, or are beyond the limits.
  void trim_large(std::int64_t min_written_ms, key_rows& rows);
  void add_to_sender(const wire::Identity& identity, wire::KeptRequests::Request kept);
  void add_to_page(const request_identity& identity, wire::KeptRequests::Request kept,
                   std::int64_t now_ms);
  void trim_senders(std::uint64_t sequence);
  void erase_responses();

  wire::KeptRequests senders_;
  std::vector<page> pages_;  // the oldest first
  std::vector<page> large_pages_;
  key_rows recent_positions_;
};

}  // namespace troupe::cluster
