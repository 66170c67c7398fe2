#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/support/output_file.hpp>
#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// The target of a command's results: the output stream, one file, or a folder with one file for
/// each input.
class output {
 public:
  /// `target` is empty or "-" for the output stream; otherwise it is a folder or a file. A folder
  /// exists already, or its name ends in a slash: then it is created. Inputs are never overwritten:
  /// a target file that is one of the `inputs` is rejected, and in a folder the result gets another
  /// name. `mode` is that of `output_file`.
  [[nodiscard]] static result<output> open(const std::string& target,
                                           const std::vector<std::string>& inputs, console& io,
                                           unsigned mode = 0666);

  [[nodiscard]] bool is_folder() const noexcept { return !folder_.empty(); }
  [[nodiscard]] bool is_stream() const noexcept { return folder_.empty() && !file_; }

  /// Returns the stream for the result `stem` + `extension`: a new file if the target is a folder,
  /// otherwise always the same stream.
  [[nodiscard]] std::ostream& stream_for(const std::string& stem, const std::string& extension);

  /// Writes out what is buffered. The error names the file and the reason.
  [[nodiscard]] error flush();
  /// Ends the result that `stream_for` began. In a folder, its file gets its final name now.
  void end_part();
  /// Ends the output. A single target file gets its final name only if `has_results` is true;
  /// otherwise an earlier file of that name stays as it is.
  [[nodiscard]] error close(bool has_results);

  /// Whether the reader of the output stream has gone away, as in `troupe ... | head`.
  [[nodiscard]] bool abandoned() const;

 private:
  explicit output(console& io, unsigned mode) : io_(&io), mode_(mode) {}

  [[nodiscard]] std::filesystem::path unused_path(const std::string& stem,
                                                  const std::string& extension);

  console* io_;
  unsigned mode_;
  std::filesystem::path folder_;
  std::unique_ptr<output_file> file_;
  std::ofstream null_stream_;                   // never opened: discards what is written
  std::set<std::filesystem::path> used_paths_;  // in the folder, inputs included
  error first_error_;
};

/// Replaces a file by `content`, or leaves it as it is. `mode` is that of `output_file`.
[[nodiscard]] error write_whole_file(const std::filesystem::path& path, std::string_view content,
                                     unsigned mode = 0666);

/// Returns the name of a file up to its first dot, which is what users call a capture: "dns" for
/// "captures/dns.jsonl.gz". Returns "stdin" for "-".
[[nodiscard]] std::string stem_of(const std::string& path);

/// Returns the last part of a path, or "stdin" for "-".
[[nodiscard]] std::string base_name(const std::string& path);

/// Returns `text` as a safe file name: letters, digits, '-', '_' and '.' stay, everything else and
/// a leading '.' become '_'.
[[nodiscard]] std::string file_name_of(const std::string& text);

}  // namespace troupe::cli
