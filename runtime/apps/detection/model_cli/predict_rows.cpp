#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <ostream>

#include "actors/files/input_file.hpp"
#include "actors/trees/contributions.hpp"
#include "actors/trees/row_table.hpp"
#include "runtime/apps/detection/model_cli/model_commands.hpp"

namespace troupe::detection {
namespace {

using reader_ptr = std::unique_ptr<ingest::byte_reader>;

void throw_if_failed(const error& problem, std::string_view file) {
  if (problem) throw std::runtime_error(concat({file, ": ", problem.text}));
}

/// `max_bytes` is 0 for a file of any size.
reader_ptr open_unpacked(const std::string& path, std::size_t max_bytes, const cli::console& io) {
  const progress_callback poll = [&io](std::uint64_t, std::uint64_t) { throw_if_signalled(io); };
  return ingest::unpack(value_or_throw(ingest::open_file(path, poll, {})),
                        {.max_bytes = max_bytes, .limits_expansion = false})
      .reader;
}

trees::ensemble read_ensemble(const std::string& file, bool stops_at_best,
                              const cli::console& io) try {
  const reader_ptr reader = open_unpacked(file, trees::max_model_bytes, io);
  std::string bytes;
  while (!reader->peek(1).empty()) {
    bytes += as_text(reader->buffered());
    reader->skip(reader->buffered().size());
  }
  if (!reader->problem().empty()) throw std::runtime_error(concat({file, ": ", reader->problem()}));
  using enum trees::tree_choice;
  auto model = trees::ensemble::read(bytes, stops_at_best ? up_to_best_iteration : all);
  if (!model) throw_if_failed(model.error(), file);
  return *std::move(model);
} catch (const std::bad_alloc&) {
  throw std::runtime_error(concat({file, ": there is not enough memory for this model"}));
}

/// Does what `tables::decode_text` does, piece by piece.
class decoded_file {
 public:
  decoded_file(reader_ptr reader, std::string name)
      : reader_(std::move(reader)), name_(std::move(name)) {
    const tables::text_encoding encoding = tables::encoding_of(as_text(reader_->peek(256)));
    reader_ = ingest::as_utf8(std::move(reader_), encoding);
  }

  /// The piece is empty only at the end.
  std::string next_piece(const cli::console& io) {
    for (std::string_view bytes = whole_characters(); !bytes.empty(); bytes = whole_characters()) {
      throw_if_signalled(io);
      std::string text = decoded(bytes);
      reader_->skip(bytes.size());
      if (!text.empty()) return text;
    }
    return {};
  }

 private:
  std::string_view whole_characters() {
    constexpr std::size_t piece_bytes = std::size_t{256} << 10U;
    const std::string_view bytes = as_text(reader_->peek(piece_bytes));
    if (bytes.size() < piece_bytes) {
      if (!reader_->problem().empty()) fail(reader_->problem());
      return bytes;
    }
    std::size_t end = bytes.size() - 1;
    while (end + 4 > bytes.size() && (as_bytes(bytes)[end] & 0xc0U) == 0x80U) --end;
    return bytes.substr(0, bytes.substr(end - 1, 2) == "\r\n" ? end - 1 : end);
  }

  // Zeros may only fill the end of a file. A space keeps a later piece from passing for the start of one.
  std::string decoded(std::string_view bytes) {
    const bool is_first = reader_->position() == 0;
    const std::size_t zero = has_zeros_ ? 0 : std::min(bytes.find('\0'), bytes.size());
    auto piece = tables::decode_text(concat({is_first ? "" : " ", bytes.substr(0, zero)}));
    if (!piece) fail(piece.error().text);
    std::string text = *std::move(piece);
    if (!is_first) text.erase(0, 1);
    line_ += static_cast<std::size_t>(std::ranges::count(text, '\n'));
    has_zeros_ = zero < bytes.size();
    if (bytes.find_first_not_of(std::string_view("\0\x1a", 2), zero) != bytes.npos)
      fail(
          fmt::format("line {} has a zero byte, so this is no text; save it as plain text", line_));
    return text;
  }

  [[noreturn]] void fail(std::string_view reason) const {
    throw std::runtime_error(concat({name_, ": ", reason}));
  }

  reader_ptr reader_;
  std::string name_;
  std::size_t line_ = 1;
  bool has_zeros_ = false;
};

trees::row_options row_options_of(const cli::invocation& call) {
  trees::row_options options{.has_headings = call.has("--headings")};
  if (call.value("--categories") == "codes") options.categories = trees::category_form::codes;
  if (call.value("--categories") == "values") options.categories = trees::category_form::values;
  return options;
}

std::vector<double> printed_numbers(std::string_view kind, const trees::ensemble& model,
                                    std::span<const double> row) {
  std::vector<double> out;
  if (kind == "contributions") {
    for (std::size_t output = 0; output < model.outputs(); ++output)
      std::ranges::copy(trees::contributions(model, row, output), std::back_inserter(out));
    return out;
  }
  out.resize(model.outputs());
  kind == "raw" ? model.raw_scores(row, out) : model.predict(row, out);
  return out;
}

std::string_view kind_of_numbers(const cli::invocation& call) {
  if (call.has("--contributions")) return "contributions";
  return call.has("--raw") ? "raw" : "prediction";
}

cli::exit_code predict_rows(cli::invocation& call, cli::console& io) {
  call.fail_with(cli::exit_code::bad_input);
  const std::string file = call.value("--model");
  const trees::ensemble model = read_ensemble(file, call.value("--trees") == "best", io);
  if (const auto best = model.content().best_trees; best && !call.has("--trees")) {
    cli::print_error(
        io, fmt::format("{}: all {} trees count, but XGBoost's estimators stop at the best "
                        "iteration, after {}; so does --trees best; --trees all confirms all",
                        file, model.content().trees.size(), *best));
  }
  const std::string name = call.value("rows") == "-" ? "standard input" : call.value("rows");
  decoded_file rows(open_unpacked(call.value("rows"), 0, io), name);
  const auto note = [&](std::string_view line) { call.warn(concat({name, ": ", line})); };
  const std::string_view kind = kind_of_numbers(call);
  const bool as_json = call.as_json();
  std::size_t count = 0;
  const auto print = [&](std::span<const double> row) {
    const std::vector<double> numbers = printed_numbers(kind, model, row);
    io.out << (as_json ? cli::json_line(nlohmann::json::object({{kind, numbers}}))
                       : join(numbers, "\t", exact_number) + '\n');
    if (!io.out) throw std::runtime_error("cannot write the standard output");
    if (++count % 256 != 0) return;
    throw_if_signalled(io);
    if (!io.out_is_terminal) call.progress("rows", count, 0);
  };
  const trees::text_source source = [&] { return rows.next_piece(io); };
  throw_if_failed(trees::read_rows(source, model.content(), {print, note}, row_options_of(call)),
                  name);
  if (!io.out.flush()) throw std::runtime_error("cannot write the standard output");
  return cli::exit_code::done;
}

}  // namespace

void add_predict_command(cli::command_table& program) {
  using namespace cli;
  program.add(
      {.notes = "Prints one line for each row, with tabs between the classes.\n\nExit codes: 0 "
                "done, 2 usage, 3 failed.",
       .formats = {"text", "jsonl"}},
      "predict", "Apply trees of LightGBM or XGBoost to a table",
      "  troupe predict --model model.txt rows.csv\n"
      "  troupe features a.pcap | troupe predict --model ddos.model --contributions -",
      {argument("rows", "FILE", "A table with or without headings; - is the standard input"),
       option("--model", "FILE", "LightGBM's text format, or XGBoost's JSON or UBJSON").required(),
       flag("--raw", "Print raw scores instead of probabilities"),
       flag("--contributions",
            "Print each feature's part of the raw score, then the expected score"),
       flag("--headings", "The first row has headings, even if they are numbers"),
       option("--categories", "", "What cells hold; without it, codes wherever they can be")
           .among({"codes", "values"}),
       option("--trees", "", "All of them, or those up to the best iteration")
           .among({"all", "best"})},
      predict_rows);
}

}  // namespace troupe::detection
