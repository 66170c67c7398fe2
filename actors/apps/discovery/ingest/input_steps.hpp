// The steps of `open_input`, for a reader that knows further forms.
#pragma once

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/input.hpp"

namespace troupe::logs {
struct parser_options;
}  // namespace troupe::logs

namespace troupe::ingest {

/// Returns an input without `packets`, whose reader gives the bytes behind gzip, zstd or xz.
[[nodiscard]] packet_input unpack_input(std::unique_ptr<byte_source> source,
                                        std::uint64_t limit_bytes);

/// Recognises the form of an unpacked input, and sets its `packets`. Raw recordings are not among
/// these forms.
[[nodiscard]] result<packet_input> recognise_input(packet_input input, const std::string& name,
                                                   const log_options& log);

/// Returns null if the reader's text has none of the forms of logs. `excess` then names the limit that is the
/// reason, if one is. The reader must outlive the result.
[[nodiscard]] std::unique_ptr<capture_file> open_log(byte_reader& reader,
                                                     const logs::parser_options& options,
                                                     const sender_rules& stated,
                                                     std::string& excess);

}  // namespace troupe::ingest
