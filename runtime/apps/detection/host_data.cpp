#include "runtime/apps/detection/host_data.hpp"

#include <fmt/core.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/detection/story_book.hpp"
#include "actors/modules/privacy/subject.hpp"
#include "runtime/apps/detection/input/incident_json.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"

namespace troupe::detection {
namespace {

constexpr const char* kept_stories = "stories of hosts";
constexpr const char* kept_pasts = "past of hosts";

// A pseudonym costs a keyed hash for each known host, so the workers only list them. A host without a past may still
// be in an incident or a story.
result<host_filter> hosts_of(const stream_parts& streams, const data_subject& subject) {
  if (!subject.address_bytes().empty())
    return host_filter{.host = address::from_bytes(as_bytes(subject.address_bytes()))};
  if (!privacy::is_pseudonym(subject.text()))
    return host_filter{.is_everyone = subject.is_everyone()};
  const auto matches = [&subject](const address& host) { return subject.occurs_in(host.text()); };
  const result<std::vector<std::vector<address>>> lists = collect_from(
      *streams.running, [](const flow_stream& stream) { return stream.flows().known_hosts(); });
  if (!lists) return lists.error();
  std::set<address> known;
  for (const std::vector<address>& list : *lists) known.insert(list.begin(), list.end());
  const auto found = std::ranges::find_if(known, matches);
  return found == known.end() ? host_filter{.matches = matches} : host_filter{.host = *found};
}

// The first example has the incident's own source and target.
bool involves(const incident& alert, const host_filter& hosts) {
  return std::ranges::any_of(alert.examples, [&](const example_flow& flow) {
    return hosts.has_either(flow.key.source, flow.key.target);
  });
}

hunt_result stories_about(const data_subject& subject, const host_filter& hosts,
                          const story_book& stories) {
  const auto is_about_others = [&](const sign& each) {
    return !hosts.has_either(each.host(), each.peer()) && !subject.occurs_in(each.reason.summary) &&
           !subject.occurs_in(each.target_name);
  };
  hunt_result ranking = stories.hunt({.limit = pipeline_options{}.max_incidents});
  ranking.pairs.clear();
  for (story& each : ranking.hosts) std::erase_if(each.signs, is_about_others);
  std::erase_if(ranking.hosts, [](const story& each) { return each.signs.empty(); });
  ranking.host_count = ranking.hosts.size();
  return ranking;
}

std::vector<std::string> names_about(const data_subject& subject, const host_filter& hosts,
                                     const peer_names& names) {
  std::vector<std::string> texts;
  names.for_each([&](const peer_names::entry& each) {
    if (hosts.has_either(each.client, each.peer) || subject.occurs_in(each.name))
      texts.push_back(fmt::format("{} knows {} as {}", each.client.text(), each.peer.text(),
                                  clean_text(each.name)));
  });
  return texts;
}

std::string past_text(const std::string& input, const std::vector<measurement>& past) {
  const auto text_of_count = [](const measurement& each) {
    return fmt::format("{} {}", each.name, each.value);
  };
  return fmt::format("{}: {}", input, join(past, ", ", text_of_count));
}

/// What one stream has about a subject, with all its open incidents.
struct stream_export {
  std::string input;
  std::vector<incident> incidents = {};
  std::vector<personal_record> records = {};
};

stream_export export_of(const data_subject& subject, const host_filter& hosts,
                        const flow_stream& stream) {
  const pipeline& flows = stream.flows();
  stream_export out{stream.input(), flows.open_incidents()};
  const hunt_result ranking = stories_about(subject, hosts, flows.stories());
  if (!ranking.hosts.empty()) out.records.push_back({kept_stories, hunt_line(ranking, out.input)});
  for (const std::string& name : names_about(subject, hosts, flows.stories().names()))
    out.records.push_back({kept_stories, fmt::format("{}: {}", out.input, name)});
  const std::optional<address> host = hosts.host;
  const std::vector<measurement> past = host ? flows.describe(*host) : std::vector<measurement>();
  if (!past.empty()) out.records.push_back({kept_pasts, past_text(out.input, past)});
  return out;
}

}  // namespace

std::vector<data_declaration> host_data_declarations() {
  return {{.name = kept_incidents,
           .medium = data_medium::memory,
           .holds = "addresses, ports and times of suspected flows",
           .kept = "while they are open or among the latest 1,000"},
          {.name = kept_stories,
           .medium = data_medium::memory,
           .holds = "addresses, names and times of suspected flows, also below the alert, and the "
                    "latest 50,000 names by which clients have called an address",
           .kept = "for 10,000 hosts of each input, until newer ones take their place"},
          {.name = kept_pasts,
           .medium = data_medium::memory,
           .holds = "counts of flows, roles, and the addresses of clients and their servers",
           .kept = "until newer hosts fill detection.max_tracked"},
          {.name = "inputs and topics of detection",
           .medium = data_medium::unreachable,
           .holds = "addresses in flow records, alerts, dead letters and detection.baseline",
           .kept = "by the operators of the brokers and of that file"}};
}

result<std::vector<personal_record>> export_host_data(const stream_parts& streams,
                                                      const data_subject& subject) {
  const result<host_filter> hosts = hosts_of(streams, subject);
  if (!hosts) return hosts.error();
  std::vector<personal_record> out;
  std::set<std::string> exported;
  const auto is_named = [&](const evidence& reason) { return subject.occurs_in(reason.summary); };
  const auto add = [&](const incident& alert, const std::string& input) {
    if ((involves(alert, *hosts) || std::ranges::any_of(alert.reasons, is_named)) &&
        exported.insert(input + alert.id).second)
      out.push_back({kept_incidents, to_json_line(alert, input)});
  };
  const result<std::vector<stream_export>> exports =
      collect_from(*streams.running,
                   [&](const flow_stream& stream) { return export_of(subject, *hosts, stream); });
  if (!exports) return exports.error();
  for (const stream_export& each : *exports) {
    for (const incident& alert : each.incidents) add(alert, each.input);
    out.insert(out.end(), each.records.begin(), each.records.end());
  }
  for (const auto& entry : streams.board->incidents()) add(entry->content, entry->input);
  return out;
}

error erase_host_data(const stream_parts& streams, const data_subject& subject) {
  const result<host_filter> hosts = hosts_of(streams, subject);
  if (!hosts) return hosts.error();
  const auto removes = [&](incident& alert) {
    for (evidence& reason : alert.reasons) reason.summary = subject.redact(reason.summary);
    return involves(alert, *hosts);
  };
  const erasure request{*hosts, removes};
  error problem = visit_streams(*streams.running->get(),
                                [&](std::size_t, flow_stream& stream) { stream.forget(request); });
  streams.board->forget(request);
  return problem;
}

}  // namespace troupe::detection
