#include "chaos/kit/node_agent.hpp"

#include <troupe/process.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <csignal>
#include <stdexcept>

namespace troupe::chaos {
namespace {

process_fault fault_for(std::optional<process_defect> defect) {
  constexpr std::array faults{process_fault::segfault, process_fault::hang, process_fault::leak};
  return defect ? faults.at(static_cast<std::size_t>(*defect)) : process_fault::none;
}

reported_service service_in(const nlohmann::json& report) {
  return {.workers = report.at("workers"),
          .batch_size = report.at("batch_size"),
          .is_isolated = report.at("isolated"),
          .is_blocking = report.at("blocking"),
          .has_breaker = report.at("breaker"),
          .deadline = duration{report.at("deadline").get<duration::rep>()},
          .hang_time = duration{report.at("hang_time").get<duration::rep>()}};
}

}  // namespace

void node_agent::receive(const std::shared_ptr<loopback::connection>& sender, std::string& unread) {
  if (std::exchange(link_, sender) != sender) {
    actors_.clear();
    node_.adopt(sender->process());
  }
  for (std::size_t end = 0; (end = unread.find('\n')) != std::string::npos;
       unread.erase(0, end + 1))
    accept(nlohmann::json::parse(unread.substr(0, end)));
}

void node_agent::accept(const nlohmann::json& message) {
  const std::string type = message.at("type");
  const std::string path = message.value("path", "");
  if (type == "actors") return note_actors(message.at("actors"));
  if (type == "listening") return note_listening(message.at("port"));
  if (type == "sick") return on_sick_request_.at(path)();
  if (type == "planted" && message.at("defect").get<process_fault>() != process_fault::none)
    return on_planted_.at(path)();
  if (type == "poison")
    return send({{"id", message.at("id")}, {"defect", fault_for(decide_poison(message))}});
  if (type == "service") services_[path] = service_in(message);
  if (type == "store") {
    nlohmann::json response{{"id", message.at("id")}};
    if (const auto delay = run_.faults().delay_of(dependency::store, number_))
      response["delay"] = delay->count();
    send(response);
  }
}

// Each node below the program finds the same harness. One that has ended was only a step of a script.
void node_agent::note_listening(std::uint16_t port) {
  const pid_t earlier = std::exchange(listening_process_, link_->process());
  if (earlier > 0 && !node_.url().empty() && ::kill(earlier, 0) == 0)
    throw std::runtime_error(
        "the program starts more than one node; let it start one, and use --nodes");
  node_.note_url(concat({"http://127.0.0.1:", std::to_string(port)}));
}

void node_agent::note_actors(const nlohmann::json& running) {
  std::map<std::string, running_actor> earlier = std::exchange(actors_, {});
  for (const auto& [path, fields] : running.items()) {
    const running_actor& actor =
        actors_[path] = {fields.at("starts"), fields.at("isolated"), fields.at("starting")};
    if (actor.starts <= 1 || actor.starts == earlier[path].starts) continue;
    run_.recorder().add({.kind = event_record::event_kind::started,
                         .time = run_.clock().now(),
                         .node = number_,
                         .path = path,
                         .incarnation = actor.starts});
  }
}

std::optional<process_defect> node_agent::decide_poison(const nlohmann::json& question) {
  const std::string path = question.at("path");
  const fault_target worker{number_, path, kind_of(path)};
  if (!poison_.first_arrival && !question.contains("timer"))
    poison_.first_arrival = {worker, duration{question.at("time_left").get<duration::rep>()}};
  const std::optional<request_poison> poison = poison_.current;
  if (!poison || poison->of_timer != question.contains("timer") || !poison->affects(worker))
    return std::nullopt;
  if (poison->of_timer) {
    const std::uint64_t key_hash = question.at("timer");
    if (poison_.key_hash.value_or(key_hash) != key_hash) return std::nullopt;
    poison_.key_hash = key_hash;
  }
  poison->on_effect(worker);
  if (poison->defect == process_defect::segfault && question.at("ends_node").get<bool>())
    node_.expect_end(std::chrono::seconds(1));
  return poison->defect;
}

void node_agent::send(const nlohmann::json& message) {
  if (link_) link_->send(message.dump() + '\n');
}

void node_agent::list_actors() {
  if (!node_.is_paused()) send({{"type", "list"}});
}

void node_agent::end_hangs() { send({{"type", "end_hangs"}}); }

bool node_agent::kill(const std::string& path) {
  if (!actors_.contains(path)) return false;
  send({{"type", "kill"}, {"path", path}});
  return true;
}

bool node_agent::plant(const std::string& path, std::optional<process_defect> defect,
                       std::function<void()> on_effect) {
  if (!actors_.contains(path) || !actors_.at(path).is_isolated) return false;
  if (defect) on_planted_[path] = std::move(on_effect);
  send({{"type", "plant"}, {"path", path}, {"defect", fault_for(defect)}});
  return true;
}

bool node_agent::sicken(const std::string& path, const std::optional<worker_sickness>& sickness) {
  if (sickness) {
    on_sick_request_[path] = sickness->on_effect;
    send({{"type", "sicken"}, {"path", path}, {"delay", sickness->delay.count()}});
  } else {
    send({{"type", "cure"}, {"path", path}});
  }
  return actors_.contains(path);
}

}  // namespace troupe::chaos
