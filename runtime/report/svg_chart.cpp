#include "runtime/report/svg_chart.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <cmath>
#include <sstream>

namespace troupe::report {

namespace {

// Sizes in units of the SVG's view box. The browser scales the drawing to the width of the page.
constexpr double width = 900;
constexpr double left = 70;
constexpr double top = 20;
constexpr double key_width = 150;

constexpr std::string_view style = R"(<style>
:root { color-scheme: light dark; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 62rem; margin: 2rem auto; padding: 0 1rem; }
h1 { font-size: 1.4rem; } h2 { font-size: 1.1rem; } table { border-collapse: collapse; }
td, th { padding: .1rem 1.2rem .1rem 0; text-align: left; } pre { padding: 1em; overflow: auto; }
.verdict { font-weight: 700; padding: .1rem .6rem; border-radius: .3rem; color: #fff; }
.PASS, .ok { background: #1a7f37; } .FAIL, .violated { background: #b42318; }
.INCONCLUSIVE, .at_risk { background: #7a5c00; }
svg { width: 100%; margin: .6rem 0; } .title { font-weight: 600; font-size: 12px; fill: currentColor; }
.axis, .key { font-size: 10px; } .axis { fill: gray; } .grid { stroke: gray; stroke-opacity: .25; }
.disturbed { fill: #b42318; fill-opacity: .08; } .bad { fill: #b42318; } .good { fill: #1a7f37; }
</style>)";

class canvas {
 public:
  canvas(const std::string& title, double from, double to, double height)
      : from_(from), span_(to > from ? to - from : 1), height_(height) {
    out_ << "<svg viewBox=\"0 0 " << left + width + 10 << ' ' << height + 40
         << "\" role=\"img\" aria-label=\"" << html_escaped(title)
         << "\">\n<text class=\"title\" x=\"" << left << "\" y=\"12\">" << html_escaped(title)
         << "</text>\n";
  }

  [[nodiscard]] std::string finish() {
    out_ << "</svg>\n";
    return std::move(out_).str();
  }

  void draw_band(const band& band) {
    const auto begin = std::clamp(x_of(band.from), left, left + width);
    const auto end = std::clamp(x_of(band.to), left, left + width);
    out_ << "<rect class=\"disturbed\" x=\"" << short_number(begin, 5) << "\" y=\"" << top
         << "\" width=\"" << short_number(end - begin, 5) << "\" height=\"" << height_ << "\"/>\n";
  }

  void grid(double highest) {
    for (const auto fraction : {0.0, 0.5, 1.0}) {
      const auto y = top + height_ * (1 - fraction);
      out_ << "<line class=\"grid\" x1=\"" << left << "\" x2=\"" << left + width << "\" y1=\"" << y
           << "\" y2=\"" << y << "\"/><text class=\"axis\" text-anchor=\"end\" x=\"" << left - 6
           << "\" y=\"" << y + 4 << "\">" << short_number(highest * fraction) << "</text>\n";
    }
  }

  void line(const curve& curve, double highest, double key_x) {
    std::string segment;
    for (const auto& point : curve.points) {
      if (!std::isfinite(point.y)) {
        polyline(curve, segment);
        segment.clear();
        continue;
      }
      segment += short_number(x_of(point.x), 5);
      segment += ',';
      segment += short_number(top + height_ * (1 - std::clamp(point.y / highest, 0.0, 1.0)), 5);
      segment += ' ';
    }
    polyline(curve, segment);
    out_ << "<text class=\"key\" x=\"" << key_x << "\" y=\"12\" fill=\"" << curve.color << "\">"
         << html_escaped(curve.name) << "</text>\n";
  }

  void axis(const std::string& unit) {
    for (int i = 0; i <= 10; ++i) {
      const auto x = from_ + span_ * i / 10;
      out_ << "<text class=\"axis\" text-anchor=\"middle\" x=\"" << short_number(x_of(x), 5)
           << "\" y=\"" << height_ + 34 << "\">" << short_number(x) << ' ' << html_escaped(unit)
           << "</text>";
    }
    out_ << '\n';
  }

  void ticks(const event_row& row, double y) {
    out_ << "<text class=\"axis\" text-anchor=\"end\" x=\"" << left - 6 << "\" y=\"" << y + 9
         << "\">" << html_escaped(row.name.substr(0, 12)) << "</text>";
    double previous_x = -1;
    for (const auto event_time : row.times) {
      const auto x = x_of(event_time);
      if (x - previous_x < 0.7) continue;  // they would look like one
      previous_x = x;
      out_ << "<rect x=\"" << short_number(x, 5) << "\" y=\"" << y
           << "\" width=\"1\" height=\"12\" class=\"" << (row.good ? "good" : "bad") << "\"/>";
    }
    out_ << '\n';
  }

 private:
  [[nodiscard]] double x_of(double x) const { return left + width * (x - from_) / span_; }

  void polyline(const curve& curve, const std::string& points) {
    if (points.empty()) return;
    out_ << "<polyline fill=\"none\" stroke-width=\"1.6\" stroke=\"" << curve.color << '"'
         << (curve.dashed ? " stroke-dasharray=\"4 3\"" : "") << " points=\"" << points << "\"/>";
  }

  std::ostringstream out_;
  double from_;
  double span_;
  double height_;
};

}  // namespace

std::string to_svg(const chart& chart) {
  double highest = std::max(chart.min_top, 1e-9);
  for (const auto& curve : chart.curves) {
    for (const auto& point : curve.points) {
      if (std::isfinite(point.y)) highest = std::max(highest, point.y);
    }
  }
  canvas svg(chart.title, chart.from, chart.to, chart.height);
  for (const auto& band : chart.bands) svg.draw_band(band);
  svg.grid(highest);
  double key_x = left + 220;
  for (const auto& curve : chart.curves) {
    svg.line(curve, highest, key_x);
    key_x += key_width;
  }
  svg.axis(chart.unit);
  return svg.finish();
}

std::string to_svg(const std::string& title, double from, double to,
                   const std::vector<event_row>& rows) {
  constexpr double row_height = 18;
  canvas svg(title, from, to, row_height * static_cast<double>(rows.size()));
  double y = top + 4;
  for (const auto& row : rows) {
    svg.ticks(row, y);
    y += row_height;
  }
  return svg.finish();
}

std::string html_page(std::string_view title, std::string_view body) {
  std::string page =
      "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" "
      "content=\"width=device-width\"><title>";
  page += html_escaped(title);
  page += "</title>";
  page += style;
  page += "</head><body>\n";
  page += body;
  page += "</body></html>\n";
  return page;
}

std::string html_escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '&': out += "&amp;"; break;
      case '"': out += "&quot;"; break;
      default: out += c;
    }
  }
  return out;
}

}  // namespace troupe::report
