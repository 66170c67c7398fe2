#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <sstream>

#include "runtime/apps/discovery/cli/evaluate_models.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t max_drawn_labels = 30;
constexpr std::size_t cell_size = 26;
constexpr std::size_t label_room = 130;
constexpr std::size_t title_room = 50;

std::string xml_text(std::string_view raw, std::size_t max_bytes = 18) {
  std::string out;
  for (const char letter : clean_text(raw.substr(0, max_bytes))) {
    if (letter == '<' || letter == '>' || letter == '&') {
      out += concat({"&#", std::to_string(letter), ";"});
    } else {
      out += letter;
    }
  }
  return out;
}

// Behind the labels come the columns for all other names, and for no name.
std::vector<std::uint64_t> row_of(const classifier::confusion_matrix& matrix,
                                  const std::string& label,
                                  const std::vector<std::string>& labels) {
  std::vector<std::uint64_t> counts;
  std::uint64_t others = matrix.of(label).flows - matrix.count(label, "");
  for (const std::string& name : labels) others -= counts.emplace_back(matrix.count(label, name));
  counts.insert(counts.end(), {others, matrix.count(label, "")});
  return counts;
}

void draw_cell(std::ostream& out, std::size_t column, std::size_t top, const char* colour,
               std::uint64_t count, double fraction) {
  const std::size_t left = column * cell_size;
  out << "<rect x='" << left << "' y='" << top << "' width='" << cell_size << "' height='"
      << cell_size << "' fill='" << colour << "' fill-opacity='"
      << fixed_number(0.15 + 0.85 * fraction, 2) << "'/><text x='" << left + cell_size / 2
      << "' y='" << top + 17 << "' text-anchor='middle' font-size='10' fill='"
      << (fraction > 0.6 ? "white" : "black") << "'>" << count << "</text>\n";
}

void draw_matrix(std::ostream& out, const classifier::confusion_matrix& matrix,
                 const std::vector<std::string>& labels) {
  std::vector<std::string> columns = labels;
  columns.insert(columns.end(), {"(other names)", "(no name)"});
  for (std::size_t column = 0; column < columns.size(); ++column) {
    out << "<text transform='translate(" << column * cell_size + 17 << " -6) rotate(-90)'>"
        << xml_text(columns[column]) << "</text>\n";
  }
  for (std::size_t row = 0; row < labels.size(); ++row) {
    const std::size_t top = row * cell_size;
    out << "<rect y='" << top << "' width='" << columns.size() * cell_size << "' height='"
        << cell_size << "' fill='none' stroke='#d9dde3'/><text x='-6' y='" << top + 17
        << "' text-anchor='end'>" << xml_text(labels[row]) << "</text>\n";
    const std::vector<std::uint64_t> counts = row_of(matrix, labels[row], labels);
    const auto flows = static_cast<double>(matrix.of(labels[row]).flows);
    for (std::size_t column = 0; column < counts.size(); ++column) {
      if (counts[column] == 0) continue;
      const char* mistake = column + 1 == counts.size() ? "#565f6c" : "#c2410c";
      draw_cell(out, column, top, column == row ? "#1f5fc4" : mistake, counts[column],
                static_cast<double>(counts[column]) / flows);
    }
  }
}

}  // namespace

std::vector<std::string> labels_to_show(const evaluated_pair& versions, std::size_t count) {
  std::map<std::string, std::uint64_t> mistakes;
  for (const evaluated_version& version : versions) {
    for (const auto& [label, scores] : version.matrix.labels())
      mistakes[label] += scores.flows + scores.named - 2 * scores.right;
  }
  std::vector<std::string> labels;
  labels.reserve(mistakes.size());
  for (const auto& [label, sum] : mistakes) labels.push_back(label);
  std::ranges::stable_sort(labels, std::greater(),
                           [&](const std::string& label) { return mistakes[label]; });
  labels.resize(std::min(count, labels.size()));
  std::ranges::sort(labels);
  return labels;
}

std::string confusion_picture(const evaluated_pair& versions) {
  const std::vector<std::string> labels = labels_to_show(versions, max_drawn_labels);
  const bool is_cut = labels_to_show(versions, max_drawn_labels + 1).size() > labels.size();
  const std::size_t panel =
      std::max<std::size_t>(label_room + (labels.size() + 3) * cell_size, 340);
  const std::size_t height = title_room + label_room + labels.size() * cell_size + 40;
  std::ostringstream out;
  out << "<svg xmlns='http://www.w3.org/2000/svg' width='" << 2 * panel << "' height='" << height
      << "' font-family='sans-serif' font-size='12'>\n<title>Confusion matrices</title>\n"
      << "<rect width='100%' height='100%' fill='white'/>\n";
  for (std::size_t index = 0; index < versions.size(); ++index) {
    const evaluated_version& version = versions[index];
    out << "<text x='" << index * panel + 10 << "' y='24' font-size='15' font-weight='bold'>"
        << xml_text(version.title, 80) << ": "
        << percent_text(version.matrix.total().recall().value_or(0), 1)
        << " right</text>\n<g transform='translate(" << index * panel + label_room << ' '
        << title_room + label_room << ")'>\n";
    draw_matrix(out, version.matrix, labels);
    out << "</g>\n";
  }
  out << "<text x='10' y='" << height - 14
      << "' fill='#565f6c'>Flows by their label (rows) and the name that they get "
      << "(columns)." << (is_cut ? " These are the 30 labels with the most mistakes." : "")
      << "</text>\n</svg>\n";
  return out.str();
}

}  // namespace troupe::cli
