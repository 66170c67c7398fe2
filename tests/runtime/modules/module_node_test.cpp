#include <gtest/gtest.h>

#include <troupe/module.hpp>

#include "runtime/page/page_routes.hpp"
#include "tests/support/contains.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using journal = std::vector<std::string>;

options quiet_options() {
  options settings;
  settings.log.level = "off";
  settings.http.enabled = true;
  settings.http.port = 0;
  return settings;
}

std::string defect_of(const std::vector<module_definition>& modules) try {
  const node running(quiet_options(), modules);
  return "none";
} catch (const std::runtime_error& defect) {
  return defect.what();
}

template <char Name>
class recorder : public node_module {
 public:
  recorder(const module_context& /*node*/, journal* steps) : steps_(steps) { note("construct"); }
  ~recorder() override { note("destroy"); }
  void add_services(group& /*services*/) override { note("start"); }
  void close(time_point /*until*/) override { note("close"); }

 private:
  void note(const std::string& step) { steps_->push_back(step + ' ' + Name); }
  journal* steps_;
};

struct doubling : node_module {
  explicit doubling(const module_context& /*node*/) {}
  void add_services(group& services) override {
    twice = services.add_function("twice", [](const int& number) { return 2 * number; });
  }
  service<int, int> twice;
};

struct customer : node_module {
  explicit customer(const module_context& node) : supplier(node.find<doubling>()) {}
  void add_services(group& /*services*/) override { first = *supplier.twice.call(21, 1min); }
  doubling& supplier;
  int first = 0;
};

struct routed : node_module {
  explicit routed(const module_context& /*node*/) {}
  std::vector<http_route> routes() override {
    const auto handler = [](const http_request&, const http_responder& respond) { respond({}); };
    return {{.path = "/v1/x", .name = "x", .description = "", .handler = handler}};
  }
};

TEST(a_needed_module, begins_before_and_ends_after_the_one_that_needs_it) {
  journal steps;
  EXPECT_EQ(defect_of({define_module<recorder<'a'>>("a", &steps).needs("b"),
                       define_module<recorder<'b'>>("b", &steps)}),
            "none");
  EXPECT_EQ(steps, (journal{"construct b", "construct a", "start b", "start a", "close a",
                            "close b", "destroy a", "destroy b"}));
}

TEST(a_needed_module, is_found_by_its_type_and_its_services_answer_during_the_start) {
  const node running(quiet_options(), {define_module<customer>("customer").needs("doubling"),
                                       define_module<doubling>("doubling")});
  EXPECT_EQ(running.find_module<customer>().first, 42);
}

class ceiling : public interceptor {
 public:
  explicit ceiling(customer& module) : module_(module) {}
  interception before(intercepted_call& call) override {
    const bool is_above = module_.first > 0 && *call.request<int>() > module_.first;
    return is_above ? interception::reject({errc::too_large, "too much"}) : interception::pass();
  }

 private:
  const customer& module_;
};

TEST(the_interceptor_of_a_module, gets_its_module_and_sees_the_services_of_the_others) {
  const node running(
      quiet_options(),
      {define_module<doubling>("doubling"),
       define_module<customer>("customer").needs("doubling").interceptor<ceiling>("ceiling")});
  const auto& twice = running.find_module<doubling>().twice;
  EXPECT_EQ(*twice.call(42, 1min), 84);
  EXPECT_EQ(twice.call(43, 1min).error().code, errc::too_large);
}

TEST(a_module_that_throws, ends_the_start_and_those_before_it_are_stopped) {
  journal steps;
  EXPECT_THROW(node(quiet_options(),
                    {define_module<recorder<'a'>>("a", &steps), define_module<customer>("customer"),
                     define_module<recorder<'b'>>("b", &steps)}),
               std::logic_error);
  EXPECT_EQ(steps, (journal{"construct a", "close a", "destroy a"}));
}

struct fragile : node_module {
  fragile(const module_context& /*node*/, journal* notes) : steps(notes) {}
  void add_services(group& /*services*/) override {
    if (!steps->empty()) throw std::runtime_error("no second start");
  }
  void reload(const options& /*settings*/) override { throw std::runtime_error("no such file"); }
  void save(bool was_ready) override { steps->emplace_back(was_ready ? "ready" : "not ready"); }
  journal* steps;
};

TEST(a_module_that_throws, fails_a_reload_alone_and_learns_that_its_start_has_failed) {
  journal steps;
  const std::vector<module_definition> modules{define_module<fragile>("fragile", &steps)};
  {
    node running(quiet_options(), modules);
    EXPECT_EQ(running.reload(quiet_options()).error().text,
              "all but a module was reloaded: [only for operators] no such file; reload again");
    EXPECT_TRUE(running.ready());
  }
  EXPECT_EQ(defect_of(modules), "no second start");
  EXPECT_EQ(steps, (journal{"ready", "not ready"}));
}

TEST(modules_that_contradict_each_other, end_the_start_before_any_is_constructed) {
  journal steps;
  EXPECT_NE(defect_of({define_module<recorder<'a'>>("a", &steps).needs("store")}), "none");
  EXPECT_EQ(steps, journal{});
}

TEST(modules_that_contradict_each_other, are_named_if_they_have_one_route) {
  EXPECT_EQ(defect_of({define_module<routed>("a"), define_module<routed>("b")}),
            "module 'b', route GET /v1/x: it exists already");
}

struct kept_response : detail::http_exchange {
  void respond(http_response response) override { body = response.body; }
  void resume(std::move_only_function<void()> work) override { work(); }
  void expire_at(time_point /*deadline*/) override {}
  std::string body;
};

std::string index_page(const std::vector<const module_declaration*>& modules) {
  const auto routes = page::page_routes(modules);
  const auto response = std::make_shared<kept_response>();
  std::ranges::find(routes, "/", &http_route::path)->handler({}, http_responder(response));
  return response->body;
}

TEST(the_page, has_the_tabs_of_the_modules_and_no_others) {
  EXPECT_FALSE(contains(index_page({}), "iscover"));
  const module_declaration shop{
      .name = "shop", .tabs = {{"shop", "Tea & <b>", {{"shop.html", "<p>open"}, {"shop.js", ""}}}}};
  const auto html = index_page({&shop});
  EXPECT_TRUE(contains(html, R"(<a href="#shop">Tea &amp; &lt;b&gt;</a>)")) << html;
  EXPECT_TRUE(contains(html, "<div id=\"shop-view\" hidden>\n<p>open</div>"));
  EXPECT_TRUE(contains(html, "page/shop.js"));
  EXPECT_FALSE(contains(html, "page/shop.css"));
}

TEST(the_page, rejects_a_tab_without_content_or_with_a_file_that_it_cannot_serve) {
  const auto defect_with = [](const std::map<std::string_view, std::string_view>& files) {
    return defect_of({define_module<routed>("shop").tab({"shop", "Shop", files})});
  };
  EXPECT_EQ(defect_with({}), "module 'shop', file shop.html of its tab: it is missing");
  EXPECT_TRUE(contains(defect_with({{"shop.html", ""}, {"a.exe", ""}}), "it must end in .html"));
  EXPECT_TRUE(contains(defect_with({{"shop.html", ""}, {"api.js", ""}}), "of this name already"));
}

}  // namespace
}  // namespace troupe
