#pragma once

#include <cstdio>
#include <filesystem>

#include "actors/apps/detection/records/field_account.hpp"
#include "actors/apps/detection/records/flow_lines.hpp"

namespace troupe::detection {

/// How far a log was read. The mark recognises the file under another name, and in a copy.
struct log_position {
  std::uint64_t offset = 0;  // behind a whole line
  std::uint64_t mark = 0;    // a hash of the bytes before it

  friend bool operator==(const log_position&, const log_position&) = default;
};

/// Reads a log that grows and is rotated, by renaming or by copying and truncating. After a rotation it reads
/// the rest of the old file first, which it still has open or finds in the same folder.
class log_follower {
 public:
  static constexpr std::size_t block_bytes = std::size_t{4} << 20U;

  static constexpr const char* gap_text =
      "it was rotated, and the old file is gone or packed, so its last lines may be lost; let "
      "old files stay unpacked in the same folder until they are read";

  struct progress {
    bool has_more = false;
    bool has_gap = false;
    std::uint64_t other_events = 0;
    std::uint64_t unreadable = 0;  // lines, and old files that are gone
    std::string rejection = {};    // of the last of these
    std::string problem = {};      // why the log cannot be read now
    /// Each comes once, however often the log is rotated.
    std::vector<field_account::finding> unused_fields = {};
  };

  log_follower(std::filesystem::path path, log_position position, time_zone zone = {})
      : path_(std::move(path)), position_(position), zone_(zone) {}

  /// Reads the whole lines of one block.
  [[nodiscard]] progress read(const sensed_sink& sink);
  [[nodiscard]] const log_position& position() const noexcept { return position_; }

 private:
  using open_log = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

  [[nodiscard]] static open_log open(const std::filesystem::path& path);
  /// The newest comes first.
  [[nodiscard]] std::vector<std::filesystem::path> rotated_files() const;
  void find_position(progress& out);
  void learn_columns();
  /// Null unless a rotated file is newer than all that are packed, and one is.
  [[nodiscard]] open_log first_unpacked() const;
  [[nodiscard]] open_log successor() const;
  /// Returns what follows the last whole line.
  std::string_view read_block(std::string_view block, const sensed_sink& sink, progress& out);
  void read_line(std::string_view line, const sensed_sink& sink, progress& out);
  void go_on_in(open_log next, std::string_view cut_line, const sensed_sink& sink, progress& out);

  std::filesystem::path path_;
  log_position position_;
  open_log file_{nullptr, std::fclose};
  time_zone zone_;
  flow_lines lines_{zone_};
  field_account account_;
};

}  // namespace troupe::detection
