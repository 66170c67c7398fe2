#include "runtime/modules/anomalies/cli/replay_report.hpp"

#include <fmt/chrono.h>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <limits>
#include <ostream>

#include "runtime/report/svg_chart.hpp"

namespace troupe::anomalies {
namespace {

using report::html_escaped;

constexpr std::size_t max_charts = 200;
// In units of the view box.
constexpr int plot_width = 900;
constexpr int plot_height = 160;

std::string utc_text(double seconds_since_1970) {
  const std::chrono::milliseconds time(std::llround(seconds_since_1970 * 1000));
  const auto whole = std::chrono::floor<std::chrono::seconds>(time);
  const std::string text = fmt::format("{:%F %T}", fmt::gmtime(whole.count()));
  return time == whole ? text : fmt::format("{}.{:03}", text, (time - whole).count());
}

struct extent {
  double min = std::numeric_limits<double>::max();
  double max = std::numeric_limits<double>::lowest();

  void add(double value) { *this = {std::min(min, value), std::max(max, value)}; }
  [[nodiscard]] bool is_empty() const { return min > max; }
  [[nodiscard]] double fraction_of(double value) const {
    return max > min ? (value - min) / (max - min) : 0.5;
  }
};

/// One series. It draws the extremes of the points in each unit of its width, so that no spike gets lost.
class band_chart {
 public:
  band_chart(const watched_track& track, const extent& times) : times_(times) {
    // The first points of a counter may still be totals.
    for (const watched_point& point : track.points)
      if (point.range || !track.is_counter) add(point);
  }

  [[nodiscard]] std::string svg(const std::string& name, const saved_recording& input) const {
    if (slices_.empty()) return "<p>It has too few points.</p>\n";
    std::string shades;
    std::string line;
    std::string outline;
    for (const auto& [x, part] : slices_) {
      if (part.is_anomalous) shades += fmt::format("M{} 0v{}", x, plot_height);
      line += vertex(x, part.values.min) + vertex(x, part.values.max);
      if (!part.range.is_empty())
        outline.append(vertex(x, part.range.max)).insert(0, vertex(x, part.range.min));
    }
    return fmt::format(
        "<svg viewBox='-70 -8 980 190' role='img' aria-label=\"{}\">{}\n"
        "<path stroke='#e5484d' stroke-opacity='.35' stroke-width='5' d='{}'/>\n"
        "<polygon fill='#3b82f6' fill-opacity='.3' points='{}'/>\n"
        "<polyline fill='none' stroke='currentColor' stroke-width='.7' stroke-linejoin='round' "
        "points='{}'/></svg>\n",
        html_escaped(name), axes(input), shades, outline, line);
  }

 private:
  struct slice {
    extent values;
    extent range;
    bool is_anomalous = false;
  };

  void add(const watched_point& point) {
    slice& part = slices_[std::lround(plot_width * times_.fraction_of(point.time))];
    part.is_anomalous |= point.is_anomalous;
    part.values.add(point.value);
    values_.add(point.value);
    if (!point.range) return;
    for (const double edge : {point.range->low, point.range->high}) {
      part.range.add(edge);
      values_.add(edge);
    }
  }

  [[nodiscard]] std::string vertex(long x, double value) const {
    return fmt::format("{},{:.1f} ", x, plot_height * (1 - values_.fraction_of(value)));
  }

  [[nodiscard]] std::string axes(const saved_recording& input) const {
    std::string out;
    for (const double fraction : {0.0, 0.25, 0.5, 0.75, 1.0}) {
      out += fmt::format(
          "<path class='grid' d='M0 {0}H{1}M{2} 0V{3}'/><text class='axis' text-anchor='end' "
          "x='-6' y='{0}' dy='3'>{4}</text>"
          "<text class='axis' text-anchor='{5}' x='{2}' y='{3}' dy='16'>{6}</text>",
          plot_height * (1 - fraction), plot_width, plot_width * fraction, plot_height,
          value_text(std::lerp(values_.min, values_.max, fraction)),
          fraction < 1 ? "middle" : "end",
          time_text(std::round(std::lerp(times_.min, times_.max, fraction)), input));
    }
    return out;
  }

  extent times_;
  extent values_;
  std::map<long, slice> slices_;
};

std::string incident_table(const std::vector<incident>& incidents, const saved_recording& input) {
  if (incidents.empty()) return "<p>There is no incident.</p>\n";
  std::string out = "<table><tr><th>incident<th>since<th>severity<th>confidence<th>anomaly\n";
  for (const incident& group : incidents) {
    for (const anomaly& each : group.anomalies) {
      out += fmt::format("<tr><td>{}<td style='white-space:nowrap'>{}<td>{}<td>{:.2f}<td>{}\n",
                         group.id, time_text(each.since.time_since_epoch().count(), input),
                         to_string(each.level), each.confidence, html_escaped(describe(each)));
    }
  }
  return out + "</table>\n";
}

}  // namespace

std::string time_text(double time, const saved_recording& input) {
  return input.counts_rows() ? fmt::format("row {:.0f}", time) : utc_text(time);
}

std::string score_text(double score) {
  return fmt::format("{:.9f}", std::floor(score * 1e9) / 1e9);
}

void write_scores(std::ostream& out, const recording& input, const replay_result& found) {
  // A time stays as it was written, unless it would need quotes or could be taken for a formula.
  const auto is_plain = [](const std::string& cell) {
    return tables::is_digit(cell[0]) &&
           cell.find_first_not_of("0123456789 :./+-TZ") == std::string::npos;
  };
  out << "timestamp,anomaly_score\n";
  for (std::size_t row = 0; row < found.scores.size(); ++row) {
    const bool is_kept = !input.written_times.empty() && is_plain(input.written_times[row]);
    out << (is_kept ? input.written_times[row] : utc_text(input.seconds[row])) << ','
        << score_text(found.scores[row]) << '\n';
  }
}

std::string replay_page(std::string_view title, const saved_recording& input,
                        const replay_result& found) {
  std::string body = fmt::format(
      "<h1>Anomalies in {}</h1>\n<p>Blue is the range that was expected from the points before. "
      "Red marks an anomaly.{}</p>\n",
      html_escaped(title), input.counts_rows() ? "" : " Times are in UTC.");
  if (const std::string shape = input.shape_text(); !shape.empty())
    body += fmt::format("<p>{}</p>\n", html_escaped(shape));
  for (const std::string& note : input.notes)
    body += fmt::format("<p>Note: {}.</p>\n", html_escaped(note));
  body += incident_table(found.incidents, input);
  std::vector<const watched_track*> tracks;
  tracks.reserve(found.tracks.size());
  for (const watched_track& track : found.tracks) tracks.push_back(&track);
  std::stable_partition(tracks.begin(), tracks.end(), [](const watched_track* track) {
    return std::ranges::any_of(track->points, &watched_point::is_anomalous);
  });
  if (tracks.size() > max_charts) {
    body += fmt::format("<p>{} of {} series are drawn, first those with anomalies.</p>\n",
                        max_charts, tracks.size());
    tracks.resize(max_charts);
  }
  extent times;
  for (const double time : input.seconds) times.add(time);
  for (const watched_track* track : tracks) {
    body += fmt::format("<h2>{}{}</h2>\n", html_escaped(track->name),
                        track->is_counter ? ", growth per second" : "");
    if (track->period)
      body += fmt::format("<p>It repeats every {} s.</p>\n", value_text(track->period->count()));
    body += band_chart(*track, times).svg(track->name, input);
  }
  return report::html_page(title, body);
}

}  // namespace troupe::anomalies
