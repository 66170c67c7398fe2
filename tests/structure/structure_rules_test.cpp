#include "tests/structure/structure_rules.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::structure {
namespace {

const source_tree& this_tree() {
  static const source_tree tree = read_tree(source_path());
  return tree;
}

/// Creates a source tree in memory.
source_tree tree_of(std::initializer_list<std::pair<const char*, const char*>> files) {
  source_tree tree;
  for (const auto& [path, text] : files) tree.emplace(path, to_lines(path, text));
  return tree;
}

testing::AssertionResult clean(const violations& found) {
  if (found.empty()) return testing::AssertionSuccess();
  auto result = testing::AssertionFailure() << found.size() << " places:";
  for (const auto& violation : found)
    result << "\n  " << violation.location << ": " << violation.advice;
  return result;
}

/// The location of the only violation, or "" if there is none or more than one.
std::string only_location(const violations& found) {
  return found.size() == 1 ? found.front().location : "";
}

TEST(structure_rules, includes_follow_the_allowed_directions) {
  EXPECT_TRUE(clean(include_directions(this_tree())));
}

TEST(structure_rules, an_include_in_the_wrong_direction_is_found) {
  EXPECT_EQ(only_location(include_directions(
                tree_of({{"actors/cache/x.hpp", "\n#include \"runtime/node.hpp\"\n"}}))),
            "actors/cache/x.hpp:2");
  EXPECT_EQ(only_location(include_directions(
                tree_of({{"chaos/x.cpp", "#include \"actors/cache/x.hpp\"\n"}}))),
            "chaos/x.cpp:1");
  EXPECT_EQ(only_location(include_directions(
                tree_of({{"messages/x.hpp", "#include \"tests/support/x.hpp\"\n"}}))),
            "messages/x.hpp:1");
  EXPECT_EQ(only_location(include_directions(tree_of({{"runtime/x.cpp", "#include \"x.hpp\"\n"}}))),
            "runtime/x.cpp:1");
  EXPECT_TRUE(clean(include_directions(
      tree_of({{"tests/x.cpp", "#include \"actors/cache/x.hpp\"\n"},
               {"runtime/x.cpp", "// #include \"chaos/x.hpp\"\n#include <chaos/x.hpp>\n"}}))));
}

TEST(structure_rules, the_engine_and_the_kit_of_chaos_include_no_module) {
  EXPECT_TRUE(clean(chaos_engine_knows_no_module(this_tree())));
}

TEST(structure_rules, an_include_of_a_module_in_the_engine_or_the_kit_is_found) {
  const auto is_found = [](const char* path, const std::string& target) {
    const auto line = "#include " + target + "\n";
    return !chaos_engine_knows_no_module(tree_of({{path, line.c_str()}})).empty();
  };
  for (const auto* target :
       {"<troupe/discovery/work.hpp>", "<troupe/cluster_view.hpp>",
        "\"runtime/store/x.hpp\"", "\"chaos/services/workload.hpp\""}) {
    EXPECT_TRUE(is_found("chaos/engine/world/x.cpp", target)) << target;
    EXPECT_TRUE(is_found("chaos/kit/x.cpp", target)) << target;
    EXPECT_FALSE(is_found("chaos/discovery/x.cpp", target)) << target;
  }
  EXPECT_FALSE(is_found("chaos/kit/x.cpp", "\"chaos/engine/world/world.hpp\""));
  EXPECT_FALSE(is_found("chaos/kit/x.cpp", "\"runtime/node/node_core.hpp\""));
}

TEST(structure_rules, modules_do_not_include_each_other) {
  EXPECT_TRUE(clean(module_boundaries(this_tree())));
}

TEST(structure_rules, an_include_between_modules_is_found) {
  EXPECT_EQ(only_location(module_boundaries(
                tree_of({{"actors/sla/x.cpp", "#include \"actors/cache/x.hpp\"\n"}}))),
            "actors/sla/x.cpp:1");
  EXPECT_EQ(only_location(
                module_boundaries(tree_of({{"actors/ingest/x.cpp",
                                            "#include \"actors/pipeline/parser/checksums.hpp\"\n"
                                            "#include \"actors/pipeline/parser/parser.hpp\"\n"}}))),
            "actors/ingest/x.cpp:2");
  EXPECT_TRUE(clean(module_boundaries(tree_of(
      {{"actors/sla/x_actor.cpp", "#include <troupe/module/actor_base.hpp>\n"},
       {"actors/pipeline/grammar/x.cpp", "#include \"actors/pipeline/parser/x.hpp\"\n"}}))));
}

TEST(structure_rules, no_core_includes_caf) { EXPECT_TRUE(clean(pure_cores(this_tree()))); }

TEST(structure_rules, caf_in_a_core_is_found_also_through_other_headers) {
  EXPECT_EQ(
      only_location(pure_cores(tree_of({{"actors/cache/x.cpp", "#include <caf/all.hpp>\n"}}))),
      "actors/cache/x.cpp:1");
  const auto indirect =
      pure_cores(tree_of({{"actors/cache/x.hpp", "#include \"messages/discovery/cache.hpp\"\n"},
                          {"messages/discovery/cache.hpp", "#include <troupe/module/caf.hpp>\n"},
                          {"runtime/include/troupe/module/caf.hpp", "#include <caf/all.hpp>\n"}}));
  EXPECT_EQ(only_location(indirect), "actors/cache/x.hpp:1");
  EXPECT_EQ(only_location(pure_cores(
                tree_of({{"messages/discovery/cache.hpp", "#include <caf/all.hpp>\n"}}))),
            "messages/discovery/cache.hpp:1");
  EXPECT_TRUE(clean(pure_cores(tree_of({{"actors/cache/x_actor.hpp", "#include <caf/all.hpp>\n"},
                                        {"actors/base/x.hpp", "#include <caf/all.hpp>\n"}}))));
}

TEST(structure_rules, no_banned_word_is_used) { EXPECT_TRUE(clean(banned_words(this_tree()))); }

TEST(structure_rules, a_banned_word_is_found_only_where_it_is_banned) {
  const auto location = [](const char* path, const char* text) {
    return only_location(banned_words(tree_of({{path, text}})));
  };
  EXPECT_EQ(location("runtime/x.cpp", "std::this_thread::sleep_for(1s);\n"), "runtime/x.cpp:1");
  EXPECT_EQ(location("actors/sla/x.cpp", "auto t = clock::now();\n"), "actors/sla/x.cpp:1");
  EXPECT_EQ(location("actors/sla/x_actor.cpp", "auto t = clock::now();\n"), "");
  EXPECT_EQ(location("actors/sla/x_actor.hpp", "\nstd::mutex lock;\n"), "actors/sla/x_actor.hpp:2");
  EXPECT_EQ(location("runtime/http/x.hpp", "std::mutex lock;\n"), "");
  EXPECT_EQ(location("runtime/http/x.cpp", "std::cout << 1;\n"), "runtime/http/x.cpp:1");
  EXPECT_EQ(location("runtime/cli/x.cpp", "std::cout << 1;\n"), "");
  EXPECT_EQ(location("messages/x.cpp", "f(); // TODO\n"), "messages/x.cpp:1");
  EXPECT_EQ(location("messages/x.cpp", "f(); // NOLINT\n"), "messages/x.cpp:1");
  EXPECT_EQ(location("messages/x.cpp", "f(); // NOLINT(some-check): a reason\n"), "");
  EXPECT_EQ(location("actors/CMakeLists.txt", "file(GLOB sources *.cpp)\n"),
            "actors/CMakeLists.txt:1");
}

TEST(structure_rules, words_in_comments_and_literals_do_not_count) {
  EXPECT_TRUE(
      clean(banned_words(tree_of({{"actors/sla/x.cpp",
                                   "// std::mutex\n/* std::mutex\n std::mutex */ int a = 10'000;\n"
                                   "auto b = \"std::mutex \\\" std::mutex\"; char c = '\"';\n"
                                   "auto d = R\"x(std::mutex\n)\" std::mutex)x\";\n"}}))));
}

TEST(structure_rules, nothing_depends_on_one_machine) {
  EXPECT_TRUE(clean(machine_traces(this_tree())));
}

TEST(structure_rules, a_machine_path_or_a_mirror_is_found) {
  EXPECT_EQ(only_location(machine_traces(tree_of({{"docs/x.md", "see /home/me/x\n"}}))),
            "docs/x.md:1");
  EXPECT_EQ(
      only_location(machine_traces(tree_of({{"x.json", "\n\"https://registry.npmjs.org/x\"\n"}}))),
      "x.json:2");
}

TEST(structure_rules, installed_headers_include_nothing_private) {
  EXPECT_TRUE(clean(public_headers(this_tree())));
}

TEST(structure_rules, a_private_include_in_an_installed_header_is_found) {
  const auto location = [](const char* path, const char* text) {
    return only_location(public_headers(tree_of({{path, text}})));
  };
  const char* const header = "runtime/include/troupe/x.hpp";
  EXPECT_EQ(location(header, "#include <string>\n#include <troupe/y.hpp>\n"), "");
  EXPECT_EQ(location(header, "#include \"messages/text.hpp\"\n"), "runtime/include/troupe/x.hpp:1");
  EXPECT_EQ(location(header, "#include <caf/all.hpp>\n"), "runtime/include/troupe/x.hpp:1");
  EXPECT_EQ(location("runtime/include/troupe/caf.hpp", "#include <caf/all.hpp>\n"), "");
  EXPECT_EQ(location("runtime/node/x.hpp", "#include \"messages/text.hpp\"\n"), "");
}

TEST(structure_rules, caf_in_a_header_for_services_is_found_also_through_other_headers) {
  const auto found = public_headers(
      tree_of({{"runtime/include/troupe/node.hpp", "#include <troupe/module/caf.hpp>\n"},
               {"runtime/include/troupe/module/caf.hpp", "#include <caf/all.hpp>\n"}}));
  EXPECT_EQ(only_location(found), "runtime/include/troupe/node.hpp:1");
}

TEST(structure_rules, discovery_includes_no_private_header_and_the_runtime_none_of_discovery) {
  EXPECT_TRUE(clean(discovery_is_a_module(this_tree())));
}

TEST(structure_rules, an_include_across_the_border_of_discovery_is_found) {
  const auto location = [](const char* path, const std::string& target) {
    const auto line = "#include \"" + target + "\"\n";
    return only_location(discovery_is_a_module(tree_of({{path, line.c_str()}})));
  };
  EXPECT_EQ(location("runtime/apps/discovery/x.cpp", "runtime/node/y.hpp"),
            "runtime/apps/discovery/x.cpp:1");
  EXPECT_EQ(location("runtime/node/x.cpp", "actors/apps/discovery/y.hpp"), "runtime/node/x.cpp:1");
  EXPECT_EQ(location("runtime/apps/discovery/x.cpp", "actors/apps/discovery/y.hpp"), "");
  EXPECT_EQ(location("runtime/cli/x.cpp", "runtime/apps/discovery/y.hpp"), "runtime/cli/x.cpp:1");
  EXPECT_EQ(location("runtime/apps/discovery/cli/x.cpp", "runtime/cli/y.hpp"), "");
}

TEST(structure_rules, nothing_on_the_call_path_decides_by_the_text_of_an_error) {
  EXPECT_TRUE(clean(decisions_by_text(this_tree())));
}

TEST(structure_rules, a_decision_by_a_text_is_found) {
  const auto count = [](const char* line) {
    return decisions_by_text(tree_of({{"runtime/service/x.cpp", line}})).size();
  };
  for (const char* line : {"problem.text == known", "known != response.error().text;",
                           "reply.error_text().ends_with(known)", "reason->text.find(known)"})
    EXPECT_EQ(count(line), 1U) << line;
  EXPECT_EQ(count("log(problem.text);  // not problem.text == known"), 0U);
}

TEST(structure_rules, the_tree_is_read_from_disk_without_builds_and_binaries) {
  namespace fs = std::filesystem;
  const test::temporary_folder folder;
  const fs::path root = folder / "tree";
  fs::create_directories(root / "actors" / "sla");
  fs::create_directories(root / "build");
  std::ofstream(root / "actors" / "sla" / "x.hpp") << "#pragma once\nstd::atomic<int> shared;\n";
  std::ofstream(root / "build" / "y.hpp") << "std::atomic<int> shared;\n";
  std::ofstream(root / "z.pcap") << std::string("\0\1", 2);
  const auto tree = read_tree(root);
  EXPECT_EQ(tree.size(), 1U);
  EXPECT_EQ(only_location(banned_words(tree)), "actors/sla/x.hpp:2");
}

}  // namespace
}  // namespace troupe::structure
