#include "runtime/apps/detection/input_checkpoints.hpp"

#include <fmt/core.h>

#include "runtime/apps/detection/followed_logs.hpp"
#include "runtime/shared/last_write.hpp"

namespace troupe::detection {

input_checkpoints::input_checkpoints(const module_context& node, const durable_store& database,
                                     stream_parts& streams)
    : node_(node), reports_(std::make_shared<threat_reports>(node)), erased_(streams.erased) {
  const module_parts& parts = node.parts;
  const auto key = address_pseudonyms::load(parts.settings, key_warning_in(parts.log));
  if (!key) throw std::runtime_error(key.error().text);
  streams.store_reports = std::bind_front(&threat_reports::store, reports_);
  streams.must_wait = std::bind_front(&threat_reports::is_full, reports_);
  past_ = std::make_shared<stored_past>(database, parts.settings.node.name, parts.log, *key,
                                        streams.store_reports);
  streams.read_erasures = [this] { return read_erasures(); };
  streams.on_begin = std::bind_front(&stored_past::begin, past_);
  streams.on_end = std::bind_front(&stored_past::end, past_);
  const std::string reader = "group " + node.settings<detection_settings>().group;
  streams.read_position = std::bind_front(read_stored_position, database, reader);
  streams.write_position = [database, reader](const std::string& input, log_position position) {
    return write_stored_positions(database, reader, {&input, 1}, {&position, 1});
  };
}

void input_checkpoints::add_tasks(group& services) {
  services.every(std::chrono::minutes(1), "detection_past", [this] { past_->save(); });
  services.every(std::chrono::seconds(1), "detection_checkpoints", [this] { tick(); });
}

// A large past takes seconds to write, so a checkpoint is followed by a pause of twenty times its length.
void input_checkpoints::tick() {
  if (*erasures_problem_.get()) static_cast<void>(read_erasures());  // `problems` has both errors.
  if (reports_->store()) return;
  const time_point start = node_.now();
  if (start < next_checkpoint_) return;
  past_->save(stored_past::scope::new_positions);
  const time_point end = node_.now();
  next_checkpoint_ = end + std::min<duration>(20 * (end - start), std::chrono::minutes(1));
}

void input_checkpoints::save(time_point drain_end) {
  const error problem = troupe::detail::write_within_drain(*node_.actors.clock(), drain_end,
                                                           [this] { return reports_->store(); });
  if (problem && reports_->problem())
    node_.parts.log.warn("threats_not_stored", {{"reason", reports_->problem().text}});
  past_->save();
}

// The module "privacy" may be constructed after this one.
error input_checkpoints::read_erasures() {
  const std::lock_guard hold(erasures_lock_);
  for (node_module* module : node_.modules()) {
    const auto* handle = dynamic_cast<const privacy_handle*>(module);
    if (handle == nullptr) continue;
    const result<erased_subjects> subjects = handle->read_erasures();
    erasures_problem_.set(subjects ? error{} : subjects.error());
    if (subjects) erased_->set(*subjects);
  }
  return *erasures_problem_.get();
}

error input_checkpoints::erase(const data_subject& subject,
                               const std::function<error()>& erase_streams) {
  // A node without inputs has nothing to skip.
  const error unread = past_->has_streams() ? read_erasures() : error{};
  const error problem = past_->outdating_copies(erase_streams);
  reports_->find(subject, true);
  return problem ? problem : unread;
}

std::vector<std::string> input_checkpoints::problems() const {
  std::vector<std::string> out = past_->problems();
  if (const error problem = reports_->problem())
    out.push_back(
        fmt::format("findings, alerts and positions wait for the store: {}", problem.text));
  if (reports_->is_full()) out.emplace_back(full_backlog_text);
  if (const error problem = *erasures_problem_.get())
    out.push_back(fmt::format("the erasures are not known: {}", problem.text));
  return out;
}

}  // namespace troupe::detection
