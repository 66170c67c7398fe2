#include <troupe/module.hpp>

#include <gtest/gtest.h>

#include <stdexcept>

namespace troupe {
namespace {

/// Notes the calls of its node, and throws in one of them.
class recording_module final : public node_module {
 public:
  recording_module(const module_context&, std::string* calls, std::string throws_in)
      : calls_(*calls), throws_in_(std::move(throws_in)) {}

  module_children children() override {
    record("children");
    return {};
  }
  void prepare_stop(time_point) override { record("prepare_stop"); }
  void close(time_point) override { record("close"); }
  void save(bool was_ready) override { record(was_ready ? "save" : "save_unready"); }
  void release() override { record("release"); }

 private:
  void record(const std::string& call) {
    calls_ += call + " ";
    if (call == throws_in_) throw std::runtime_error("a defect");
  }

  std::string& calls_;
  std::string throws_in_;
};

options without_log() {
  options settings;
  settings.log.level = "off";
  return settings;
}

TEST(a_module, is_called_in_the_documented_order_also_if_it_throws_during_the_stop) {
  for (const auto* throws_in : {"nothing", "prepare_stop", "close", "save", "release"}) {
    std::string calls;
    node(without_log(), {module_of<recording_module>(&calls, std::string(throws_in))}).stop();
    EXPECT_EQ(calls, "children prepare_stop close save release ") << throws_in;
  }
}

TEST(a_module, that_throws_during_the_start_is_stopped_and_its_exception_reaches_the_program) {
  std::string calls;
  EXPECT_THROW(node(without_log(), {module_of<recording_module>(&calls, std::string("children"))}),
               std::runtime_error);
  EXPECT_EQ(calls, "children prepare_stop close save_unready release ");
}

TEST(a_module, that_a_node_does_not_have_is_not_found) {
  const node alone(without_log());
  EXPECT_THROW(static_cast<void>(alone.find_module<recording_module>()), std::logic_error);
}

}  // namespace
}  // namespace troupe
