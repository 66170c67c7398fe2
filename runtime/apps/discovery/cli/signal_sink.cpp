#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <ostream>

#include "actors/apps/discovery/pipeline/signals/dbc.hpp"
#include "actors/apps/discovery/pipeline/signals/signal_search.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/sinks.hpp"
#include "runtime/cli/printing.hpp"

namespace troupe::cli {
namespace {

/// What the two sinks of signals share. They write one file for each input.
class signal_writer : public result_sink {
 public:
  signal_writer(output output, signals::stated_signals stated, console& io, std::string extension)
      : output_(std::move(output)),
        stated_(std::move(stated)),
        io_(io),
        extension_(std::move(extension)) {}

  error begin(const std::string& path, const ingest_result&) override {
    if (!path_.empty() && !output_.is_folder())
      return {errc::bad_config, concat({"one ", extension_,
                                        " holds one input: name a folder with --output FOLDER/"})};
    path_ = path;
    stream_ = nullptr;
    return {};
  }

  error add(const wire::group_result& group) override {
    const traffic_group& input = *group.input;
    if (input.messages.empty() || (!group.outcome && group.outcome.error().code == errc::cancelled))
      return {};
    signals::stated_message stated = signals::stated_for(stated_, input);
    const signals::signal_layout layout = signals::find_signals(input, std::move(stated.signals));
    const auto others = std::ranges::count_if(
        input.messages, [&](const message& entry) { return entry.size != layout.size_bytes; });
    if (layout.size_bytes > 0 && others > 0)
      print_error(io_, concat({input_name(path_), ": ", input.name, ": not used: ",
                               counted(static_cast<std::uint64_t>(others), "message"),
                               " of another size than ", counted(layout.size_bytes, "byte")}));
    return add_layout(input, stated.name, layout);
  }

  void end(const error&) override {
    if (stream_ != nullptr) output_.end_part();
  }
  void reject(const std::string&, const error&) override {}
  error finish(bool has_results) override { return output_.close(has_results); }
  [[nodiscard]] bool abandoned() const override { return output_.abandoned(); }

 protected:
  [[nodiscard]] virtual error add_layout(const traffic_group& group, const std::string& name,
                                         const signals::signal_layout& layout) = 0;

  /// The file of the input is only created once there is something to write.
  std::ostream& stream(std::string_view first_line = "") {
    if (stream_ == nullptr)
      stream_ = &(output_.stream_for(stem_of(path_), extension_) << first_line);
    return *stream_;
  }

 private:
  output output_;
  signals::stated_signals stated_;
  console& io_;
  std::string extension_;
  std::string path_;
  std::ostream* stream_ = nullptr;
};

class dbc_writer final : public signal_writer {
 public:
  using signal_writer::signal_writer;

  void end(const error& reason) override {
    std::ranges::sort(messages_, {}, &signals::dbc_message::id);
    if (!messages_.empty()) stream() << signals::write_dbc(messages_);
    messages_.clear();
    signal_writer::end(reason);
  }

 private:
  error add_layout(const traffic_group& group, const std::string& name,
                   const signals::signal_layout& layout) override {
    const auto id = signals::dbc_id_of(group);
    if (!id)
      return {errc::bad_input,
              "a DBC file needs CAN identifiers; --format signals works without them"};
    messages_.push_back({*id, name, layout});
    return {};
  }

  std::vector<signals::dbc_message> messages_;
};

class value_writer final : public signal_writer {
 public:
  using signal_writer::signal_writer;

 private:
  error add_layout(const traffic_group& group, const std::string&,
                   const signals::signal_layout& layout) override {
    if (layout.size_bytes == 0)
      return {errc::bad_input, "signals are only found in messages of one size, of 1 to 64 bytes"};
    std::ostream& out = stream("group,source,time,signal,value\n");
    const std::string name = csv_cell(clean_text(group.name));
    for (const message& entry : group.messages) {
      const double time =
          std::chrono::duration<double>(group.start_time + entry.since_start).count();
      const std::string origin =
          concat({name, ",", std::to_string(entry.source), ",", fixed_number(time, 6), ","});
      for (const signals::bit_signal& source : layout.signals)
        if (layout.carries(group.payload(entry), source))
          out << origin << source.name << ','
              << exact_number(signals::read_value(group.payload(entry), source)) << '\n';
    }
    return {};
  }
};

}  // namespace

std::unique_ptr<result_sink> dbc_sink(output output, signals::stated_signals stated, console& io) {
  return std::make_unique<dbc_writer>(std::move(output), std::move(stated), io, ".dbc");
}

std::unique_ptr<result_sink> signal_values_sink(output output, signals::stated_signals stated,
                                                console& io) {
  return std::make_unique<value_writer>(std::move(output), std::move(stated), io, ".csv");
}

}  // namespace troupe::cli
