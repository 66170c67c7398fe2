#include <gtest/gtest.h>

#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <sstream>

#include "runtime/cli/command_line.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::cli {
namespace {

using namespace std::chrono_literals;
using form = command_parameter::kind;

struct echo_settings {
  std::vector<std::string> words = {"hello"};
};

struct echo : node_module {
  explicit echo(const module_context& /*node*/) {}
  std::vector<http_route> routes() override {
    const auto handler = [](const http_request& request, const http_responder& respond) {
      respond({.body = std::string(request.parameter("text").value_or("nothing"))});
    };
    const auto repeat = [](const http_request& request, const http_responder& respond) {
      respond({.body = request.body});
    };
    return {{.path = "/v1/echo", .name = "echo", .description = "", .handler = handler},
            {.method = "PUT",
             .path = "/v1/repeat",
             .name = "repeat",
             .description = "",
             .request_body = {{.type = "application/octet-stream"}},
             .handler = repeat}};
  }
};

error say(command_call& call) {
  if (call.value("first") == "fail") throw std::runtime_error("it has failed");
  call.out() << join(call.settings().of<echo_settings>().words, "+") << ' ' << call.value("first")
             << ' ' << join(call.values("--also"), "+") << ' ' << call.value("--end", ".")
             << call.has("--loud");
  return {};
}

error ask(command_call& call) {
  const auto text = call.get("/v1/echo", {{"text", call.value("text")}});
  const auto body = text ? call.send("PUT", "/v1/repeat", {}, *text) : text;
  if (!body) return body.error();
  call.out() << *body;
  return {};
}

module_builder<echo> echo_module() {
  return define_module<echo>("echo")
      .settings({keys::text("echo.words", &echo_settings::words, "to say")})
      .tables({"echoes"}, {{"CREATE TABLE echoes (text TEXT)"}})
      .command({.name = "echo say",
                .description = "Say words",
                .parameters = {{"first", ""},
                               {"--also", "", form::repeated},
                               {"--end", "", form::optional},
                               {"--loud", "", form::flag}},
                .run = say})
      .command({.name = "echo ask",
                .description = "Ask the node",
                .parameters = {{"text", ""}},
                .asks_node = true,
                .run = ask});
}

class a_program : public testing::Test {
 protected:
  /// Returns the exit code, followed by both streams.
  std::string run_shop(const std::vector<std::string>& arguments,
                       const std::function<void(const std::string&)>& while_serving = {}) const {
    std::ostringstream out;
    console io{.out = out, .err = out};
    io.environment = {{"XDG_STATE_HOME", folder / ""},
                      {"TROUPE__STORE__FILE", folder / "store"},
                      {"TROUPE__LOG__LEVEL", "off"}};
    io.wait_for_signal = [&](const auto&) {
      const std::string greeting = out.str();
      while_serving(std::string(trimmed(greeting.substr(greeting.find("http://")))));
      return "SIGTERM";
    };
    const auto code = run(shop, arguments, io);
    return concat({std::to_string(static_cast<int>(code)), " ", out.str()});
  }

  test::temporary_folder folder;
  program shop{.name = "shop",
               .description = "Sells tea.",
               .modules = {echo_module(), {store_module(), store_commands}},
               .version = "7.1"};
};

TEST_F(a_program, gives_a_command_its_parameters_and_the_settings) {
  EXPECT_EQ(run_shop({"echo", "say", "a"}), "0 hello a  .0");
  EXPECT_EQ(run_shop({"echo", "say", "--also", "b", "a", "--also", "c", "--end", "!", "--loud",
                      "--set", "echo.words=[x, y]"}),
            "0 x+y a b+c !1");
}

TEST_F(a_program, tells_wrong_usage_from_a_command_that_fails) {
  EXPECT_TRUE(run_shop({"echo", "say"}).starts_with("2 shop: first is required"));
  EXPECT_TRUE(run_shop({"echo", "say", "a", "--set", "echo.word=1"}).starts_with("2 shop: "));
  EXPECT_EQ(run_shop({"echo", "say", "fail"}), "3 shop: it has failed\n");
}

TEST_F(a_program, serves_its_modules_and_its_commands_reach_them_with_the_token) {
  std::string response;
  const auto served = run_shop({"node", "--set", "http.port=0"}, [&](const std::string& url) {
    EXPECT_FALSE(http::http_get(url + "/v1/echo", ""));
    response = run_shop({"echo", "ask", "a&b=c +%ü", "--node", url});
  });
  EXPECT_EQ(response, "0 a&b=c +%ü");
  EXPECT_TRUE(served.starts_with("0 shop node troupe listens on http://127.0.0.1:")) << served;
}

TEST_F(a_program, gives_its_own_command_typed_options_formats_and_an_exit_code) {
  const auto count = [](command_call& call) {
    const std::string twice = std::to_string(2 * call.number<int>("--cups"));
    call.show(concat({"{\"cups\":", twice, "}"}), concat({twice, " cups"}));
    call.set_exit_code(7);
    return error{};
  };
  shop.commands = {{.name = "count",
                    .description = "",
                    .parameters = {{.name = "-c,--cups",
                                    .description = "",
                                    .form = form::optional,
                                    .default_value = "1",
                                    .check = number_between(1, 16)}},
                    .run = count,
                    .task = "Begin"}};
  EXPECT_EQ(run_shop({"count"}), "7 2 cups");
  EXPECT_EQ(run_shop({"count", "-c", "0x10", "--json"}), "7 {\"cups\":32}\n");
  for (const char* padded : {" 7", "7 ", "\t+7\n", " 0x7 "})
    EXPECT_EQ(run_shop({"count", "--cups", padded}), "7 14 cups") << padded;
  for (const char* wrong : {"0", "17", "1.5", "many", " 17", "1 2"})
    EXPECT_TRUE(contains(run_shop({"count", "--cups", wrong}), "is no whole number from 1 to 16"));
  EXPECT_TRUE(contains(run_shop({"--help"}), "Subcommands:\n \n Begin:\n  count"));
}

TEST_F(a_program, never_passes_off_the_text_of_a_command_as_json) {
  EXPECT_EQ(
      run_shop({"echo", "say", "a", "--json"}),
      "1 hello a  .0\nshop: the command has run, but has no result in JSON; leave out --json\n");
  EXPECT_EQ(run_shop({"echo", "say", "a", "-o", folder / "said"}), "0 ");
  EXPECT_EQ(std::filesystem::file_size(folder / "said"), 11U);
}

TEST_F(a_program, leaves_a_command_its_own_options_with_the_common_names) {
  const auto print = [](command_call& call) {
    call.out() << call.value("--format") << call.value("--output") << call.value("--json");
    return error{};
  };
  shop.commands = {{.name = "print",
                    .description = "",
                    .parameters = {{"--format", ""}, {"--output", ""}, {"--json", ""}},
                    .run = print}};
  EXPECT_EQ(run_shop({"print", "--format", "a", "--output", "b", "--json", "c"}), "0 abc");
}

TEST_F(a_program, shows_only_its_own_name_commands_and_keys) {
  EXPECT_EQ(run_shop({"--version"}), "0 shop 7.1\n");
  for (const auto& text : {run_shop({"--help"}), run_shop({"node", "--help"}),
                           run_shop({"config", "show"}), run_shop({"help", "audit"})}) {
    for (const char* foreign : {"discover", "cluster.", "--join", "  troupe node", "`troupe "})
      EXPECT_FALSE(contains(text, foreign)) << foreign << " in\n" << text;
  }
  EXPECT_TRUE(contains(run_shop({"config", "show"}), "echo.words"));
  EXPECT_TRUE(contains(run_shop({"completion", "bash"}), " echo.words="));
}

TEST_F(a_program, migrates_the_tables_of_its_modules_without_a_node) {
  EXPECT_TRUE(contains(run_shop({"store", "migrate"}), "echo had version 0, and have version 1"));
  EXPECT_TRUE(contains(run_shop({"store", "migrate"}), "echo had version 1, and have version 1"));
}

TEST_F(a_program, runs_nothing_if_its_modules_contradict_each_other) {
  for (const std::string name : {"node", "store", "store wipe", "echo say", "echo"}) {
    shop.modules[0] = echo_module().command({.name = name, .description = "", .run = say});
    EXPECT_EQ(run_shop({"--help"}),
              "2 shop: module 'echo', command '" + name +
                  "': the program has a command of this name already; rename it\n");
  }
  shop.modules = {echo_module()};
  EXPECT_EQ(run_shop({"--help"}),
            "2 shop: module 'echo' needs the module 'store'; add it to the list of modules\n");
}

struct member : node_module {
  explicit member(const module_context& node) : cluster(node.find<cluster_handle>()) {}
  void add_services(group& services) override {
    services.add_function("twice", [](const int& number) { return 2 * number; });
    twice = cluster.service<int, int>("twice");
  }
  cluster_handle& cluster;
  service<int, int> twice;
};

TEST_F(a_program, can_list_the_cluster_as_a_module_that_another_one_needs) {
  options settings;
  settings.log.level = "off";
  settings.store.file = folder / "store";
  settings.cluster.listen = "127.0.0.1:0";
  const node running(settings, {define_module<member>("member").needs("cluster"), cluster_module(),
                                store_module()});
  EXPECT_EQ(*running.find_module<member>().twice.call(21, 1min), 42);
}

}  // namespace
}  // namespace troupe::cli
