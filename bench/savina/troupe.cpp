// savina-troupe THREADS runs the programs on a node with default options. `savina-troupe results` needs no actors.

#include "bench/savina/results.hpp"
#include "bench/savina/serve.hpp"
#include "bench/savina/troupe_applications.hpp"
#include "bench/savina/troupe_programs.hpp"

namespace troupe::bench::savina {
namespace {

number expected_result(const std::string& name, number size) {
  const applications::application* const program = applications::find_application(name);
  return program ? program->expected_result(size) : results::of(name, size);
}

number run(keys::arena& host, const std::string& name, number size) {
  const applications::application* const program = applications::find_application(name);
  if (!program) return run_program(host, name, size);
  program->start(host, size);
  return host.wait();
}

}  // namespace
}  // namespace troupe::bench::savina

int main(int argc, char** argv) try {
  namespace savina = troupe::bench::savina;
  if (argc != 2) throw std::invalid_argument("arguments: THREADS|results");
  if (std::string_view(argv[1]) == "results") savina::serve_runs(savina::expected_result);
  troupe::options settings;
  settings.log.level = "warn";
  settings.node.scheduler_threads = static_cast<std::uint32_t>(std::stoul(argv[1]));
  troupe::node node(settings);
  savina::keys::arena host(node);
  savina::serve_runs(
      [&](const std::string& name, savina::number size) { return savina::run(host, name, size); });
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
