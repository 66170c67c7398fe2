// The steps of `open_input` and `open_interface`, for a reader that knows further forms or keeps timers.
#pragma once

#include "actors/discovery/ingest/input.hpp"

namespace troupe::ingest {

/// Returns an input without `packets`, whose reader gives the bytes behind gzip, zstd or xz.
[[nodiscard]] packet_input unpack_input(std::unique_ptr<byte_source> source,
                                        std::uint64_t limit_bytes);

/// Makes the reader give UTF-8 if its buffered bytes are UTF-16 or UTF-32.
void decode_wide_text(packet_input& input);

/// Recognises the form of an unpacked input, and sets its `packets`.
[[nodiscard]] result<packet_input> recognise_input(packet_input input, const std::string& name,
                                                   const log_options& log);

/// Calls `on_idle` before each wait for packets, which lasts 50 ms at most.
[[nodiscard]] result<std::unique_ptr<capture_file>> open_interface(const std::string& name,
                                                                   const std::string& filter,
                                                                   const std::stop_token& stop,
                                                                   std::function<void()> on_idle);

}  // namespace troupe::ingest
