#include "runtime/modules/models/cli/large_upload.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/json_limits.hpp>

#include <fstream>

#include "actors/modules/models/manifest.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/modules/models/cli/local_files.hpp"

namespace troupe::cli {

file_sets::file_paths find_large_files(const invocation& call) {
  if (file_sets::file_paths paths = files_in_named_folder(call); !paths.empty()) return paths;
  const std::vector<std::string>& names = call.values("file");
  file_sets::file_paths paths;
  for (const std::filesystem::path path : names) {
    std::error_code unreadable;  // `read_model` reports these cases, and can read a pipe.
    if (!is_regular_file(path, unreadable) || !paths.emplace(path.filename(), path).second)
      return {};
  }
  if (paths.size() > models::manifest::max_files) return paths;
  const std::uint64_t bytes = file_sets::total_bytes_of(paths);
  // Nodes with a higher limit may share no folder.
  if (bytes <= model_settings().max_bytes ||
      bytes <= call.ask("GET", "/v1/models").at("max_bytes").get<std::uint64_t>())
    paths.clear();
  return paths;
}

void upload_large_files(invocation& call, const model_version& model,
                        const file_sets::file_paths& paths, const console& io) {
  const nlohmann::json upload =
      ask_patiently(call, "POST", "/v1/models/upload", {}, value_or_throw(models::pack(model)));
  if (!upload.at("needs_files")) return;
  const std::uint64_t total = file_sets::total_bytes_of(paths);
  std::string buffer(std::clamp<std::size_t>(upload.at("piece_bytes"), 1, 4U << 20U), '\0');
  std::uint64_t sent = 0;
  std::size_t index = 0;
  for (const auto& [name, path] : paths) {
    // The node's verification reports a file that cannot be read to its end, or changes meanwhile.
    std::ifstream input(path, std::ios::binary);
    for (const std::uint64_t start = sent;
         input.read(buffer.data(), std::ssize(buffer)).gcount() > 0;) {
      throw_if_signalled(io);
      const std::string_view piece(buffer.data(), static_cast<std::size_t>(input.gcount()));
      static_cast<void>(call.ask("POST", "/v1/models/piece",
                                 {{"key", upload.at("key").get<std::string>()},
                                  {"file", std::to_string(index)},
                                  {"offset", std::to_string(sent - start)}},
                                 piece));
      sent += piece.size();
      call.progress("uploading", sent, total);
    }
    ++index;
  }
}

nlohmann::json ask_patiently(const invocation& call, const char* method, const std::string& path,
                             const http_fields& parameters, std::string_view body) {
  const http::http_answer response = value_or_throw(http::http_send(
      method, concat({call.node_url(), path, query_of(parameters)}), value_or_throw(call.token()),
      body, {.timeout = std::chrono::hours(1), .max_bytes = 64U << 20U}));
  nlohmann::json tree = check_json_limits(response.body, report_limits)
                            ? nlohmann::json()
                            : nlohmann::json::parse(response.body, nullptr, false);
  if (response.status == 200 && tree.is_object()) return tree;
  std::string reason = concat({"the node answered status ", std::to_string(response.status)});
  if (tree.is_object()) reason = tree.value(nlohmann::json::json_pointer("/error/what"), reason);
  throw command_failure({errc::bad_input, reason});
}

}  // namespace troupe::cli
