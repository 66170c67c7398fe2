#include "runtime/modules/detection/model_cli/predict_rows.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <ostream>

#include "actors/packets/byte_source.hpp"
#include "actors/trees/contributions.hpp"
#include "actors/trees/row_table.hpp"
#include "runtime/modules/detection/model_cli/failures.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t max_rows_bytes = std::size_t{512} << 20U;

std::string unpacked_file(const std::string& path, std::size_t max_bytes, const cli::console& io) {
  const progress_callback poll = [&](std::uint64_t, std::uint64_t) { throw_if_signalled(io); };
  auto reader = std::make_unique<ingest::byte_reader>(
      value_or_throw(ingest::open_file(path, poll, {})), max_bytes);
  if (as_text(reader->peek(2)) == "\x1f\x8b")
    reader = std::make_unique<ingest::byte_reader>(ingest::inflate(std::move(reader)), max_bytes);
  std::string bytes;
  while (!reader->peek(1).empty()) {
    bytes += as_text(reader->buffered());
    reader->skip(reader->buffered().size());
  }
  if (!reader->problem().empty()) throw std::runtime_error(concat({path, ": ", reader->problem()}));
  return bytes;
}

std::vector<double> printed_numbers(const predict_request& request, const trees::ensemble& model,
                                    std::span<const double> row) {
  std::vector<double> out;
  if (request.has_contributions) {
    for (std::size_t output = 0; output < model.outputs(); ++output)
      std::ranges::copy(trees::contributions(model, row, output), std::back_inserter(out));
    return out;
  }
  out.resize(model.outputs());
  request.is_raw ? model.raw_scores(row, out) : model.predict(row, out);
  return out;
}

}  // namespace

void predict_rows(const predict_request& request, cli::console& io) {
  const trees::ensemble model = value_or_throw(
      trees::ensemble::read(unpacked_file(request.model, trees::max_model_bytes, io)),
      request.model);
  const std::string name = request.rows == "-" ? "standard input" : request.rows;
  const std::string text =
      value_or_throw(tables::decode_text(unpacked_file(request.rows, max_rows_bytes, io)), name);
  const auto note = [&](std::string_view line) {
    cli::print_error(io, concat({name, ": ", line}));
  };
  if (model.content().has_named_categories)
    note("the model has categories of pandas, so their columns must hold .cat.codes");
  std::size_t count = 0;
  const auto print = [&](std::span<const double> row) {
    io.out << join(printed_numbers(request, model, row), "\t", exact_number) << '\n';
    if (++count % 256 == 0) throw_if_signalled(io);
  };
  throw_if_failed(trees::read_rows(text, model.content(), {print, note}), name);
  if (!io.out.flush()) throw std::runtime_error("cannot write the standard output");
}

}  // namespace troupe::detection
