#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

/// By which a stored key recognizes a request.
struct request_identity {
  request_identity() = default;
  explicit request_identity(const wire::Call& call);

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
/// - Each outbox that sends to the key has a row with its last position, which is not kept in memory.
class kept_requests {
 public:
  static constexpr std::size_t max_response_bytes = 16U << 10U;
  static constexpr int max_senders = 128;
  static constexpr std::size_t max_senders_bytes = 32U << 10U;
  static constexpr std::size_t full_pages = 128;
  static constexpr int page_requests = 32;
  static constexpr std::size_t page_bytes = 6U << 10U;
  static constexpr std::chrono::milliseconds retention = std::chrono::hours(24);
  static constexpr std::string_view outbox_prefix = "requests-from/";

  /// Both return `bad_config` for rows that this release cannot read.
  [[nodiscard]] static result<kept_requests> read(const key_rows& rows);
  [[nodiscard]] static result<std::uint64_t> outbox_position_in(const std::string& row);
  [[nodiscard]] static std::string outbox_row(const wire::Identity& identity);

  /// Returns the reply if the request must not run.
  [[nodiscard]] std::optional<wire::Reply> find(const request_identity& identity) const;
  /// Keeps a response or `bad_input`. Returns the rows to write, at least one. With `erases`, no response stays.
  [[nodiscard]] key_rows record(const request_identity& identity, const wire::Reply& reply,
                                std::int64_t now_ms, bool erases);
  /// An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const;

 private:
  struct page {
    std::uint64_t number = 0;
    std::int64_t written_ms = 0;
    int count = 0;
    std::string requests = {};  // a KeptRequests with nothing else

    [[nodiscard]] std::string row_name() const;
    [[nodiscard]] std::string row() const;
  };

  [[nodiscard]] std::optional<wire::Reply> find_in_pages(const request_identity& identity) const;
  void add_to_sender(const wire::Identity& identity, wire::KeptRequests::Request kept);
  void add_to_page(const request_identity& identity, wire::KeptRequests::Request kept,
                   std::int64_t now_ms);
  void trim_senders(std::uint64_t sequence);
  void erase_responses();

  wire::KeptRequests senders_;
  std::vector<page> pages_;  // the oldest first
};

}  // namespace troupe::cluster
