#include <fmt/core.h>
#include <troupe/support/number_text.hpp>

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

/// The piece is empty only at the end.
std::string take_piece(ingest::byte_reader& text, std::string_view name, const cli::console& io) {
  constexpr std::size_t piece_bytes = std::size_t{256} << 10U;
  throw_if_signalled(io);
  std::string piece(as_text(text.peek(piece_bytes)));
  if (!text.problem().empty()) throw std::runtime_error(concat({name, ": ", text.problem()}));
  text.skip(piece.size());
  return piece;
}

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
  const reader_ptr rows = ingest::decode_text(open_unpacked(call.value("rows"), 0, io));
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
  const trees::text_source source = [&] { return take_piece(*rows, name, io); };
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
