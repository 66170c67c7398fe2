#pragma once

// The built-in names that no program may take. These lists never grow: each other built-in name yields to
// the program's own. See docs/decisions/0049-new-names-yield.md.

#include <string>
#include <string_view>

namespace troupe::reserved {

struct name_list {
  std::string_view names;  // with a space before and after each

  [[nodiscard]] bool contains(std::string_view name) const {
    return names.find(std::string(1, ' ').append(name).append(1, ' ')) != std::string_view::npos;
  }
};

inline constexpr name_list routes{
    " GET:/ GET:/health GET:/health/learning GET:/health/live GET:/health/ready GET:/healthz"
    " GET:/livez GET:/metrics GET:/openapi.json GET:/ready GET:/readyz GET:/v1/alerts"
    " GET:/v1/alerts/history GET:/v1/anomalies GET:/v1/breakers GET:/v1/cache/entries"
    " GET:/v1/chaos GET:/v1/cluster GET:/v1/compliance GET:/v1/feedback GET:/v1/findings"
    " GET:/v1/findings/projects GET:/v1/findings/{id} GET:/v1/gates GET:/v1/insights"
    " GET:/v1/jobs GET:/v1/jobs/history GET:/v1/learning/patterns GET:/v1/learning/precision"
    " GET:/v1/learning/report GET:/v1/models GET:/v1/models/files GET:/v1/models/verify"
    " GET:/v1/privacy/list GET:/v1/rollouts GET:/v1/rollouts/examples GET:/v1/rollouts/history"
    " GET:/v1/sla GET:/v1/threats GET:/v1/threats/forest GET:/v1/traces GET:/v1/traces/export"
    " GET:/v1/traces/latency GET:/v1/traces/map GET:/v1/traces/show GET:/v1/traces/why"
    " GET:/v1/tree GET:/v1/versions POST:/ofrep/v1/evaluate/flags"
    " POST:/ofrep/v1/evaluate/flags/{key} POST:/v1/alerts/silence POST:/v1/alerts/test"
    " POST:/v1/alerts/unsilence POST:/v1/breakers/order POST:/v1/cache/invalidate"
    " POST:/v1/detect POST:/v1/discover POST:/v1/discover/batch POST:/v1/feedback"
    " POST:/v1/gates/off POST:/v1/gates/on POST:/v1/gates/remove POST:/v1/gates/share"
    " POST:/v1/jobs/run POST:/v1/models/add POST:/v1/models/lowest POST:/v1/models/remove"
    " POST:/v1/models/revoke POST:/v1/models/trust POST:/v1/privacy/erase"
    " POST:/v1/privacy/export POST:/v1/privacy/hold POST:/v1/privacy/pseudonym"
    " POST:/v1/privacy/release POST:/v1/rollouts/abort POST:/v1/rollouts/activate"
    " POST:/v1/rollouts/forget POST:/v1/rollouts/promote POST:/v1/rollouts/reward"
    " POST:/v1/rollouts/rollback POST:/v1/rollouts/start "};

inline constexpr name_list keys{
    " admission.interval admission.least admission.most admission.target admission.waiting"
    " alerts.channels alerts.enabled alerts.group_interval alerts.group_wait alerts.interval"
    " alerts.keep_history alerts.node_timeout alerts.rules anomalies.enabled"
    " anomalies.max_series anomalies.mode anomalies.save_every anomalies.sensitivity"
    " anomalies.shards anomalies.step anomalies.vote anomalies.watch assessment.controls"
    " breaker.adaptive breaker.calls breaker.enabled breaker.failure_threshold"
    " breaker.minimum_calls breaker.open_time breaker.probes breaker.silent_calls"
    " breaker.slow_call breaker.slow_threshold bulkhead.concurrent bulkhead.waiting cache.bytes"
    " cache.enabled cache.jitter cache.late_time cache.near_bytes cache.negative_time"
    " cache.redis_address cache.redis_password_file cache.redis_pipeline cache.redis_port"
    " cache.redis_timeout cache.redis_user cache.save_to cache.shards cache.stale_if_error"
    " cache.stale_while_revalidate cache.tier cache.time_to_live cache.warm_from cache.warm_time"
    " cache.warm_token_file chaos.allowed chaos.key_file cluster.advertise cluster.busy_poll"
    " cluster.ca_file cluster.capacity cluster.certificate_file cluster.heartbeat_interval"
    " cluster.join cluster.key_file cluster.lease_time cluster.listen cluster.max_calls"
    " cluster.max_members cluster.message_limit_bytes cluster.name compute.kills_limit"
    " compute.pool_cost compute.priority compute.quarantine_time compute.waiting_limit"
    " compute.workers_per_stage detection.alerts_format detection.alerts_topic"
    " detection.baseline detection.ddos_model detection.dead_letter_topic detection.enabled"
    " detection.explain detection.forest_model detection.group detection.malware_model"
    " detection.max_tracked detection.netflow detection.replay detection.rules"
    " detection.silences detection.topic discovery.coordinators discovery.deadline"
    " discovery.deadline_limit discovery.level discovery.mode discovery.waiting_limit"
    " http.access_log_rate http.address http.allowed_hosts http.body_limit_bytes"
    " http.buffer_bytes http.certificate_file http.client_connections http.client_header"
    " http.client_requests http.enabled http.idle_time http.key_file http.max_connections"
    " http.max_requests http.port http.request_time http.threads http.token_file"
    " http.trust_loopback ingest.group_budget_bytes ingest.group_budget_messages"
    " ingest.message_limit_bytes ingest.stream_budget_bytes jobs.enabled jobs.history"
    " jobs.lease_time jobs.paused jobs.threads jobs.time_zone kafka.brokers kafka.ca_file"
    " kafka.certificate_file kafka.key_file kafka.max_lag kafka.max_waiting kafka.password_file"
    " kafka.properties kafka.sasl_mechanism kafka.security kafka.user learning.archive_days"
    " learning.enabled learning.max_backlog learning.max_findings learning.max_repeats"
    " learning.minutes_per_finding learning.minutes_per_fix learning.minutes_per_repeat"
    " learning.project learning.reading llm.attempts llm.key_file llm.max_tokens llm.model"
    " llm.send_payload llm.timeout llm.tokens_per_hour llm.url log.file log.format log.level"
    " log.waiting_lines models.classifier models.grammar models.max_bytes models.names"
    " models.require_signatures models.revoked_keys models.trusted_keys node.drain_time"
    " node.max_throughput node.name node.scheduler_threads node.seed node.stop_time"
    " privacy.max_backup_age privacy.pseudonym_key_file privacy.retention_days privacy.wait"
    " rate_limit.client_burst rate_limit.clients rate_limit.per_client rate_limit.total"
    " rate_limit.total_burst retraining.calendar retraining.key_file retraining.max_examples"
    " retraining.max_forgotten retraining.min_gain retraining.shadow_percent retry.hedge_share"
    " retry.longest_pause retry.pause retry.reserve retry.share rollouts.keep_previous"
    " rollouts.ready_time sla.objective sla.window store.connections store.file"
    " store.outbox_file store.password_file store.postgresql store.snapshot_bytes store.timeout"
    " supervision.backoff_base supervision.backoff_max supervision.max_restarts"
    " supervision.period supervision.root_max_restarts supervision.shutdown_time"
    " tracing.endpoint tracing.error_rate tracing.memory_bytes tracing.protocol tracing.rate"
    " tracing.ratio tracing.sampler tracing.service_name tracing.slow tracing.wait "};

inline constexpr name_list commands{
    " alerts anomalies assess audit cache checksum classify cluster compare completion"
    " compliance config detect diff discover features feedback findings gate help insights jobs"
    " locate messages models node open predict privacy rollout sla store token trace train "};

inline constexpr name_list alerts{
    " anomaly anomaly_critical breaker_open discovery_cache_hits discovery_errors"
    " discovery_latency findings_dropped findings_unjudged health_degraded health_failing"
    " insights_slow job_failing job_overdue large_process learning_backlog learning_check_failed"
    " learning_report learning_slow low_confidence memory_high notification_rejected"
    " objective_at_risk objective_violated rollback service_cache_misses service_errors"
    " service_latency store_check_failed store_pool_exhausted threat threat_critical"
    " thresholds_stale "};

inline constexpr name_list page_files{
    " alerts.css alerts.html alerts.js api.js chart.js cluster.js discover.css discover.html"
    " discover.js dom.js explanation.js findings.css findings.html findings.js hex_view.js"
    " icon.svg index.html insights.css insights.html insights.js main.js metrics.js numbers.js"
    " order_graph.js rollouts.css rollouts.html rollouts.js status.js style.css threats.css"
    " threats.html threats.js traces.css traces.html traces.js tree.js "};

inline constexpr name_list metrics{
    " process_cpu_seconds_total process_max_fds process_memory_limit_bytes process_open_fds"
    " process_resident_memory_bytes process_start_time_seconds troupe_actor_deaths_total"
    " troupe_actor_restarts_total troupe_actor_starts_total troupe_alert_notifications_total"
    " troupe_alert_notifications_waiting troupe_anomaly_incidents_open"
    " troupe_anomaly_incidents_total troupe_anomaly_lost_batches_total troupe_anomaly_series"
    " troupe_anomaly_store_failures_total troupe_anomaly_unwatched_series"
    " troupe_breaker_calls_total troupe_breaker_changes_total"
    " troupe_breaker_permits_refused_total troupe_breaker_probes_lost_total troupe_breaker_state"
    " troupe_build_info troupe_cache_bytes troupe_cache_entries troupe_cache_flights_total"
    " troupe_cache_lookups_total troupe_cache_misread_total troupe_cache_removals_total"
    " troupe_cache_waiting troupe_cache_warmed_total troupe_cluster_certificate_expiry_seconds"
    " troupe_cluster_connections troupe_cluster_events_total troupe_cluster_keys"
    " troupe_cluster_link_backlog_bytes troupe_cluster_link_received_bytes_total"
    " troupe_cluster_link_sent_bytes_total troupe_cluster_member_load troupe_cluster_member_up"
    " troupe_cluster_members troupe_cluster_open_calls troupe_cluster_partitioned"
    " troupe_cluster_rejections_total troupe_database_connections troupe_database_failures_total"
    " troupe_database_fenced_writes_total troupe_database_max_connections"
    " troupe_database_pool_exhausted_total troupe_database_query_seconds"
    " troupe_database_queued_writes troupe_database_stale_reads_total troupe_database_up"
    " troupe_database_wait_seconds troupe_database_waiting_calls"
    " troupe_detection_abstentions_total troupe_detection_dropped_total"
    " troupe_detection_incidents_total troupe_detection_messages_total"
    " troupe_detection_records_total troupe_detection_suspicions_total"
    " troupe_detection_waiting_sets troupe_front_answers_total troupe_http_buffered_bytes"
    " troupe_http_connections troupe_http_dropped_connections_total"
    " troupe_http_max_connections troupe_http_request_seconds troupe_http_requests_total"
    " troupe_interceptor_decisions_total troupe_job_attempts_total troupe_job_duration_seconds"
    " troupe_job_failed_runs troupe_job_last_success_timestamp_seconds"
    " troupe_job_overdue_seconds troupe_kafka_dead_letters_total troupe_kafka_lag"
    " troupe_kafka_outputs_total troupe_kafka_partitions troupe_kafka_paused_partitions"
    " troupe_kafka_records_total troupe_kafka_repetitions_total troupe_last_reload_successful"
    " troupe_learning_backlog troupe_learning_failed_checks troupe_learning_feedback_total"
    " troupe_learning_findings_total troupe_learning_open_findings troupe_learning_reads_total"
    " troupe_learning_saved_seconds troupe_learning_seconds"
    " troupe_learning_thresholds_age_seconds troupe_llm_requests_total troupe_llm_tokens_total"
    " troupe_log_lines_failed_total troupe_log_lines_lost_total troupe_model_memory_bytes"
    " troupe_model_protocols troupe_objective_budget_spent troupe_objective_burn_rate"
    " troupe_objective_compliance troupe_objective_exhaustion_probability"
    " troupe_objective_exhaustion_seconds troupe_objective_samples_total troupe_objective_state"
    " troupe_objective_violations_total troupe_queue_wait_seconds troupe_ready"
    " troupe_recorded_request_seconds troupe_recorded_requests_total troupe_request_seconds"
    " troupe_requests_open troupe_requests_total troupe_rollout_changes_total"
    " troupe_router_crashes_total troupe_router_hedges_total troupe_router_hedges_won_total"
    " troupe_router_in_flight troupe_router_jobs_total troupe_router_late_total"
    " troupe_router_not_retried_total troupe_router_reissued_total troupe_router_retries_total"
    " troupe_router_waiting troupe_router_workers troupe_service_admission_limit"
    " troupe_service_cache_connected troupe_service_cache_entries"
    " troupe_service_cache_responses_total troupe_service_fallbacks_total"
    " troupe_service_requests_total troupe_service_seconds troupe_sla_answers_total"
    " troupe_sla_burn_rate troupe_sla_in_time_share troupe_sla_objective_met"
    " troupe_stage_expired_total troupe_stage_failures_total troupe_stage_seconds"
    " troupe_store_breaker_open troupe_store_calls_total troupe_store_connected"
    " troupe_supervisors_gave_up_total troupe_task_failures_total troupe_threads_hung"
    " troupe_tracing_export_retries_total troupe_tracing_memory_bytes troupe_tracing_spans_total"
    " troupe_tracing_traces_over_rate_total troupe_validator_violations_total"
    " troupe_variant_requests_total troupe_version_confidence troupe_version_errors_total"
    " troupe_version_missed_deadlines_total troupe_version_requests_total troupe_version_role"
    " troupe_version_seconds troupe_version_share troupe_workers_given_up_total "};

inline constexpr name_list services{
    " alerts anomalies cluster ddos detection_forests detection_rule_file detection_rules"
    " detection_statistics discovery discovery-cache forest job-leases learning llm malware"
    " models privacy rollouts store-outbox trace-export traces tracing "};

}  // namespace troupe::reserved
