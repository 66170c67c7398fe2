#include "runtime/cli/progress_bar.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <ostream>

#include "runtime/cli/text_width.hpp"

namespace troupe::cli {

bool progress_bar::is_due(time_point now) const {
  return io_.err_is_terminal && now - started_ >= std::chrono::seconds(1) &&
         now - last_drawn_ >= std::chrono::milliseconds(100);
}

void progress_bar::show(std::string_view activity, std::uint64_t done, std::uint64_t total,
                        std::string amount, time_point now) {
  if (!is_due(now)) return;
  std::string text = clean_text(activity) + "  ";
  if (total > 0) {
    const style look{.unicode = io_.unicode};
    const double ratio = static_cast<double>(done) / static_cast<double>(total);
    text += concat({symbol(look, "▕", "["), bar(look, ratio, 20), symbol(look, "▏", "]"), "  "});
  }
  if (amount.empty() && done + total > 0)
    amount = std::to_string(done) + (total > 0 ? concat({" of ", std::to_string(total)}) : "");
  io_.err << "\r\x1b[K" << truncated(text + amount, io_.width > 1 ? io_.width - 1 : 1)
          << std::flush;
  last_drawn_ = now;
  visible_ = true;
}

void progress_bar::clear() {
  if (visible_) io_.err << "\r\x1b[K" << std::flush;
  visible_ = false;
}

}  // namespace troupe::cli
