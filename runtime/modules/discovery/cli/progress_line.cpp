#include "runtime/modules/discovery/cli/progress_line.hpp"

#include <ostream>

#include <troupe/support/clean_text.hpp>
#include "runtime/modules/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t bar_width = 20;

double ratio(double part, double total) { return total <= 0 ? 0 : part / total; }

style bar_style(const console& io) {
  style style;
  style.unicode = io.unicode;
  return style;
}

std::string framed_bar(const console& io, double fraction) {
  const auto style = bar_style(io);
  return std::string(symbol(style, "▕", "[")) + bar(style, fraction, bar_width) +
         std::string(symbol(style, "▏", "]"));
}

}  // namespace

bool progress_line::is_due(time_point now) const {
  return io_.err_is_terminal && now - started_ >= std::chrono::seconds(1) &&
         now - last_drawn_ >= std::chrono::milliseconds(100);
}

void progress_line::show_reading(const std::string& input, std::uint64_t done, std::uint64_t total,
                                 time_point now) {
  if (!is_due(now)) return;
  auto text = "reading " + clean_text(input) + "  ";
  if (total > 0) {
    text += framed_bar(io_, ratio(static_cast<double>(done), static_cast<double>(total))) + "  " +
            byte_count(done) + " of " + byte_count(total);
  } else {
    text += byte_count(done);
  }
  draw(text, now);
}

void progress_line::show_discovery(const std::string& input, std::size_t groups_done,
                                   std::size_t groups, const std::string& group, duration elapsed,
                                   duration budget, time_point now) {
  if (!is_due(now)) return;
  draw(clean_text(input) + "  " +
           framed_bar(io_, ratio(static_cast<double>(groups_done), static_cast<double>(groups))) +
           "  " + std::to_string(groups_done) + " of " + counted(groups, "group") + ", " +
           clean_text(group) + " for " + time_span(elapsed) + " of " + time_span(budget),
       now);
}

void progress_line::draw(const std::string& text, time_point now) {
  io_.err << "\r\x1b[K" << truncated(text, io_.width > 1 ? io_.width - 1 : 1) << std::flush;
  last_drawn_ = now;
  visible_ = true;
}

void progress_line::clear() {
  if (visible_) io_.err << "\r\x1b[K" << std::flush;
  visible_ = false;
}

}  // namespace troupe::cli
