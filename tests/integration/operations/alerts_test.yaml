# For `promtool test rules`. Each instance has one problem, and "healthy" stays just below all thresholds.
rule_files: [../../../config/alerts/node.yaml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - {series: 'up{job="troupe", instance="healthy"}', values: 1x18 0 0}
      - {series: 'up{job="troupe", instance="down"}', values: 0x20}
      - {series: 'troupe_ready{instance="healthy"}', values: 1x17 0 0 0}
      - {series: 'troupe_ready{instance="unready"}', values: 0x17 1 0 0}
      - {series: 'process_start_time_seconds{job="troupe", instance="healthy"}', values: 1 2 3x18}
      - {series: 'process_start_time_seconds{job="troupe", instance="looping"}', values: 1 2 3 4x17}
      - {series: 'troupe_actor_restarts_total{instance="healthy"}', values: 0+5x20}
      - {series: 'troupe_actor_restarts_total{instance="crashing"}', values: 0+7x20}
      - {series: 'troupe_http_requests_total{instance="healthy", endpoint="discover", status="200"}', values: 0+991x20}
      - {series: 'troupe_http_requests_total{instance="healthy", endpoint="discover", status="503"}', values: 0+9x20}
      - {series: 'troupe_http_requests_total{instance="healthy", endpoint="ready", status="503"}', values: 0+9x20}
      - {series: 'troupe_http_requests_total{instance="rejecting", endpoint="discover", status="200"}', values: 0+989x20}
      - {series: 'troupe_http_requests_total{instance="rejecting", endpoint="discover", status="429"}', values: 0+11x20}
      - {series: 'troupe_router_workers{instance="healthy"}', values: 3x20}
      - {series: 'troupe_router_waiting{instance="healthy"}', values: 3x20}
      - {series: 'troupe_router_workers{instance="behind"}', values: 3x20}
      - {series: 'troupe_router_waiting{instance="behind"}', values: 4x20}
      - {series: 'troupe_http_max_connections{instance="healthy"}', values: 100x20}
      - {series: 'troupe_http_connections{instance="healthy"}', values: 90x20}
      - {series: 'troupe_http_max_connections{instance="crowded"}', values: 100x20}
      - {series: 'troupe_http_connections{instance="crowded"}', values: 91x20}
      - {series: 'troupe_http_dropped_connections_total{instance="healthy", reason="timeout"}', values: 0+1x20}
      - {series: 'troupe_http_dropped_connections_total{instance="evicting", reason="evicted"}', values: 0+1x20}
      - {series: 'troupe_last_reload_successful{instance="healthy"}', values: 1x20}
      - {series: 'troupe_last_reload_successful{instance="misconfigured"}', values: 0x20}
      - {series: 'troupe_cluster_partitioned{instance="healthy"}', values: 0x20}
      - {series: 'troupe_cluster_partitioned{instance="cut off"}', values: 1x20}
      - {series: 'troupe_database_up{instance="healthy"}', values: 1x20}
      - {series: 'troupe_database_up{instance="cut off"}', values: 0x20}
      - {series: 'troupe_cluster_certificate_expiry_seconds{instance="healthy"}', values: 700000x20}
      - {series: 'troupe_cluster_certificate_expiry_seconds{instance="forgotten"}', values: 600000x20}
      - {series: 'troupe_rollout_changes_total{instance="healthy", action="promoted"}', values: 0+1x20}
      - {series: 'troupe_rollout_changes_total{instance="judge", action="rolled_back"}', values: 0 0 0 1x17}
      - {series: 'troupe_pending_work_age_seconds{instance="healthy"}', values: 120x20}
      - {series: 'troupe_pending_work_age_seconds{instance="stuck"}', values: 121x20}
      - {series: 'troupe_pending_work_dead_letters{instance="healthy"}', values: 0x20}
      - {series: 'troupe_pending_work_dead_letters{instance="refused"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeDown", instance="down"}', value: 1}
          - {labels: '{alertname="TroupeNotReady", instance="unready"}', value: 1}
          - {labels: '{alertname="TroupeProcessRestarting", instance="looping"}', value: 1}
          - {labels: '{alertname="TroupeActorsRestarting", instance="crashing"}', value: 1}
          - {labels: '{alertname="TroupeRejectsRequests", instance="rejecting"}', value: 1}
          - {labels: '{alertname="TroupeWorkersSaturated", instance="behind"}', value: 1}
          - {labels: '{alertname="TroupeConnectionsSaturated", instance="crowded"}', value: 1}
          - {labels: '{alertname="TroupeConnectionsSaturated", instance="evicting"}', value: 1}
          - {labels: '{alertname="TroupeReloadFailed", instance="misconfigured"}', value: 1}
          - {labels: '{alertname="TroupePartitioned", instance="cut off"}', value: 1}
          - {labels: '{alertname="TroupeStoreDown", instance="cut off"}', value: 1}
          - {labels: '{alertname="TroupeCertificateExpires", instance="forgotten"}', value: 1}
          - {labels: '{alertname="TroupeRolloutFailed", instance="judge"}', value: 1}
          - {labels: '{alertname="TroupePendingWork", instance="stuck"}', value: 1}
          - {labels: '{alertname="TroupePendingWork", instance="refused"}', value: 1}
      # Later all series have ended, as if the nodes had been removed from the targets.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TroupeDown"}', value: 1}
