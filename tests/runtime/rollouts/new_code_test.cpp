#include <troupe/module.hpp>
#include <troupe/node.hpp>
#include <troupe/process.hpp>
#include <troupe/support/sha256.hpp>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/wrappers.pb.h>

#include <fstream>
#include <thread>

#include "runtime/modules/rollouts/code_folders.hpp"
#include "runtime/modules/rollouts/message_changes.hpp"
#include "runtime/shared/file_sets/content_folder.hpp"
#include "tests/runtime/rollouts/simulated_shop.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

namespace files = std::filesystem;
using item_count = google::protobuf::Int64Value;

item_count items_of(std::int64_t value) {
  item_count message;
  message.set_value(value);
  return message;
}

/// A real node, whose "pricing" is not isolated and responds with its request.
class a_node_with_code_folders : public testing::Test {
 protected:
  a_node_with_code_folders() {
    files::create_directories(code_ / "pricing");
    start_node();
  }

  void start_node() {
    node_.reset();
    options settings;
    settings.log.level = "info";
    settings.log.file = root_ / "log";
    settings.store.file = root_ / "store.sqlite";
    settings.of<rollout_settings>().code_folders = {code_};
    node_.emplace(settings, std::vector{rollouts_module(), store_module()});
    prices_ = node_->add_function("pricing", [](const item_count& items) { return items; },
                                  {.idempotent = true,
                                   .shadow = safe_to_shadow<item_count, item_count>(),
                                   .warm_up = warm_up_by<item_count>({items_of(0)})});
  }

  /// See next_pricing.cpp for the letters.
  void install(const std::string& version, char letter) const {
    const files::path staged = code_ / "pricing" / ".staged";
    files::copy_file(binary_path("bin/rollouts_test_pricing"), staged);
    std::ofstream(staged, std::ios::app) << letter;
    files::rename(staged, code_ / "pricing" / version);
  }

  /// The factor of the version that has answered, or 0 after an error.
  [[nodiscard]] std::int64_t factor() const {
    const result<item_count> price = prices_.call(items_of(1), 30s);
    return price ? price->value() : 0;
  }

  /// Makes calls until the condition holds, and counts them by their factor.
  std::map<std::int64_t, int> call_until(const std::function<bool()>& is_over) const {
    std::map<std::int64_t, int> calls;
    for (const auto end = std::chrono::steady_clock::now() + 60s; !is_over(); ++calls[factor()]) {
      if (std::chrono::steady_clock::now() < end) continue;
      ADD_FAILURE() << "it has not come about; the log:\n" << log();
      break;
    }
    return calls;
  }
  std::map<std::int64_t, int> call_until_it_ends() {
    return call_until([this] { return status().phase >= rollout_phase::promoted; });
  }

  /// Why the version does not become the active one.
  std::string failure_of(const std::string& version) {
    if (const error problem = rollouts().activate("pricing", version)) return problem.text;
    EXPECT_EQ(call_until_it_ends()[0], 0);
    return status().phase == rollout_phase::promoted ? "" : status().reason;
  }

  rollouts_handle& rollouts() { return node_->find_module<rollouts_handle>(); }
  rollout_status status() { return *rollouts().status("pricing"); }
  [[nodiscard]] std::string log() const {
    return {std::istreambuf_iterator<char>(std::ifstream(root_ / "log").rdbuf()), {}};
  }

  const temporary_folder folder_;
  const files::path root_ = folder_ / "";
  const files::path code_ = root_ / "code";
  std::optional<node> node_;
  service<item_count, item_count> prices_;
};

// The node is this process, so it keeps its id if the test ends.
TEST_F(a_node_with_code_folders,
       promotes_an_executable_under_load_and_takes_back_one_that_segfaults) {
  const rollout_options canary{.steps = {{25, 1ms}, {100}}, .criteria = {{0.2}, {0.2, true}}};
  install("2.0", '2');
  install("3.0", 's');
  std::atomic<int> failed_calls = 0;
  {
    const auto call_all_the_time = [&](const std::stop_token& stop) {
      while (!stop.stop_requested()) failed_calls += factor() == 0 ? 1 : 0;
    };
    const std::array callers{std::jthread(call_all_the_time), std::jthread(call_all_the_time)};
    ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, canary));
    auto calls = call_until_it_ends();
    EXPECT_GT(calls[2], 0);
    failed_calls += calls[0];
  }
  EXPECT_EQ(failed_calls, 0);
  EXPECT_FALSE(contains(log(), "messages_not_compared"));
  ASSERT_EQ(status().phase, rollout_phase::promoted) << status().reason;

  ASSERT_FALSE(rollouts().start("pricing", {"3.0"}, canary));
  EXPECT_EQ(call_until_it_ends()[1], 0);
  EXPECT_EQ(status().phase, rollout_phase::rolled_back);
  EXPECT_TRUE(contains(status().reason, "errors"));
  call_until([this] { return contains(log(), "SIGSEGV"); });
  EXPECT_EQ(factor(), 2);

  start_node();
  EXPECT_EQ(factor(), 2) << "the first call after a restart meets the active version";
}

TEST_F(a_node_with_code_folders, gives_a_shadow_that_segfaults_only_copies) {
  install("2.0", 's');
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}, {.kind = rollout_kind::shadow}));
  const auto calls = call_until([this] { return contains(log(), "SIGSEGV"); });
  EXPECT_EQ(calls.size(), 1U);
  EXPECT_TRUE(calls.contains(1));
}

TEST_F(a_node_with_code_folders, keeps_the_code_of_a_version_whose_file_is_replaced_or_removed) {
  const auto crash_worker = [this] {
    const auto is_it = [](std::string_view path) { return path.find("@2.0") != path.npos; };
    return inject_process_fault(*node_, is_it, process_fault::segfault);
  };
  install("2.0", '2');
  ASSERT_EQ(failure_of("2.0"), "");
  install("2.0", '7');
  call_until([this] { return contains(log(), "its files were replaced"); });
  files::remove(code_ / "pricing" / "2.0");
  call_until([this] { return contains(log(), "its files are gone"); });
  for (int crash = 0; crash < 3; ++crash) {  // more than there are spares
    ASSERT_EQ(crash_worker(), 1U);
    EXPECT_EQ(factor(), 2);
  }
}

TEST_F(a_node_with_code_folders, names_the_reason_why_an_executable_gets_no_call) {
  EXPECT_NE(detail::hello_of(detail::codecs_of<decltype(prices_)>()).schema, "");
  install("types", 't');
  install("ends", 'x');
  install("cold", 'w');
  EXPECT_TRUE(contains(failure_of("types"), "it takes google.protobuf.StringValue"));
  EXPECT_TRUE(contains(failure_of("ends"), "the list of prices is missing"));
  EXPECT_TRUE(contains(failure_of("cold"), "a request to warm it up has failed"));
  install("cold", '2');
  call_until([this] { return contains(failure_of("cold"), "give it another name"); });
  EXPECT_EQ(factor(), 1);
}

TEST_F(a_node_with_code_folders, takes_only_the_name_of_a_file_in_them) {
  std::ofstream(root_ / "outside") << "#!/bin/sh\n";
  files::permissions(root_ / "outside", files::perms::owner_all);
  files::create_symlink(root_ / "outside", code_ / "pricing" / "link");
  files::copy_file(root_ / "outside", code_ / "pricing" / "open");
  files::permissions(code_ / "pricing" / "open", files::perms::all);
  std::ofstream(code_ / "pricing" / "text") << "prices\n";
  files::create_directory(code_ / "pricing" / "folder");
  for (const auto& [version, reason] :
       std::map<std::string, std::string>{{root_ / "outside", "no name of a version"},
                                          {"../../outside", "no name of a version"},
                                          {"open --flag", "no name of a version"},
                                          {"outside", "no node has the version"},
                                          {"link", "leads out of rollouts.code_folders"},
                                          {"open", "may be changed by every user"},
                                          {"text", "chmod +x"},
                                          {"folder", "put the executable there"}}) {
    EXPECT_TRUE(contains(rollouts().activate("pricing", version).text, reason)) << version;
  }
}

TEST(a_folder_of_code, is_copied_so_that_no_later_change_reaches_its_workers) {
  const temporary_folder root;
  const files::path version = root / "scorer/2.0";
  files::create_directories(version / "__pycache__");
  std::ofstream(version / "model.py") << "abc";
  std::ofstream(version / "__pycache__" / "model.pyc") << "stale";
  const rollouts::code_folders folders({root / ""});
  const rollouts::code_entry entry = folders.list("scorer").at("2.0");
  const std::uint64_t stamp = folders.stamp_of(entry);
  std::shared_ptr<const rollouts::fixed_code> fixed = *folders.fix(entry);
  const files::path copy = fixed->path;

  std::ofstream(version / "model.py") << "other";
  EXPECT_NE(folders.stamp_of(entry), stamp);
  EXPECT_NE((*folders.fix(entry))->sha256, fixed->sha256);
  EXPECT_EQ(files::file_size(copy / "model.py"), 3U);
  EXPECT_FALSE(files::exists(copy / "__pycache__"));
  fixed = nullptr;
  EXPECT_FALSE(files::exists(copy));

  const temporary_folder elsewhere;
  std::ofstream(elsewhere / "helper.py") << "abc";
  files::create_symlink(elsewhere / "helper.py", version / "helper.py");
  EXPECT_TRUE(contains(folders.fix(entry).error().text, "leads out of"));
  EXPECT_THROW(rollouts::code_folders({version / "missing"}), std::runtime_error);
}

TEST(a_folder_of_code, may_have_the_links_of_a_config_map) {
  const temporary_folder root;
  const files::path version = root / "scorer/2.0";
  file_sets::write_file(version / "..2027_01_01/tools/text.py", "abc");
  files::create_symlink("..2027_01_01", version / "..data");
  files::create_symlink("..data/tools", version / "tools");
  const rollouts::code_folders folders({root / ""});
  const rollouts::code_entry entry = folders.list("scorer").at("2.0");
  EXPECT_EQ((*folders.fix(entry))->listing.summary(),
            "tools/text.py, 3 bytes, SHA-256 ba7816bf8f01");
  files::create_symlink(".", version / "circle");
  EXPECT_TRUE(contains(folders.fix(entry).error().text, "more than 1,000"));
}

TEST(an_upload_of_a_model, stays_within_its_listing_and_is_swept_a_day_after_its_last_piece) {
  const temporary_folder root;
  const file_sets::content_folder content({.folder = root / "models", .max_folder_bytes = 3}, "");
  const std::string head = "#!troupe-files 1\n" + http::sha256_hex("abc");
  for (const char* rest :
       {" 4 a\n", " 3 a", " 3 \n", " -1 a\n", " 3 ../a\n", " 3 a/../../b\n", " 3 a/\n", "\n"})
    EXPECT_THROW(static_cast<void>(content.begin_upload(head + rest)), std::runtime_error) << rest;
  EXPECT_THROW(static_cast<void>(file_sets::file_listing::parse(head + " 3 /a\n")),
               std::runtime_error);
  const std::string listing = head + " 3 deep/a\n";
  const std::string key = http::sha256_hex(listing);
  ASSERT_TRUE(content.begin_upload(listing));
  EXPECT_THROW(content.write_piece("..", 0, 0, "a"), std::runtime_error);
  EXPECT_THROW(content.write_piece(key, 1, 0, "a"), std::runtime_error);
  EXPECT_THROW(content.write_piece(key, 0, 2, "bc"), std::runtime_error);
  content.write_piece(key, 0, 1, "bc");
  EXPECT_THROW(static_cast<void>(content.open_upload(listing)), std::runtime_error);
  for (const auto age : {23h, 25h}) {
    files::last_write_time(content.path_of(key, ".upload"),
                           files::file_time_type::clock::now() - age);
    content.sweep({key}, {});
    EXPECT_EQ(files::is_empty(root / "models"), age == 25h);
  }
}

/// An order has lines and a state. The arguments are the rest of these two types.
process_hello hello_with(const std::string& line, const std::string& state) {
  google::protobuf::FileDescriptorSet schema;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(
      R"(file { package: "shop" message_type { name: "Order"
           field { name: "lines" number: 1 label: LABEL_REPEATED type_name: ".shop.Order.Line" }
           field { name: "state" number: 2 type_name: ".shop.State" }
           field { name: "earlier" number: 3 type_name: ".shop.Order" }
           nested_type { name: "Line" reserved_range { start: 9 end: 10 } )" +
          line + R"( } } enum_type { name: "State" )" + state + " } }",
      &schema));
  return {1, "shop.Order", "shop.Order", false, schema.SerializeAsString()};
}

TEST(the_messages_of_a_version, may_grow_but_no_value_may_be_lost_or_get_another_meaning) {
  const std::string cents = R"(field { name: "cents" number: 1 type: TYPE_INT32 })";
  const std::string paid = R"(value { name: "PAID" number: 1 })";
  const auto problem_of = [&](const std::string& line, const std::string& state) {
    return rollouts::check_fields(hello_with(cents, paid), hello_with(line, state)).text;
  };
  EXPECT_EQ(problem_of(cents + R"(field { name: "tax" number: 10 type: TYPE_BOOL })",
                       paid + R"(value { name: "SENT" number: 2 })"),
            "");
  EXPECT_EQ(problem_of("reserved_range { start: 1 end: 2 }", "reserved_range { start: 1 end: 1 }"),
            "");
  for (
      const auto& [line, reason] : std::map<std::string, std::string>{
          {"", "its shop.Order.Line lacks `int32 cents = 1`"},
          {R"(field { name: "cents" number: 1 type: TYPE_SINT32 })", "has `sint32 cents = 1` in"},
          {R"(field { name: "cents" number: 2 type: TYPE_INT32 })", "has `int32 cents = 2` in"},
          {R"(field { name: "euros" number: 1 type: TYPE_INT32 })", "has `int32 euros = 1` in"},
          {R"(field { name: "cents" number: 1 type: TYPE_INT32 label: LABEL_REPEATED })",
           "`repeated"},
          {R"(field { name: "cents" number: 1 type: TYPE_INT32 oneof_index: 0 } oneof_decl { name: "price" })",
           "in oneof price"},
          {cents + R"(field { name: "tax" number: 2 type: TYPE_BOOL label: LABEL_REQUIRED })",
           "adds `required bool tax = 2`"},
          {cents + R"(field { name: "tax" number: 9 type: TYPE_BOOL })", "a reserved number"}}) {
    EXPECT_TRUE(contains(problem_of(line, paid), reason)) << line;
  }
  EXPECT_TRUE(
      contains(problem_of(cents, R"(value { name: "PAID" number: 2 })"), "lacks `PAID = 1`"));
  EXPECT_TRUE(rollouts::check_fields(hello_with(cents, paid),
                                     {1, "shop.Order", "shop.Order", false, "\xff"}));
}

}  // namespace
}  // namespace troupe::test
