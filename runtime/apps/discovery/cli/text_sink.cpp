#include <algorithm>
#include <ostream>

#include "actors/apps/packets/tally.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/group_report.hpp"
#include "runtime/apps/discovery/cli/report/input_report.hpp"
#include "runtime/apps/discovery/cli/report/signal_report.hpp"
#include "runtime/apps/discovery/cli/sinks.hpp"

namespace troupe::cli {
namespace {

class report_writer : public result_sink {
 public:
  report_writer(output output, style style, signals::stated_signals stated)
      : output_(std::move(output)), style_(style), stated_(std::move(stated)) {}

  error begin(const std::string& path, const ingest_result& input) override {
    stream_ = &output_.stream_for(stem_of(path), ".txt");
    if (!first_ && !output_.is_folder()) *stream_ << '\n';
    first_ = false;
    unused_ = {};
    unused_.add(input.report.rejected);
    summary_.clear();
    *stream_ << input_header(path, input.report, input.groups, style_);
    return output_.flush();
  }

  live_output while_live() const override {
    return output_.is_stream() ? live_output::reports : live_output::none;
  }

  void begin_interim(const std::string& path, std::uint64_t packets) override {
    stream_ = &output_.stream_for(stem_of(path), ".txt");
    first_ = false;
    summary_.clear();
    *stream_ << heading("So far",
                        "the largest groups of the last " + counted(packets, "packet") +
                            "; Ctrl-C reports all",
                        style_)
             << std::flush;
  }

  error add(const wire::group_result& group) override {
    summary_.push_back(summary_of(group));
    if (group.input->messages.empty())
      unused_.add(group.input->unused);  // It gets no report that would list them.
    if (!group.outcome) {
      // For groups that were cancelled, their row in the summary is enough.
      if (group.outcome.error().code == errc::cancelled) return {};
      *stream_ << '\n'
               << group_line(*group.input, "no result: " + group.outcome.error().text, style_);
    } else if (const auto& result = *group.outcome; result && !group.input->messages.empty()) {
      *stream_ << '\n' << group_report({group.input, result}, style_);
      *stream_ << signals_section(*group.input, stated_, style_);
      for (const auto& [kind, added] : group.additions) *stream_ << added.text;
    }
    stream_->flush();
    return {};
  }

  void end(const error& error) override {
    *stream_ << group_summary(summary_, style_) << unused_section(unused_.records(), style_);
    if (error) *stream_ << incomplete_line(error, style_);
    stream_->flush();
    output_.end_part();
  }

  // The session prints this error to the error stream.
  void reject(const std::string&, const error&) override {}
  error finish(bool has_results) override { return output_.close(has_results); }
  bool shows_unused() const override { return true; }
  bool abandoned() const override { return output_.abandoned(); }

 private:
  output output_;
  style style_;
  signals::stated_signals stated_;
  std::ostream* stream_ = nullptr;
  ingest::tally unused_;
  std::vector<group_summary_row> summary_;
  bool first_ = true;
};

}  // namespace

std::unique_ptr<result_sink> text_sink(output output, style style, signals::stated_signals stated) {
  return std::make_unique<report_writer>(std::move(output), style, std::move(stated));
}

}  // namespace troupe::cli
