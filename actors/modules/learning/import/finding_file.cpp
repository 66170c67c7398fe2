#include "actors/modules/learning/import/finding_file.hpp"

#include <fmt/core.h>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <filesystem>
#include <set>

#include "actors/files/input_file.hpp"
#include "actors/modules/learning/import/document.hpp"
#include "actors/modules/learning/import/json_splitter.hpp"
#include "messages/tables/zeek_table.hpp"

namespace troupe::learning {
namespace {

constexpr std::size_t max_import_problems = 10;
constexpr json_limits import_limits{.max_values = 1U << 23U};

// Returns the offset of the comma or bracket behind the item that `text` begins with. It must be valid JSON.
std::size_t end_of_item(std::string_view text) {
  int depth = 0;
  bool is_quoted = false;
  for (std::size_t offset = 0; offset < text.size(); ++offset) {
    const char c = text[offset];
    if (c == '\\') ++offset;
    if (c == '"') is_quoted = !is_quoted;
    if (is_quoted) continue;
    depth += static_cast<int>(c == '{' || c == '[') - static_cast<int>(c == '}' || c == ']');
    if (depth < 0 || (depth == 0 && c == ',')) return offset;
  }
  return text.size();
}

// Only one item at a time is a tree, which takes many times the memory of its text.
void read_array(std::string_view text, file_notation& notation, const record_visitor& visit,
                const member_visitor& note) {
  // Of an array that breaks off, nothing is kept. This pass builds nothing, and throws then.
  const auto discard = [](int, nlohmann::json::parse_event_t, nlohmann::json&) { return false; };
  nlohmann::json item = nlohmann::json::parse(text, discard);
  for (std::uint64_t number = 1; !text.starts_with(']'); ++number) {
    text.remove_prefix(1);
    const std::string_view written = trimmed(text.substr(0, end_of_item(text)));
    if (written.empty()) return;
    item = nlohmann::json::parse(written);
    read_array_item({item, "", notation}, number, visit, note);
    text = trimmed(text.substr(static_cast<std::size_t>(written.end() - text.begin())));
  }
}

nlohmann::json object_of_zeek(tables::zeek_table& table, std::string_view line) {
  if (const error problem = table.read_row(line)) throw record_error(problem.text);
  const std::vector<std::string>& names = table.names();
  if (std::ranges::count(names, "note") == 0)
    throw record_error("this log of Zeek has no column note; import its notice.log");
  nlohmann::json object = nlohmann::json::object();
  for (std::size_t index = 0; index < names.size(); ++index)
    if (!table.cells()[index].empty()) object[names[index]] = std::string(table.cells()[index]);
  return object;
}

class finding_stream {
 public:
  finding_stream(unix_seconds now, const finding_sink& sink, file_notation& notation)
      : now_(now), sink_(sink), notation_(notation) {}

  /// Returns whether it takes more.
  bool feed(std::string_view bytes) {
    splitter_.feed(bytes);
    if (splitter_.buffered_bytes() > max_document_bytes)
      failure_ = {errc::too_large, fmt::format("line {}: a JSON value has more than {} MiB; "
                                               "split it, or write a finding on each line",
                                               splitter_.lines() + 1, max_document_bytes >> 20U)};
    return !failure_;
  }

  void reject(std::string problem) {
    if (++report_.rejected <= max_import_problems) report_.problems.push_back(std::move(problem));
  }

  result<import_report> finish() {
    if (failure_) return failure_;
    splitter_.finish();
    if (failure_) return failure_;
    if (report_.rejected > 0 && report_.findings + report_.skipped == 0)
      return error{errc::bad_input,
                   concat({report_.problems.front(), report_.notes.empty() ? "" : "; ",
                           join(report_.notes, "; ")})};
    if (!notation_.note().empty()) report_.notes.push_back(notation_.note());
    return report_;
  }

 private:
  void read_value(std::string_view bytes, std::uint64_t line) {
    const std::string text = tables::to_utf8(bytes);
    const bool is_row = splitter_.is_in_table();
    try {
      if (const error excess =
              is_row ? check_row_size(text) : check_json_limits(text, import_limits))
        throw record_error(excess.text);
      if (is_row && zeek_.read_header(trimmed(text)) != tables::zeek_table::line_kind::row) return;
      const record_visitor visit = [&](std::string_view position, const record_reader& read) {
        read_record(line, position, read);
      };
      const member_visitor note = [&](std::string_view name, std::string_view known) {
        note_member(line, name, known);
      };
      if (text.starts_with('[')) return read_array(text, notation_, visit, note);
      const nlohmann::json value =
          is_row ? object_of_zeek(zeek_, text) : nlohmann::json::parse(text);
      read_document({value, "", notation_}, visit, note);
    } catch (const nlohmann::json::parse_error& problem) {
      reject_syntax(text, line, problem.byte);
    } catch (const nlohmann::json::out_of_range&) {
      reject(fmt::format("line {}: the JSON has a number that is too large", line));
    } catch (const record_error& problem) {
      reject(fmt::format("line {}: {}", line, problem.what()));
    }
  }

  // Each cell takes many times the memory of its tab.
  static error check_row_size(std::string_view text) {
    if (text.size() <= 1U << 20U) return {};
    return {errc::too_large, "a line of a log of Zeek has at most 1 MiB"};
  }

  void note_member(std::uint64_t line, std::string_view name, std::string_view known) {
    if (noted_.size() == max_import_problems || !noted_.emplace(name).second) return;
    report_.notes.push_back(
        fmt::format(R"(line {}: the member {} is ignored, also further on; did you mean "{}"?)",
                    line, tables::quoted_cell(name), known));
  }

  void reject_syntax(std::string_view text, std::uint64_t line, std::size_t byte) {
    if (text.find('\x01') != std::string_view::npos)
      return reject(
          fmt::format("line {}: this is no text; unpack an archive first, and read a capture "
                      "with `troupe detect --format jsonl`",
                      line));
    const std::string_view before = text.substr(0, byte - 1);
    line += static_cast<std::uint64_t>(std::ranges::count(before, '\n'));
    if (byte > text.size())
      return reject(fmt::format("line {}: the JSON breaks off; was it still being written?", line));
    const std::size_t start =
        std::max(before.rfind('\n') + 1, std::max<std::size_t>(byte, 20) - 20);
    reject(fmt::format("line {}: no JSON near {}; give JSON lines, Suricata's EVE or SARIF", line,
                       tables::quoted_cell(text.substr(start, text.find('\n', start) - start))));
  }

  void read_record(std::uint64_t line, std::string_view position, const record_reader& read) {
    if (failure_) return;
    try {
      if (std::optional<finding> item = read())
        keep(*std::move(item));
      else
        ++report_.skipped;
    } catch (const record_error& problem) {
      reject(fmt::format("line {}{}: {}", line, position, problem.what()));
    }
  }

  void keep(finding item) {
    normalize(item);
    if (item.rule.empty())
      throw record_error(R"(it has no "rule"; a finding is {"rule": "name", "severity": "high"})");
    item.last_seen = std::max(item.first_seen, item.last_seen);
    if (item.last_seen == 0) item.last_seen = now_;
    if (item.first_seen == 0) item.first_seen = item.last_seen;
    ++report_.findings;
    failure_ = sink_(std::move(item));
  }

  unix_seconds now_;
  const finding_sink& sink_;
  file_notation& notation_;
  json_splitter splitter_{
      [this](std::string_view text, std::uint64_t line) { read_value(text, line); }};
  tables::zeek_table zeek_;
  import_report report_;
  std::set<std::string> noted_;
  error failure_;
};

result<import_report> read_source(std::unique_ptr<ingest::byte_source> source, unix_seconds now,
                                  const finding_sink& sink, file_notation& notation) {
  std::unique_ptr<ingest::byte_reader> reader = ingest::unpack(std::move(source)).reader;
  const tables::text_encoding encoding = tables::encoding_of(as_text(reader->peek(256)));
  reader = ingest::as_utf8(std::move(reader), encoding);
  finding_stream stream(now, sink, notation);
  while (!reader->peek(1).empty() && stream.feed(as_text(reader->buffered())))
    reader->skip(reader->buffered().size());
  if (const std::string& problem = reader->problem(); !problem.empty())
    stream.reject(
        concat({problem, problem.ends_with("in the middle") ? "; was the file cut off?" : ""}));
  return stream.finish();
}

// What cannot be read is reported when its turn comes.
void pass_cells(std::unique_ptr<ingest::byte_source> source, file_notation& notation) {
  static_cast<void>(read_source(
      std::move(source), 0, [](const finding&) { return error{}; }, notation));
}

}  // namespace

result<import_report> read_finding_file(const std::string& path, unix_seconds now,
                                        const finding_sink& sink,
                                        std::optional<tables::date_order> order) {
  const file_notation::file_reader read_ahead = [&](file_notation& trial) {
    std::error_code problem;
    if (path == "-" || !std::filesystem::is_regular_file(path, problem)) return;
    if (auto again = ingest::open_file(path, {}, {})) pass_cells(*std::move(again), trial);
  };
  file_notation notation(order, read_ahead);
  result<std::unique_ptr<ingest::byte_source>> source = ingest::open_file(path, {}, {});
  if (source) return read_source(*std::move(source), now, sink, notation);
  // The caller names the file.
  return error{errc::bad_input, source.error().text.substr(ingest::name_of_input(path).size() + 2)};
}

result<import_report> read_findings(std::string_view bytes, unix_seconds now,
                                    const finding_sink& sink,
                                    std::optional<tables::date_order> order) {
  file_notation notation(order, [&](file_notation& trial) {
    pass_cells(ingest::open_memory(as_bytes(bytes)), trial);
  });
  return read_source(ingest::open_memory(as_bytes(bytes)), now, sink, notation);
}

}  // namespace troupe::learning
