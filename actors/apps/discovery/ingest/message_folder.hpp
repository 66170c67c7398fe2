#pragma once

#include "actors/apps/discovery/ingest/piece_framer.hpp"

namespace troupe::ingest {

/// Presents the files of a folder as the lines of a log: each is one message, in the order of their names.
/// `stated` rules cut them anew. Errors begin with the path.
[[nodiscard]] result<std::unique_ptr<capture_file>> open_message_folder(
    const std::string& path, const sender_rules& stated, const progress_callback& on_progress,
    const std::stop_token& stop);

}  // namespace troupe::ingest
