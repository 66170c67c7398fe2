#include "runtime/modules/learning/retraining/training_run.hpp"

#include <fmt/core.h>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/modules/models/trust.hpp"
#include "runtime/modules/learning/retraining/stored_examples.hpp"

namespace troupe::retraining {
namespace {

// A run ends at its first failure.
void ensure(const error& problem) {
  if (problem) throw std::runtime_error(problem.text);
}

template <class Value>
Value ensured(result<Value> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

bool is_in(const std::vector<std::string>& versions, const std::string& version) {
  return std::ranges::count(versions, version) > 0;
}

/// What a retrained version was made from. It is a value of the job's lease, in lines: the number of this
/// format, the base, and the ids.
struct provenance {
  std::string base = {};
  example_ids taught = {};

  [[nodiscard]] std::string text() const { return concat({"1\n", base, "\n", join(taught, "\n")}); }
  [[nodiscard]] static provenance parse(std::string_view text) {
    if (tables::take_line(text) != "1")
      throw std::runtime_error("a newer release has retrained this model; let it run the job");
    provenance out{std::string(tables::take_line(text))};
    while (!text.empty()) out.taught.emplace(tables::take_line(text));
    return out;
  }
};

class training_run {
 public:
  training_run(const training_parts& parts, const job_run& job, const std::string& model,
               const model_trainer& trainer)
      : parts_(parts), job_(job), model_(model), trainer_(trainer) {}

  std::string execute() {
    read_versions();
    const std::string planned = read_plan().active;
    origin_ = retrained_.contains(planned) ? retrained_.at(planned) : provenance{planned};
    const durable_store patient = parts_.store.with_timeout(std::chrono::minutes(5));
    ensure(patient.read([&](store::sql_connection& snapshot) {
      stored_ = read_examples(snapshot, {model_, trainer_, parts_.learning, origin_.taught,
                                         parts_.settings.max_examples});
    }));
    if (stored_.present.empty() && retrained_.empty()) return {};
    if (!stored_.has_open_project && !parts_.learning.is_open(learning_part::retraining, ""))
      return "its gate is closed";
    ensure(trainer_.prepare());
    active_ = planned.empty() ? ensured(parts_.rollouts.status(model_)).active : planned;
    if (planned.empty()) origin_.base = active_;
    for (const auto& [version, source] : retrained_)
      if (is_outdated(source)) discard(version);
    std::string outcome = propose();
    if (stored_.left_out == 0) return outcome;
    return fmt::format("{} ({} unreadable or over the limit)", outcome, stored_.left_out);
  }

 private:
  [[nodiscard]] std::string key_of(const std::string& version) const {
    return concat({model_, " ", version});
  }

  [[nodiscard]] bool is_outdated(const provenance& source) const {
    return !std::ranges::includes(stored_.present, source.taught);
  }

  // A node that has lost the lease must give no further order.
  void check_stop() const {
    if (job_.should_stop()) throw std::runtime_error("the run was stopped");
  }

  [[nodiscard]] model_listing listing() const { return ensured(parts_.registry.list(model_)); }
  [[nodiscard]] rollout_plan read_plan() const {
    return ensured(parts_.rollouts.stored_plan(model_));
  }

  void read_versions() {
    const model_listing stored = listing();
    for (const std::string& version : stored.versions) {
      if (const auto text = ensured(job_.lease().get(key_of(version))); text && !text->empty())
        retrained_.emplace(version, provenance::parse(*text));
    }
  }

  [[nodiscard]] bool has_own_shadow(const rollout_plan& plan) const {
    return plan.kind == rollout_kind::shadow && retrained_.contains(plan.on_trial.at(0));
  }

  // A version that an operator has given real calls, or may go back to, is left alone.
  void discard(const std::string& version) const {
    check_stop();
    const rollout_plan plan = read_plan();
    const order_note note{"retraining: its feedback has changed"};
    if (is_in(plan.on_trial, version)) {
      if (!has_own_shadow(plan)) return;
      ensure(job_.lease().put(model_, ""));
      ensure(parts_.rollouts.abort(model_, note));
    }
    if (version == plan.active || version == plan.previous) return;
    ensure(parts_.registry.remove(model_, version, note));
    ensure(job_.lease().put(key_of(version), ""));
  }

  [[nodiscard]] model_files files_of(const std::string& version) const {
    result<model_version> stored = parts_.registry.fetch(model_, version);
    if (!stored) {
      const model_listing known = listing();
      if (!is_in(known.versions, version) && !is_in(known.removed, version))
        return ensured(trainer_.own_files());
    }
    return ensured(std::move(stored)).files;
  }

  // The same base and examples give the same name. What follows the + has no part in the order of versions.
  [[nodiscard]] std::string name_of(const model_files& base, const example_ids& taught) const {
    std::string content = provenance{origin_.base, taught}.text();
    for (const model_file& file : base) content += models::sha256_of(file.bytes);
    return fmt::format("{:.40}+feedback.{:.10}", origin_.base, models::sha256_of(content));
  }

  [[nodiscard]] std::vector<double> scores_of(const model_files& files,
                                              const training_set& data) const {
    check_stop();
    std::vector<double> scores = ensured(trainer_.score(files, data.examples));
    if (scores.size() != data.examples.size() ||
        !std::ranges::all_of(scores, [](double score) { return score >= 0 && score <= 1; }))
      throw std::runtime_error("its trainer must give each example a score from 0 to 1");
    return scores;
  }

  std::string propose() {
    const training_set data = split_examples(std::move(stored_.usable), origin_.taught);
    if (data.taught == origin_.taught) return "there is no new feedback to learn from";
    const model_files base = files_of(origin_.base);
    model_files files =
        data.taught.empty() ? base : ensured(trainer_.train(base, data.taught_examples()));
    // A version that has learned from what is gone must be replaced, so its base is the measure.
    const bool must_replace = is_outdated(origin_);
    const comparison figures = compare(
        data, scores_of(must_replace ? base : files_of(active_), data), scores_of(files, data));
    const double forgotten = std::max(ensured(trainer_.forgotten(base, files)), figures.lost);
    const std::string evidence =
        fmt::format("taught {}, held out {:.0f}, score {:.1f} against {:.1f}, forgotten {:.1f} %{}",
                    data.taught.size(), figures.groups, figures.candidate, figures.reference,
                    100 * forgotten, must_replace ? ", without withdrawn feedback" : "");
    const bool gains = figures.candidate - figures.reference + 1e-9 >=
                       (must_replace ? 0 : parts_.settings.min_gain);
    if (gains && forgotten <= parts_.settings.max_forgotten)
      return offer({model_, name_of(base, data.taught), std::move(files)}, data.taught, evidence);
    if (must_replace)
      return offer({model_, name_of(base, {}), base}, {}, "taught 0, without withdrawn feedback");
    return fmt::format("the candidate {} ({})", gains ? "forgets too much" : "is not proven better",
                       evidence);
  }

  void sign(model_version& candidate) const {
    for (model_file& file : candidate.files) file.signature.clear();
    const std::string& path = parts_.settings.key_file;
    if (path.empty() && listing().requires_signatures) {
      throw std::runtime_error(
          "new versions need a signature, since a key is trusted or models.require_signatures is "
          "set; run `troupe models keygen` and `troupe models trust models.pub`, and set "
          "retraining.key_file to models.key");
    }
    if (path.empty()) return;
    const auto text = tables::read_file(path, models::max_signature_bytes, "a key");
    const auto key = text ? models::secret_key::parse(*text, "") : text.error();
    if (!key) throw std::runtime_error(concat({"retraining.key_file: ", key.error().text}));
    const models::manifest described = ensured(models::manifest::of(candidate));
    for (std::size_t index = 0; model_file& file : candidate.files)
      file.signature = key->sign(file.bytes, described.comment_of(index++)).file();
  }

  // Each step may be repeated. The lease remembers the last offer, so that an operator's "no" holds.
  std::string offer(model_version candidate, const example_ids& taught,
                    const std::string& evidence) {
    const std::string& version = candidate.version;
    const rollout_plan plan = read_plan();
    if (ensured(job_.lease().get(model_)) == version || is_in(plan.withdrawn, version) ||
        (retrained_.contains(version) && is_in(plan.on_trial, version)))
      return fmt::format("{} was offered already", version);
    if ((!plan.on_trial.empty() && !has_own_shadow(plan)) ||
        (!plan.active.empty() && plan.active != active_))
      return "the candidate waits for the end of a rollout";
    candidate.metadata = {{"retrained_from", origin_.base}, {"evidence", evidence}};
    sign(candidate);
    const order_note note{concat({"retraining: ", evidence})};
    ensure(job_.lease().put(key_of(version), provenance{origin_.base, taught}.text()));
    ensure(parts_.registry.add(candidate, note));
    for (const auto& [earlier, source] : retrained_)
      if (earlier != version && !is_outdated(source)) discard(earlier);
    check_stop();
    ensure(parts_.rollouts.start(
        model_, {version},
        {.kind = rollout_kind::shadow, .percents = {parts_.settings.shadow_percent}}, note));
    ensure(job_.lease().put(model_, version));
    return fmt::format("{} is the shadow ({})", version, evidence);
  }

  const training_parts& parts_;
  const job_run& job_;
  const std::string& model_;
  const model_trainer& trainer_;
  std::map<std::string, provenance> retrained_;  // by version, as the run has found them
  std::string active_;
  provenance origin_;  // of the active version, which is its own base unless it was retrained
  stored_examples stored_;
};

}  // namespace

result<std::string> retrain(const training_parts& parts, const job_run& job,
                            const std::string& model, const model_trainer& trainer) try {
  return training_run(parts, job, model, trainer).execute();
} catch (const std::exception& problem) {
  return error{errc::unavailable, as_private(problem.what())};
}

}  // namespace troupe::retraining
