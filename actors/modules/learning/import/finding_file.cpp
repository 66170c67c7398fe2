#include "actors/modules/learning/import/finding_file.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <set>

#include "actors/files/input_file.hpp"
#include "actors/modules/learning/import/document.hpp"
#include "actors/modules/learning/import/record_lines.hpp"
#include "messages/tables/zeek_table.hpp"

namespace troupe::learning {
namespace {

constexpr std::size_t max_import_problems = 10;
constexpr std::uint64_t max_document_values = 1U << 23U;
constexpr ingest::json_reader_options document_options{.max_string_bytes = max_document_bytes};

// pandas writes NaN for a missing value.
nlohmann::json number_of(std::string_view text) {
  if (const auto natural = parse_number<std::uint64_t>(text)) return *natural;
  if (const auto integer = parse_number<std::int64_t>(text)) return *integer;
  const bool is_tiny = text.contains("e-") || text.contains("E-");
  const double number = parse_number<double>(text).value_or(is_tiny ? 0 : HUGE_VAL);
  return std::isnan(number) ? nlohmann::json() : nlohmann::json(number);
}

// The reader must have the whole text of a valid value.
nlohmann::json take_tree(ingest::json_reader& reader) {
  using enum ingest::json_token::kind;
  const auto [text, type] = *reader.take();
  if (type == string) return text;
  if (type == number) return number_of(text);
  if (type == null) return nullptr;
  if (type == true_value || type == false_value) return type == true_value;
  nlohmann::json tree = type == begin_array ? nlohmann::json::array() : nlohmann::json::object();
  while (!reader.peek()->closes()) {
    nlohmann::json& child =
        type == begin_array ? tree.emplace_back() : tree[std::string(reader.take()->text)];
    child = take_tree(reader);
  }
  static_cast<void>(reader.take());
  return tree;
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
    records_.feed(bytes);
    if (records_.buffered_bytes() > max_document_bytes)
      failure_ = {errc::too_large, fmt::format("line {}: a JSON value has more than {} MiB; "
                                               "split it, or write a finding on each line",
                                               records_.line(), max_document_bytes >> 20U)};
    return !failure_;
  }

  void reject(std::string problem) {
    if (++report_.rejected <= max_import_problems) report_.problems.push_back(std::move(problem));
  }

  result<import_report> finish() {
    if (failure_) return failure_;
    records_.finish();
    if (failure_) return failure_;
    if (report_.rejected > 0 && report_.findings + report_.skipped == 0)
      return error{errc::bad_input,
                   concat({report_.problems.front(), report_.notes.empty() ? "" : "; ",
                           join(report_.notes, "; ")})};
    if (!notation_.note().empty()) report_.notes.push_back(notation_.note());
    return report_;
  }

 private:
  void read_text(const record_text& record) {
    const std::uint64_t line = record.line;
    if (record.type == record_text::kind::broken && record.text.contains('\0'))
      return reject(
          fmt::format("line {}: this is no text; unpack an archive first, and read a capture "
                      "with `troupe detect --format jsonl`",
                      line));
    const result<std::string_view> text = tables::utf8_text(record.text, line);
    if (!text) return reject(text.error().text);
    if (record.type == record_text::kind::broken) return reject_broken(record);
    const record_visitor visit = [&](std::string_view position, const record_reader& read) {
      read_record(line, position, read);
    };
    const member_visitor note = [&](std::string_view name, std::string_view known) {
      note_member(line, name, known);
    };
    try {
      if (record.values > max_document_values)
        throw record_error(
            fmt::format("the JSON has more than {} values: use fewer", max_document_values));
      if (record.type == record_text::kind::json) return read_json(*text, visit, note);
      // Each cell takes many times the memory of its tab.
      if (text->size() > 1U << 20U) throw record_error("a line of a log of Zeek has at most 1 MiB");
      if (zeek_.read_header(trimmed(*text)) != tables::zeek_table::line_kind::row) return;
      const nlohmann::json row = object_of_zeek(zeek_, *text);
      read_document({row, "", notation_}, visit, note);
    } catch (const record_error& problem) {
      reject(fmt::format("line {}: {}", line, problem.what()));
    }
  }

  // Of an array, only one item at a time is a tree, which takes many times the memory of its text.
  void read_json(std::string_view text, const record_visitor& visit, const member_visitor& note) {
    reader_.restart(1);
    reader_.add(text);
    if (reader_.peek()->type == ingest::json_token::kind::begin_object) {
      const nlohmann::json document = take_tree(reader_);
      return read_document({document, "", notation_}, visit, note);
    }
    static_cast<void>(reader_.take());
    for (std::uint64_t number = 1; !reader_.peek()->closes(); ++number) {
      const nlohmann::json item = take_tree(reader_);
      read_array_item({item, "", notation_}, number, visit, note);
    }
  }

  void note_member(std::uint64_t line, std::string_view name, std::string_view known) {
    if (noted_.size() == max_import_problems || !noted_.emplace(name).second) return;
    report_.notes.push_back(
        fmt::format(R"(line {}: the member {} is ignored, also further on; did you mean "{}"?)",
                    line, tables::quoted_cell(name), known));
  }

  void reject_broken(const record_text& record) {
    const ingest::json_error* fault = record.error;
    if (fault == nullptr)
      return reject(
          fmt::format("line {}: the JSON breaks off; was it still being written?", record.line));
    if (fault->type == ingest::json_error::kind::limit)
      return reject(
          fmt::format("line {}: the JSON cannot be read, since {}", record.line, fault->reason));
    reject(
        fmt::format("line {}: no JSON near {}, since {}; give JSON lines, Suricata's EVE or SARIF",
                    record.line, tables::quoted_cell(fault->excerpt), fault->reason));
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
  record_lines records_{[this](const record_text& record) { read_text(record); }, document_options};
  ingest::json_reader reader_{document_options};
  tables::zeek_table zeek_;
  import_report report_;
  std::set<std::string> noted_;
  error failure_;
};

result<import_report> read_source(std::unique_ptr<ingest::byte_source> source, unix_seconds now,
                                  const finding_sink& sink, file_notation& notation) {
  const std::unique_ptr<ingest::byte_reader> reader = ingest::unpack(std::move(source)).reader;
  if (error wide = tables::check_not_wide(as_text(reader->peek(256)))) return wide;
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
  static_cast<void>(
      read_source(std::move(source), 0, [](const finding&) { return error{}; }, notation));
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
