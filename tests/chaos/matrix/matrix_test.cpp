// Each kind of service in each situation. The cells are compared with chaos/known_failures.txt, and that with the table
// in docs/reference/guarantees.md. The table has no figures, because each change of scheduling would move them.

#include <gtest/gtest.h>

#include <fstream>
#include <iostream>

#include "chaos/known_failures/known_failures.hpp"
#include "tests/chaos/matrix/situations.hpp"
#include "tests/support/paths.hpp"

namespace troupe::matrix {
namespace {

struct cell {
  service_kind row;
  situation column;

  [[nodiscard]] bool is_known_failure() const {
    return std::ranges::any_of(chaos::known_failures("matrix"), [this](const auto& line) {
      return line.scenario_name == row.name && line.invariant == column.name;
    });
  }
  /// Local keys have no other node that could take their calls.
  [[nodiscard]] bool applies() const {
    return !row.is_local || !(column.name.ends_with("_node") || column.name == "drain");
  }
  [[nodiscard]] const char* verdict() const {
    if (!applies()) return "-";
    return is_known_failure() ? "**no**" : "yes";
  }
  friend std::ostream& operator<<(std::ostream& out, const cell& shown) {
    return out << shown.row.name << '_' << shown.column.name;
  }
};

std::vector<cell> all_cells() {
  std::vector<cell> cells;
  for (const service_kind& row : service_kinds()) {
    for (const situation& column : situations()) cells.push_back({row, column});
  }
  std::erase_if(cells, std::not_fn(&cell::applies));
  return cells;
}

std::string markdown_table() {
  std::string table = concat({"| kind | ", join(situations(), " | ", &situation::name), " |\n|---|",
                              join(situations(), "", [](const situation&) { return "---|"; })});
  for (const service_kind& row : service_kinds()) {
    table += concat({"\n| ", row.name, " |"});
    for (const situation& column : situations())
      table += concat({" ", cell{row, column}.verdict(), " |"});
  }
  return table;
}

// A node that passes its calls on to others may be healthy. After a single hang, health takes a moment to recover.
void expect_honest_health(const cell& played, const cell_outcome& outcome) {
  using names = std::set<std::string>;
  const std::string& trouble = played.column.name;
  if (trouble == "drain") return;
  EXPECT_EQ(outcome.unready, names{});
  for (const auto& [time, degraded] : outcome.degraded) {
    SCOPED_TRACE(concat({"health after ", std::to_string(time / 1s), " s"}));
    if (trouble == "overload" || trouble == "noisy") {
      EXPECT_NE(degraded, names{});
    } else if (names{"quiet", "poison", "cancel"}.contains(trouble)) {
      EXPECT_EQ(degraded, names{});
    } else if (trouble != "hang" && (!degraded.empty() || played.is_known_failure())) {
      EXPECT_EQ(degraded, names{"n2"});
    }
  }
}

class a_cell : public testing::TestWithParam<cell> {};

TEST_P(a_cell, holds_unless_it_is_a_known_failure) {
  const auto& [row, column] = GetParam();
  const char* const seed = std::getenv("TROUPE_SEED");
  cell_run run(row, seed == nullptr ? 1 : std::stoull(seed));
  if (column.add_trouble) column.add_trouble(run);
  const cell_outcome outcome = run.play(column.grace);
  std::cout << GetParam() << ": goodput " << outcome.goodput() << ", " << outcome.calls << " calls";
  for (const auto& [code, count] : outcome.errors)
    std::cout << ", " << count << ' ' << to_string(code);
  std::cout << '\n';

  EXPECT_TRUE(outcome.report.passed()) << outcome.report;
  EXPECT_EQ(outcome.was_troubled, column.add_trouble != nullptr);
  expect_honest_health(GetParam(), outcome);
  if (GetParam().is_known_failure()) {
    EXPECT_LT(outcome.goodput(), column.min_goodput)
        << "It holds now: delete its line in chaos/known_failures.txt.";
  } else {
    EXPECT_GE(outcome.goodput(), column.min_goodput);
  }
}

INSTANTIATE_TEST_SUITE_P(service_matrix, a_cell, testing::ValuesIn(all_cells()),
                         testing::PrintToStringParamName());

TEST(service_matrix, each_known_failure_names_another_cell) {
  EXPECT_EQ(std::ranges::count_if(all_cells(), &cell::is_known_failure),
            std::ssize(chaos::known_failures("matrix")));
}

TEST(service_matrix, is_the_table_in_the_guarantees) {
  std::ifstream file(source_path("docs/reference/guarantees.md"));
  const std::string page(std::istreambuf_iterator<char>(file), {});
  const std::string table = concat({"\n\n", markdown_table(), "\n\n"});
  EXPECT_NE(page.find(table), std::string::npos)
      << "Replace the table in docs/reference/guarantees.md with this one:" << table;
}

}  // namespace
}  // namespace troupe::matrix
