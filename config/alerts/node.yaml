# Alerts about a node itself. docs/guides/troubleshooting.md says what to do about each of them.
groups:
  - name: troupe_node
    rules:
      - alert: TroupeDown
        expr: up{job="troupe"} == 0 or absent(up{job="troupe"})
        for: 1m
        labels: {severity: page}
        annotations: {summary: Prometheus cannot read the node's metrics.}
      - alert: TroupeNotReady
        # The average also finds a node that is ready now and then.
        expr: avg_over_time(troupe_ready[1m]) < 0.5
        for: 2m
        labels: {severity: page}
        annotations: {summary: The node asks for no traffic. /health/ready says why.}
      - alert: TroupeProcessRestarting
        expr: changes(process_start_time_seconds{job="troupe"}[15m]) >= 3
        labels: {severity: page}
        annotations: {summary: The process was started again three times in 15 minutes.}
      - alert: TroupeActorsRestarting
        # This is the threshold of the objective `restarts`.
        expr: rate(troupe_actor_restarts_total[2m]) > 0.2
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: Actors crash again and again. /v1/tree says which.}
      - alert: TroupeRejectsRequests
        # This is the threshold of the objective `failed_requests`. Probes have their own alert.
        expr: >-
          sum by (job, instance, endpoint) (rate(troupe_http_requests_total{status=~"429|503", endpoint!~"live|ready"}[2m]))
          / sum by (job, instance, endpoint) (rate(troupe_http_requests_total[2m])) > 0.01
        for: 2m
        labels: {severity: page}
        annotations: {summary: More than 1 % of the requests are rejected.}
      - alert: TroupeWorkersSaturated
        expr: min_over_time(troupe_router_waiting[1m]) > troupe_router_workers
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: More jobs wait than there are workers.}
      - alert: TroupeConnectionsSaturated
        expr: >-
          troupe_http_connections > 0.9 * troupe_http_max_connections
          or sum without (reason) (rate(troupe_http_dropped_connections_total{reason="evicted"}[2m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: The node is at a limit for connections or buffers.}
      - alert: TroupeReloadFailed
        expr: troupe_last_reload_successful == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: The configuration was not reloaded. The next start may fail too.}
      - alert: TroupePartitioned
        expr: troupe_cluster_partitioned == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: The node does not hear a majority of its cluster.}
      - alert: TroupeStoreDown
        expr: troupe_database_up == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: The node cannot use its database.}
      - alert: TroupePendingWork
        expr: troupe_pending_work_age_seconds > 120 or troupe_pending_work_dead_letters > 0
        labels: {severity: ticket}
        annotations: {summary: Sends or timers of keys stand still or were refused.}
      - alert: TroupeCertificateExpires
        expr: troupe_cluster_certificate_expiry_seconds - time() < 7 * 86400
        labels: {severity: ticket}
        annotations: {summary: The certificate for the cluster ends within a week.}
      - alert: TroupeRolloutFailed
        expr: increase(troupe_rollout_changes_total{action=~"rolled_back|held"}[10m]) > 0
        labels: {severity: ticket}
        annotations: {summary: A new version was rolled back or is held.}
