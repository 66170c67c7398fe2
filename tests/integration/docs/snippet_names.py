"""What the C++ blocks of the guides take for granted: the reader's own types, and variables of earlier blocks."""

COMMON = """
#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/alerts.hpp>
#include <troupe/caf.hpp>
#include <troupe/caf_node.hpp>
#include <troupe/cluster.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/discovery.hpp>
#include <troupe/discovery/additions.hpp>
#include <troupe/grpc_client.hpp>
#include <troupe/http_client.hpp>
#include <troupe/load_options.hpp>
#include <troupe/models.hpp>
#include <troupe/module/versions.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/simulated_server.hpp>
#include <troupe/span_feed.hpp>
#include <troupe/task.hpp>
#include <troupe/trees.hpp>
#include <troupe/validate.hpp>
#include <troupe/validators.hpp>
#include "shop.pb.h"

using namespace std::chrono_literals;
struct order { std::string item; int count = 1; };
template <class Inspector> auto inspect(Inspector& inspector, order& value) { return inspector(value.item, value.count); }
struct receipt { double total; };
struct pricing { double operator()(const order&); };
struct cart_worker {
  shop::Price operator()(const shop::Price&); shop::Price save() const; void restore(const shop::Price&);
};
struct any_module : troupe::node_module { explicit any_module(const troupe::module_context&); };
extern troupe::options settings;
extern troupe::cluster_node node;
extern troupe::simulation world;
extern troupe::service<order, double> prices;
extern troupe::rollouts_handle& rollouts;
extern troupe::group& services;
extern std::string user, tenant, customer, item, url, shelf;
"""

OF_PAGE = {
    "alerts": "using payments = any_module; extern troupe::module_context node;",
    "anomalies": "extern troupe::duration elapsed;",
    "caf-bridge": "extern caf::actor_system& system; extern caf::actor tax_actor; extern caf::event_based_actor* self;",
    "caf-nodes": """
        struct tax_office { double operator()(const order&) const; };
        struct listener { void operator()(const order&) const; };
        struct account { void operator()(const std::tuple<caf::add_atom, int>&); };
        extern troupe::actor_ref<listener> reader;
        extern troupe::caf_node caf; extern troupe::cluster_node cluster; extern caf::actor accounts;
        extern caf::event_based_actor* self;""",
    "cluster": "extern shop::Order order; struct numbering { shop::Price operator()(const shop::Order&); };",
    "concepts": "using cart = cart_worker;",
    "coroutines": """
        struct fetcher { void get(std::string, troupe::reply<std::string>); } client;
        struct counting : std::suspend_always { int await_resume(); };
        struct counter { counting count(std::string); } database;
        extern std::map<int, int> known; void on_price(troupe::result<double>);""",
    "detection_node": "extern troupe::module_context node; extern troupe::source_of<troupe::traffic_piece> source;",
    "explanations": """
        extern troupe::discovery_node node; extern troupe::discovery_request request;
        std::string describe_as_json(const auto&, const auto&) { return {}; }""",
    "gates": """
        extern decltype(rollouts.gate("")) checkout; extern troupe::http_route route; extern int cart;
        troupe::error new_checkout(int), old_checkout(int);""",
    "grpc": "struct pricing { shop::Price operator()(const shop::Order&); }; void chat(const troupe::grpc_call_ptr&);",
    "grpc-services": "extern troupe::service<shop::Order, shop::Price> prices; extern troupe::sink_of<shop::Price> ledger;",
    "http": "extern troupe::cluster_service<shop::Price, shop::Price> prices, carts;",
    "interceptors": "using list_prices = pricing;",
    "isolation": """
        struct pdf_reader { std::string operator()(const std::string&); }; extern std::string upload;
        using Features = shop::Order; using Score = shop::Price;""",
    "dead-letters": """
        extern troupe::source_of<shop::Order> orders; extern troupe::pipeline_stages<shop::Order> stages;
        extern troupe::sink_of<shop::Order> sink;""",
    "streaming": """
        std::vector<std::string> words_for(std::string); void show(std::string); std::string as_json(std::string);
        extern troupe::service<std::string, std::string> stories;""",
    "jobs": "void send_report();",
    "kafka": "order parse_order(std::string_view); extern troupe::service<shop::Order, shop::Price> quotes;",
    "keys": """
        extern troupe::service<shop::Price, shop::Price> alice; extern shop::Price item, deposit;
        extern std::string order_id; extern troupe::call_context context; using account = cart_worker;
        using cart = cart_worker;""",
    "pending-work": "using account = cart_worker;",
    "migrating-from-caf": """
        struct session_table {}; struct booking { int number; }; struct balance {};
        template <class Inspector> auto inspect(Inspector& inspector, booking& value) { return inspector(value.number); }
        template <class Inspector> auto inspect(Inspector& inspector, balance&) { return inspector(); }
        struct session_actor : caf::event_based_actor { session_actor(caf::actor_config&, std::shared_ptr<session_table>); };
        caf::actor spawn_ledger(troupe::actor_context&);""",
    "models": "struct scorer : pricing { explicit scorer(int weights = 0); }; int parse_weights(const auto&) { return 0; }",
    "modules": """
        struct stock_settings { int max_order; }; struct counts {}; struct delivery { std::string item; int count; };
        struct order_rules : troupe::interceptor {}; extern std::string_view tab_content, tab_script;
        extern decltype(troupe::command::run) sell_command; counts read_counts(troupe::durable_store);
        extern troupe::module_context node_; extern troupe::durable_store store_;
        extern std::shared_ptr<troupe::service_version> acme_, first_;""",
    "pipelines": "struct invoice {}; extern troupe::service<double, invoice> taxes; void print(const invoice&);",
    "privacy": "using shop = any_module; extern std::vector<troupe::migration> steps;",
    "retraining": """
        struct sale { std::string id; } order; std::string encode(sale);
        extern troupe::learning_handle& learning;""",
    "retries": """
        extern troupe::cluster_service<shop::Price, shop::Price> accounts; extern shop::Price deposit;
        extern troupe::http_request request; extern troupe::http_responder responder;""",
    "rollouts": """
        using pricing_v2 = pricing; using cart = cart_worker; using cart_v2 = cart_worker;
        extern std::shared_ptr<troupe::call_receipt> receipt;""",
    "services": "using invoice_printer = pricing; void remove_old_files();",
    "supervision": """
        using payment = pricing;
        struct order_worker { troupe::service<order, double> payments; double operator()(const order&); };""",
    "general-rules": "void install(troupe::group&, troupe::cluster_handle&);",
    "simulation": """
        struct inventory : any_module { troupe::service<order, double> orders; };
        troupe::module_definition inventory_module(); order random_order(troupe::rng&);
        extern troupe::options new_settings;""",
    "store": """
        extern troupe::durable_store store; void import_prices(troupe::store::sql_connection&);
        struct context : troupe::module_context { troupe::durable_store store(); }; extern context node;""",
    "topics": """
        extern troupe::cluster_service<shop::Order, shop::Price> invoices, cache, stock; extern shop::Order order;
        extern troupe::pipeline_inlet<shop::Order> inlet; extern troupe::call_context context;""",
    "tracing": """
        struct order { std::string currency; }; using price = double; extern troupe::service<order, double> rates;
        extern std::shared_ptr<troupe::span_feed> feed_; void send(std::string_view, troupe::duration);""",
    "trees": "extern std::string bytes_of_the_file;",
    "validators": """
        using namespace troupe::validate; struct checkout { receipt operator()(const order&); };
        extern rules<order, receipt> order_rules; extern troupe::simulation_options options;""",
}
