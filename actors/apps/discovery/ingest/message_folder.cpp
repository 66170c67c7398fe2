#include "actors/apps/discovery/ingest/message_folder.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <filesystem>
#include <map>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/packets/link_type.hpp"
#include "actors/files/input_file.hpp"

namespace troupe::ingest {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_folder_entries = 100'000;
constexpr std::size_t sample_files = 64;

// Numbers get zeros in front, so that "2.bin" comes before "10.bin".
std::string natural_order_key(std::string_view name) {
  constexpr std::size_t digits = 20;
  std::string key;
  while (!name.empty()) {
    const std::size_t size = std::min(name.find_first_not_of("0123456789"), name.size());
    if (size > 0) key.append(digits - std::min(size, digits), '0');
    key += name.substr(0, std::max<std::size_t>(size, 1));
    name.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return key;
}

std::string file_label(const fs::path& file) {
  return concat({"file ", clean_text(file.filename().string())});
}

// Windows marks a download with a stream beside its content, which a copy to another system turns into a file.
bool is_hidden_file(std::string_view name) {
  return name.starts_with('.') || name.ends_with("Zone.Identifier");
}

result<std::vector<fs::path>> list_folder(const std::string& folder) {
  std::multimap<std::string, fs::path> sorted;
  std::error_code failure;
  for (fs::directory_iterator entry(folder, failure); !failure && entry != fs::end(entry);
       entry.increment(failure)) {
    const std::string name = entry->path().filename().string();
    if (!is_hidden_file(name)) sorted.emplace(concat({natural_order_key(name), "/", name}), *entry);
    if (sorted.size() > max_folder_entries)
      return error{errc::too_large,
                   "it has more than 100,000 files, the limit of a folder; split it"};
  }
  if (failure)
    return error{errc::bad_input, concat({"cannot be read: ", failure.message(),
                                          "; check the name and the rights"})};
  std::vector<fs::path> files;
  files.reserve(sorted.size());
  for (auto& [key, file] : sorted) files.push_back(std::move(file));
  return files;
}

// Notes and scripts often lie beside the messages. Extensions such as ".tx" and ".001" may differ, though.
class text_beside_messages {
 public:
  explicit text_beside_messages(std::span<const fs::path> files) : files_(files.size()) {
    for (const fs::path& file : files) ++counts_[file.extension()];
  }

  [[nodiscard]] bool contains(const fs::path& file) const {
    constexpr std::string_view extensions =
        ".md .txt .rst .py .sh .json .yaml .yml .csv .log .ini .db";
    return file.filename() == "README" ||
           (tables::is_among(tables::lower_case(file.extension().string()), extensions) &&
            counts_.at(file.extension()) * 2 < files_);
  }

 private:
  std::size_t files_;
  std::map<fs::path, std::size_t> counts_;  // by extension
};

// A message may consist of UTF-16. A file with a mark or with hex digits is text that somebody has saved.
bool is_saved_wide_text(std::string_view content) {
  if (!tables::check_not_wide(content)) return false;
  if (as_bytes(content).front() >= 0xfe) return true;
  std::string letters(content);
  std::erase(letters, '\0');
  return !logs::hex_bytes(letters).empty();
}

// The error is the reason why the file is not used, and does not name it.
result<std::string> content_of(const fs::path& file) {
  std::error_code failure;
  if (!fs::is_regular_file(file, failure)) return error{errc::bad_input, "no plain file"};
  auto source = open_file(file.string(), {}, {});
  if (!source) return error{errc::bad_input, "a file that cannot be read"};
  const unpacked_input input = unpack(*std::move(source));
  // Most files end within the reader's window, which a larger request would make grow.
  constexpr std::size_t usual_bytes = 65'536;
  byte_view bytes = input.reader->peek(usual_bytes);
  if (bytes.size() == usual_bytes) bytes = input.reader->peek(record_limit_bytes + 1);
  if (bytes.size() >= 24 &&
      (looks_like_pcap(bytes) || looks_like_pcapng(bytes) || looks_like_btsnoop(bytes)))
    return error{errc::bad_input, "a capture, which must be given by its own name"};
  if (bytes.size() > record_limit_bytes) return error{errc::too_large, "a file of more than 1 MiB"};
  if (!input.reader->problem().empty()) return error{errc::bad_input, "a damaged file"};
  if (bytes.empty()) return error{errc::bad_input, "an empty file"};
  if (is_saved_wide_text(as_text(bytes)))
    return error{errc::bad_input,
                 "a file that is not UTF-8; convert it with `iconv -f ENCODING -t UTF-8`"};
  return std::string(as_text(bytes));
}

// Returns no bytes unless the file is text with nothing but hex.
logs::byte_string bytes_of_hex_file(std::string_view content) {
  const result<std::string> text = tables::decode_text(content);
  return text ? logs::hex_bytes(*text) : logs::byte_string();
}

// `xxd -p` and dumps wrap one message at 16 or 30 bytes.
bool has_lines_of_messages(std::string_view text) {
  const std::size_t width = logs::hex_bytes(std::string(tables::take_line(text))).size();
  return !trimmed(text).empty() && width != 16 && width != 30;
}

class message_folder final : public framed_file {
 public:
  message_folder(std::vector<fs::path> files, const sender_rules& stated,
                 progress_callback on_progress, std::stop_token stop)
      : files_(std::move(files)),
        framer_(stated),
        on_progress_(std::move(on_progress)),
        stop_(std::move(stop)) {
    learn();
  }

  std::optional<raw_packet> next() override {
    while (ready_.empty() && next_file_ < files_.size()) read_files();
    if (ready_.empty()) return std::nullopt;
    record_ = std::move(ready_.front());
    ready_.pop_front();
    return raw_packet{.number = record_.line,
                      .link_type = link_log_message,
                      .bytes = record_.bytes,
                      .wire_bytes = static_cast<std::uint32_t>(record_.bytes.size()),
                      .dir = record_.dir.value_or(direction::client_to_server)};
  }

  void describe(ingest_report& report) const override {
    report.format = is_hex_ ? "folder with a message in hex in each file"
                            : "folder with a message in each file";
    report.bytes = bytes_;
    const std::string marks = directions_.description();
    report.read_as = concat(
        {std::to_string(files_.size()), files_.size() == 1 ? " file, " : " files, ",
         marks.empty() ? "no directions" : concat({"directions from ", marks}), ", no times"});
    report.notes.push_back(
        concat({"files count as lines, in the order of their names; line 1 is the ",
                file_label(files_[0])}));
    if (has_other_files_) report.notes.emplace_back("notes and scripts were passed over");
    if (framer_.is_stated()) framer_.describe(report);
    if (doubt_.empty()) return;
    report.notes.push_back(concat({"warning: ", doubt_}));
    report.warnings.push_back(doubt_);
  }

  [[nodiscard]] framing frames() const override { return framer_.frames(); }

 private:
  void learn() {
    std::vector<std::string> names;
    std::ptrdiff_t hex_lead = 0;
    for (const fs::path& file : files_) {
      if (other_files_.contains(file)) continue;
      names.push_back(file.filename().string());
      if (names.size() > sample_files) continue;
      if (const result<std::string> content = content_of(file))
        hex_lead += bytes_of_hex_file(*content).empty() ? -1 : 1;
    }
    is_hex_ = hex_lead > 0;
    directions_ = logs::direction_reader(names);
  }

  void read_files() {
    const std::size_t end = std::min(files_.size(), next_file_ + sample_files);
    for (; next_file_ < end; ++next_file_) read_file(files_[next_file_]);
    if (on_progress_) on_progress_(bytes_, 0);
    if (stop_.stop_requested() && next_file_ < files_.size()) {
      problem_ = "reading was stopped";
      next_file_ = files_.size();
    }
    if (framer_.is_stated()) framer_.process(ready_, next_file_ == files_.size());
  }

  void read_file(const fs::path& file) {
    if (other_files_.contains(file)) {
      has_other_files_ = true;
      return;
    }
    const result<std::string> content = content_of(file);
    if (!content) return rejected_.add(content.error().text, 1, 0, file_label(file));
    bytes_ += content->size();
    logs::log_record record{.bytes = is_hex_ ? bytes_of_hex_file(*content)
                                             : logs::byte_string(content->begin(), content->end()),
                            .line = next_file_ + 1};
    if (record.bytes.empty())
      return rejected_.add("no hex, unlike the other files", 1, content->size(), file_label(file));
    if (doubt_.empty() && may_be_log(*content))
      doubt_ =
          concat({"the ", file_label(file),
                  " was read as one message, but looks like a log; give logs by their own names"});
    directions_.read(file.filename().string(), record);
    ready_.push_back(std::move(record));
  }

  [[nodiscard]] bool may_be_log(std::string_view content) const {
    std::string text(tables::without_mark(content.substr(0, 4096)));
    if (tables::check_is_text(text)) return false;
    text.erase(text.find_last_not_of(std::string_view("\0\x1a", 2)) + 1);
    std::ranges::replace(text, '\r', '\n');
    if (is_hex_) return has_lines_of_messages(text);
    std::string_view rest = text;
    std::size_t hex_digits = 0;
    while (!rest.empty()) hex_digits += 2 * logs::evident_hex_bytes(tables::take_line(rest));
    return hex_digits * 5 > text.size();
  }

  std::vector<fs::path> files_;
  text_beside_messages other_files_{files_};
  piece_framer framer_;
  progress_callback on_progress_;
  std::stop_token stop_;
  logs::direction_reader directions_{{}};
  logs::record_queue ready_;
  logs::log_record record_;
  std::size_t next_file_ = 0;
  std::uint64_t bytes_ = 0;
  bool is_hex_ = false;
  bool has_other_files_ = false;
  std::string doubt_;
};

}  // namespace

result<std::unique_ptr<capture_file>> open_message_folder(const std::string& path,
                                                          const sender_rules& stated,
                                                          const progress_callback& on_progress,
                                                          const std::stop_token& stop) {
  result<std::vector<fs::path>> files = list_folder(path);
  if (!files) return error{files.error().code, concat({path, ": ", files.error().text})};
  if (files->empty())
    return error{errc::bad_input,
                 concat({path,
                         ": it is a folder without files; give a capture, a log, or a folder "
                         "with a message in each file"})};
  return std::make_unique<message_folder>(*std::move(files), stated, on_progress, stop);
}

}  // namespace troupe::ingest
