#include "runtime/cluster/cli/pending_commands.hpp"

#include <troupe/support/utc_time.hpp>

namespace troupe::cli {
namespace {

nlohmann::json ask_about_work(invocation& call, std::string_view order, const http_fields& query) {
  static_cast<void>(value_or_throw(call.token()));  // a failure of usage
  call.fail_with(exit_code::bad_input);
  return call.ask(order.empty() ? "GET" : "POST", concat({"/v1/cluster/pending", order}), query);
}

// A table would cut the words that the other commands need.
void print_pending_entry(const nlohmann::json& entry, std::ostream& out) {
  const auto text = [&entry](const char* name) { return clean_text(entry.value(name, "")); };
  if (entry.contains("topic")) {
    out << text("topic") << ' ' << text("service") << (text("key").empty() ? "" : " --key ")
        << text("key");
  } else {
    out << text("service") << ' ' << text("key") << ' ' << text("id");
  }
  out << "\n  " << text("kind") << ' ' << text("name");
  if (!text("receiver").empty()) out << " to " << text("receiver");
  if (!text("receiver_key").empty()) out << ' ' << text("receiver_key");
  if (const auto since_ms = entry.value("since_ms", std::int64_t{0}); since_ms > 0)
    out << (entry.at("dead") ? ", dead since " : ", due ") << format_utc(since_ms / 1000, "%FT%TZ");
  if (!text("reason").empty()) out << "\n  " << text("reason");
  out << '\n';
}

void print_pending_page(const nlohmann::json& page, console& io) {
  for (const auto& entry : page.at("entries")) print_pending_entry(entry, io.out);
  if (page.at("entries").empty()) io.err << "No entries were found.\n";
  if (!page.at("next").is_null())
    io.err << "There may be more: add --after " << clean_text(page.value("next", "")) << '\n';
}

exit_code list_pending(invocation& call, console& /*io*/) {
  return call.present(ask_about_work(call, "", call.query()), print_pending_page);
}

exit_code order_pending(const char* order, const char* confirmation, invocation& call,
                        console& /*io*/) {
  return call.present(
      ask_about_work(call, order, call.query()),
      [confirmation](const nlohmann::json&, console& io) { io.out << confirmation << '\n'; });
}

exit_code replay_period(invocation& call, console& io) {
  std::uint64_t replayed = 0;
  std::uint64_t failed = 0;
  bool is_complete = false;
  for (http_fields query = call.query(); !is_complete && !io.poll_signal();) {
    const nlohmann::json part = ask_about_work(call, "/replay", query);
    replayed += part.at("replayed").get<std::uint64_t>();
    failed += part.at("failed").get<std::uint64_t>();
    if (part.at("failed") != 0) print_error(io, part.value("reason", ""));
    is_complete = part.at("next").is_null();
    if (is_complete) break;
    io.err << replayed << " so far\n";
    query = call.query({"--since", "--until"});
    query.insert(query.end(), {{"since", part.at("since").dump()},
                               {"until", part.at("until").dump()},
                               {"after", part.value("next", "")}});
  }
  call.facts() = {
      {"replayed", replayed}, {"failed", failed}, {"complete", is_complete && failed == 0}};
  call.text() << "Dead letters that are pending again: " << replayed << ".\n";
  if (is_complete && failed == 0) return exit_code::done;
  call.text() << "Some are left; run it again, with --service if another service does not run.\n";
  return exit_code::some_rejected;
}

}  // namespace

void add_pending_commands(const command_adder& add) {
  const auto service = option("--service", "NAME", "only those of this keyed service");
  const auto key = option("--key", "KEY", "only those of this key of the service");
  const char* const period =
      "dead letters from an age such as 30m, or a time such as 2027-01-02T10:30:00Z";
  const auto until = option("--until", "TIME", "the end of that period");
  add("pending", "List the sends and timers that wait, or their dead letters",
      "  troupe cluster pending --service accounts\n  troupe cluster pending --dead --limit 20\n"
      "  troupe cluster pending --subscriptions",
      {flag("--dead", "list dead letters instead"),
       flag("--subscriptions", "list the stored subscriptions of topics instead"), service, key,
       option("--since", "TIME", period), until,
       option("--after", "CURSOR", "from the page before"),
       option("--limit", "N", "the most entries on the page").between(1, 1000)},
      list_pending);
  const parameter_list entry{
      argument("service", "", "the first word of its entry in `cluster pending`"),
      argument("key", "", "the second"), argument("id", "", "the third")};
  add("retry", "Try a send, a timer or a dead letter at once",
      "  troupe cluster retry accounts alice ID", entry,
      std::bind_front(order_pending, "/retry", "It is tried now."));
  add("drop", "Delete a send, a timer or a dead letter", "  troupe cluster drop accounts alice ID",
      entry, std::bind_front(order_pending, "/drop", "It is deleted."));
  add("replay", "Make the dead letters of a period pending again",
      "  troupe cluster replay --since 30m",
      {option("--since", "TIME", period).required(), until, service, key}, replay_period);
  add("unsubscribe", "End a stored subscription, and drop the events that wait for it",
      "  troupe cluster unsubscribe payments loyalty --key points",
      {argument("topic", "", "the name of a stored topic"),
       argument("service", "", "the subscriber"),
       option("--key", "KEY", "its key, if it has keys")},
      std::bind_front(order_pending, "/unsubscribe", "The subscription has ended."));
}

}  // namespace troupe::cli
