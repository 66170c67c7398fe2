#include "runtime/apps/detection/model_cli/labelled_flows.hpp"

#include <fmt/core.h>
#include <troupe/rng.hpp>
#include <troupe/tables/numbers.hpp>
#include <troupe/tables/saved_text.hpp>
#include <troupe/tables/table.hpp>

#include <algorithm>

#include "actors/apps/detection/pipeline.hpp"
#include "runtime/apps/detection/input/traffic_input.hpp"
#include "runtime/apps/detection/model_cli/model_commands.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t max_label_rows = 2'000;

labelled_flows label_in(const tables::table_row& row, const std::vector<std::string>& headings,
                        const std::filesystem::path& folder) {
  const auto cell = [&](std::string_view heading) -> const std::string& {
    const auto column = std::ranges::find(headings, heading);
    if (column == headings.end())
      throw std::runtime_error(concat({"no column is named ", heading}));
    return row[static_cast<std::size_t>(column - headings.begin())];
  };
  const auto require = [&](bool holds, std::string_view heading, std::string_view expected) {
    if (!holds)
      throw std::runtime_error(
          concat({heading, " ", tables::quoted_cell(cell(heading)), ": expected ", expected}));
  };
  const std::string kind = tables::lower_case(cell("kind"));
  labelled_flows out{.path = (folder / cell("file")).lexically_normal(),
                     .origin = tables::lower_case(cell("origin")),
                     .kind = find_named<threat>(threat_names, kind),
                     .source = network::parse(cell("source")),
                     .target = network::parse(cell("target"))};
  require(!row.has_open_quote, "file", "that the quotes of its row are closed");
  require(out.kind || kind == "benign", "kind", concat({"benign, ", join(threat_names, ", ")}));
  require(out.source || tables::is_missing(cell("source")), "source", "an address or -");
  require(out.target || tables::is_missing(cell("target")), "target", "an address or -");
  require(!out.origin.empty() &&
              out.origin.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_- ") ==
                  std::string::npos,
          "origin", "a name of letters, digits, _ and -");
  require(std::filesystem::is_regular_file(out.path), "file",
          "a path from the folder of the table");
  return out;
}

// A # also switches a row off, so it is data only if the file of its first cell exists.
bool names_hashed_file(const tables::table_row& row, const std::vector<std::string>& headings,
                       const std::filesystem::path& folder) {
  std::error_code absent;
  return row[0].starts_with('#') && headings.front() == "file" &&
         row.cells.size() >= headings.size() &&
         std::filesystem::is_regular_file(folder / row[0], absent);
}

// The table may have no number at all, so its headings are known by the word "file".
std::vector<labelled_flows> read_label_table(const std::filesystem::path& path) {
  const std::string whole =
      value_or_throw(tables::read_text_file(path, std::size_t{4} << 20U, "a table of labels"));
  const char separator = tables::find_layout(whole).separator;
  std::vector<labelled_flows> labels;
  std::vector<std::string> headings;
  std::map<std::string, std::string> origins;
  std::size_t line = 0;
  try {
    for (std::string_view text = whole; !text.empty();) {
      const tables::table_row row = tables::take_row(text, separator);
      line += row.lines;
      if (std::ranges::count(row.cells, "file", tables::lower_case) > 0) {
        headings.resize(row.cells.size());
        std::ranges::transform(row.cells, headings.begin(), tables::lower_case);
        continue;
      }
      if (headings.empty() ||
          (row.is_blank() && !names_hashed_file(row, headings, path.parent_path())))
        continue;
      const labelled_flows& label =
          labels.emplace_back(label_in(row, headings, path.parent_path()));
      if (origins.emplace(label.path, label.origin).first->second != label.origin)
        throw std::runtime_error("an earlier row gives this file another origin");
    }
  } catch (const std::runtime_error& defect) {
    throw std::runtime_error(fmt::format("{}: line {}: {}", path.string(), line, defect.what()));
  }
  if (!labels.empty() && labels.size() <= max_label_rows) return labels;
  throw std::runtime_error(concat(
      {path.string(),
       ": expected the headings file, kind, source, target and origin, and 1 to 2,000 rows"}));
}

bool has_label(const flow_record& flow, const labelled_flows& label) {
  return flow.kind != record_kind::dns_message &&
         (!label.source || label.source->contains(flow.key.source)) &&
         (!label.target || label.target->contains(flow.key.target));
}

void sample_flows(labelled_flows& label, rng random, cli::console& io) {
  std::size_t seen = 0;
  const auto keep = [&](const flow_batch& batch) {
    throw_if_signalled(io);
    for (const measured_flow& flow : batch) {
      if (!has_label(flow.record, label)) continue;
      const std::size_t slot = random.below(++seen);
      if (label.sample.size() < max_sampled_flows) {
        label.sample.push_back(flow.features);
      } else if (slot < max_sampled_flows) {
        label.sample[slot] = flow.features;
      }
    }
  };
  pipeline flows({.on_batch = keep});
  const input_report report = value_or_throw(read_traffic(
      label.path, {.on_record = [&](flow_record&& record) { flows.add(std::move(record)); }}));
  flows.finish();
  if (!report.problem.empty()) cli::print_error(io, concat({label.path, ": ", report.problem}));
  if (seen == 0) cli::print_error(io, concat({label.path, ": no flow fits its label"}));
}

}  // namespace

std::vector<labelled_flows> read_labelled_flows(std::filesystem::path labels, std::uint64_t seed,
                                                cli::console& io) {
  if (std::filesystem::is_directory(labels)) labels /= "labels.tsv";
  std::vector<labelled_flows> all = read_label_table(labels);
  for (std::size_t index = 0; index < all.size(); ++index) {
    if (io.err_is_terminal)
      cli::print_error(io,
                       fmt::format("reading {} of {}: {}", index + 1, all.size(), all[index].path));
    sample_flows(all[index], rng(seed), io);
  }
  std::erase_if(all, [](const labelled_flows& label) { return label.sample.empty(); });
  return all;
}

}  // namespace troupe::detection
