# For `promtool test rules`. Each rule has a test of its own, in which the instances that are not expected stay just below
# its threshold or its duration. The query names no rule, so no other one may fire.
rule_files: [../../../config/alerts/runtime.yaml]
evaluation_interval: 30s
tests:
  - name: TroupeServiceFails fires above 1 %, also with few calls, but not for one failure
    interval: 30s
    input_series:
      - {series: 'troupe_service_requests_total{instance="below", service="services/model", outcome="good"}', values: 0+991x20}
      - {series: 'troupe_service_requests_total{instance="below", service="services/model", outcome="failed"}', values: 0+9x20}
      - {series: 'troupe_service_requests_total{instance="above", service="services/model", outcome="good"}', values: 0+989x20}
      - {series: 'troupe_service_requests_total{instance="above", service="services/model", outcome="failed"}', values: 0+11x20}
      - {series: 'troupe_service_requests_total{instance="few calls", service="services/model", outcome="good"}', values: 0x20}
      - {series: 'troupe_service_requests_total{instance="few calls", service="services/model", outcome="failed"}', values: 0+1x20}
      - {series: 'troupe_service_requests_total{instance="once", service="services/model", outcome="good"}', values: 0x20}
      - {series: 'troupe_service_requests_total{instance="once", service="services/model", outcome="failed"}', values: 0x16 1x3}
      - {series: 'troupe_service_requests_total{instance="idle", service="services/model", outcome="good"}', values: 0x20}
      - {series: 'troupe_service_requests_total{instance="idle", service="services/model", outcome="failed"}', values: 0x20}
    promql_expr_test:
      - expr: &firing count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeServiceFails", instance="above"}', value: 1}
          - {labels: '{alertname="TroupeServiceFails", instance="few calls"}', value: 1}
      - {expr: *firing, eval_time: 2m, exp_samples: []}

  - name: TroupeServiceLate fires above 1 %
    interval: 30s
    input_series:
      - {series: 'troupe_service_requests_total{instance="below", service="services/model", outcome="good"}', values: 0+991x20}
      - {series: 'troupe_service_requests_total{instance="below", service="services/model", outcome="late"}', values: 0+9x20}
      - {series: 'troupe_service_requests_total{instance="above", service="services/model", outcome="good"}', values: 0+989x20}
      - {series: 'troupe_service_requests_total{instance="above", service="services/model", outcome="late"}', values: 0+11x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeServiceLate", instance="above"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: TroupeServiceSlow fires if more than 1 % take over 1.07 s
    interval: 30s
    input_series:
      - {series: 'troupe_service_seconds_bucket{instance="below", service="services/model", le="0.536870912"}', values: 0x20}
      - {series: 'troupe_service_seconds_bucket{instance="below", service="services/model", le="1.073741824"}', values: 0+991x20}
      - {series: 'troupe_service_seconds_count{instance="below", service="services/model"}', values: 0+1000x20}
      - {series: 'troupe_service_seconds_bucket{instance="above", service="services/model", le="0.536870912"}', values: 0x20}
      - {series: 'troupe_service_seconds_bucket{instance="above", service="services/model", le="1.073741824"}', values: 0+989x20}
      - {series: 'troupe_service_seconds_count{instance="above", service="services/model"}', values: 0+1000x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeServiceSlow", instance="above"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: TroupeServiceSheds fires if the queue, admission and the bulkhead together reject more than 1 %
    interval: 30s
    input_series:
      - {series: 'troupe_service_requests_total{instance="below", service="services/model", outcome="good"}', values: 0+1000x20}
      - {series: 'troupe_router_jobs_total{instance="below", router="services/model", outcome="refused"}', values: 0+5x20}
      - {series: 'troupe_interceptor_decisions_total{instance="below", target="services/model", interceptor="admission", decision="rejected"}', values: 0+4x20}
      - {series: 'troupe_interceptor_decisions_total{instance="below", target="services/model", interceptor="validator", decision="rejected"}', values: 0+100x20}
      - {series: 'troupe_service_requests_total{instance="queue", service="services/model", outcome="good"}', values: 0+1000x20}
      - {series: 'troupe_router_jobs_total{instance="queue", router="services/model", outcome="refused"}', values: 0+11x20}
      - {series: 'troupe_service_requests_total{instance="together", service="services/model", outcome="good"}', values: 0+1000x20}
      - {series: 'troupe_router_jobs_total{instance="together", router="services/model", outcome="refused"}', values: 0+4x20}
      - {series: 'troupe_interceptor_decisions_total{instance="together", target="services/model", interceptor="admission", decision="rejected"}', values: 0+4x20}
      - {series: 'troupe_interceptor_decisions_total{instance="together", target="services/model", interceptor="bulkhead", decision="rejected"}', values: 0+3x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeServiceSheds", instance="queue"}', value: 1}
          - {labels: '{alertname="TroupeServiceSheds", instance="together"}', value: 1}
      - {expr: *firing, eval_time: 2m, exp_samples: []}

  - name: TroupeBreakerOpen fires after two minutes in which the breaker was not closed
    interval: 30s
    input_series:
      - {series: 'troupe_breaker_state{instance="closed", dependency="services/model"}', values: 0x20}
      - {series: 'troupe_breaker_state{instance="forced closed", dependency="services/model"}', values: 4x20}
      - {series: 'troupe_breaker_state{instance="brief", dependency="services/model"}', values: 0x16 1x3}
      - {series: 'troupe_breaker_state{instance="probing", dependency="services/model"}', values: 0x15 1 2 1 2 1}
      - {series: 'troupe_breaker_state{instance="forced open", dependency="services/model"}', values: 3x20}
      - {series: 'troupe_breaker_state{instance="canary", dependency="services/model@2.0"}', values: 1x20}
      - {series: 'troupe_breaker_state{instance="rolled back", dependency="services/model@2.0"}', values: 1x20}
      - {series: 'troupe_version_share{instance="canary", service="model", version="2.0"}', values: 0.01x20}
      - {series: 'troupe_version_share{instance="rolled back", service="model", version="2.0"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeBreakerOpen", instance="probing"}', value: 1}
          - {labels: '{alertname="TroupeBreakerOpen", instance="forced open"}', value: 1}
          - {labels: '{alertname="TroupeBreakerOpen", instance="canary"}', value: 1}

  - name: TroupeVersionFails fires 5 points above the primary, from 20 calls in five minutes, and not for bad requests
    interval: 30s
    input_series:
      - {series: 'troupe_version_role{instance="bad requests", service="model", version="1.0", role="primary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="bad requests", service="model", version="1.0"}', values: 0+1000x20}
      - {series: 'troupe_version_errors_total{instance="bad requests", service="model", version="1.0"}', values: 0x20}
      - {series: 'troupe_version_failures_total{instance="bad requests", service="model", version="1.0"}', values: 0x20}
      - {series: 'troupe_version_role{instance="bad requests", service="model", version="2.0", role="canary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="bad requests", service="model", version="2.0"}', values: 0+1000x20}
      - {series: 'troupe_version_errors_total{instance="bad requests", service="model", version="2.0"}', values: 0+500x20}
      - {series: 'troupe_version_failures_total{instance="bad requests", service="model", version="2.0"}', values: 0x20}
      - {series: 'troupe_version_role{instance="below", service="model", version="1.0", role="primary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="below", service="model", version="1.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="below", service="model", version="1.0"}', values: 0+100x20}
      - {series: 'troupe_version_role{instance="below", service="model", version="2.0", role="canary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="below", service="model", version="2.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="below", service="model", version="2.0"}', values: 0+149x20}
      - {series: 'troupe_version_role{instance="above", service="model", version="1.0", role="primary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="above", service="model", version="1.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="above", service="model", version="1.0"}', values: 0+100x20}
      - {series: 'troupe_version_role{instance="above", service="model", version="2.0", role="canary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="above", service="model", version="2.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="above", service="model", version="2.0"}', values: 0+151x20}
      - {series: 'troupe_version_role{instance="19 calls", service="model", version="1.0", role="primary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="19 calls", service="model", version="1.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="19 calls", service="model", version="1.0"}', values: 0+100x20}
      - {series: 'troupe_version_role{instance="19 calls", service="model", version="2.0", role="canary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="19 calls", service="model", version="2.0"}', values: 0+1.9x20}
      - {series: 'troupe_version_failures_total{instance="19 calls", service="model", version="2.0"}', values: 0+1x20}
      - {series: 'troupe_version_role{instance="21 calls", service="model", version="1.0", role="primary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="21 calls", service="model", version="1.0"}', values: 0+1000x20}
      - {series: 'troupe_version_failures_total{instance="21 calls", service="model", version="1.0"}', values: 0+100x20}
      - {series: 'troupe_version_role{instance="21 calls", service="model", version="2.0", role="canary"}', values: 1x20}
      - {series: 'troupe_version_requests_total{instance="21 calls", service="model", version="2.0"}', values: 0+2.1x20}
      - {series: 'troupe_version_failures_total{instance="21 calls", service="model", version="2.0"}', values: 0+1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeVersionFails", instance="above"}', value: 1}
          - {labels: '{alertname="TroupeVersionFails", instance="21 calls"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: TroupeWorkersCrash fires at the third crash in ten minutes
    interval: 30s
    input_series:
      - {series: 'troupe_router_crashes_total{instance="twice", router="services/model"}', values: 0 0 1 2x17}
      - {series: 'troupe_router_crashes_total{instance="three times", router="services/model"}', values: 0 0 1 2 3x16}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeWorkersCrash", instance="three times"}', value: 1}

  - name: TroupeWorkerProcessesCrash fires at the third crash in ten minutes
    interval: 30s
    input_series:
      - {series: 'troupe_worker_crashes_total{instance="twice", service="services/model", version="1.0"}', values: 0 0 1 2x17}
      - {series: 'troupe_worker_crashes_total{instance="three times", service="services/model", version="1.0"}', values: 0 0 1 2 3x16}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeWorkerProcessesCrash", instance="three times"}', value: 1}

  - name: TroupeWorkerMemoryGrows fires above 64 MiB an hour for each process, but not for a step or for more processes
    interval: 1m
    input_series:
      - {series: 'troupe_worker_resident_memory_bytes{instance="below", service="services/model", version="1.0"}', values: 200000000+2200000x120}
      - {series: 'troupe_worker_processes{instance="below", service="services/model", version="1.0"}', values: 2x120}
      - {series: 'troupe_worker_resident_memory_bytes{instance="above", service="services/model", version="1.0"}', values: 200000000+2300000x120}
      - {series: 'troupe_worker_processes{instance="above", service="services/model", version="1.0"}', values: 2x120}
      - {series: 'troupe_worker_resident_memory_bytes{instance="step", service="services/model", version="1.0"}', values: 200000000x39 900000000x80}
      - {series: 'troupe_worker_processes{instance="step", service="services/model", version="1.0"}', values: 2x120}
      - {series: 'troupe_worker_resident_memory_bytes{instance="more processes", service="services/model", version="1.0"}', values: 100000000+100000000x120}
      - {series: 'troupe_worker_processes{instance="more processes", service="services/model", version="1.0"}', values: 1+1x120}
    promql_expr_test:
      - expr: *firing
        eval_time: 110m
        exp_samples:
          - {labels: '{alertname="TroupeWorkerMemoryGrows", instance="above"}', value: 1}
      - {expr: *firing, eval_time: 90m, exp_samples: []}

  - name: TroupeWorkersHang fires for a worker that was replaced, and while its thread hangs
    interval: 30s
    input_series:
      - {series: 'troupe_workers_given_up_total{instance="long ago"}', values: 1x20}
      - {series: 'troupe_workers_given_up_total{instance="replaced"}', values: 0x10 1x9}
      - {series: 'troupe_threads_hung{instance="long ago"}', values: 0x20}
      - {series: 'troupe_threads_hung{instance="still hung"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeWorkersHang", instance="replaced"}', value: 1}
          - {labels: '{alertname="TroupeWorkersHang", instance="still hung"}', value: 1}

  - name: TroupeSupervisorGaveUp fires for one supervisor in the last ten minutes
    interval: 30s
    input_series:
      - {series: 'troupe_supervisors_gave_up_total{instance="long ago"}', values: 1x20}
      - {series: 'troupe_supervisors_gave_up_total{instance="recently"}', values: 0x10 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeSupervisorGaveUp", instance="recently"}', value: 1}

  - name: TroupeMailboxesBackedUp fires after five minutes with 5,000 messages
    interval: 30s
    input_series:
      - {series: 'troupe_service_key_messages{instance="below", service="services/carts"}', values: 4999x20}
      - {series: 'troupe_service_key_messages{instance="burst", service="services/carts"}', values: 0x10 90000x9}
      - {series: 'troupe_service_key_messages{instance="behind", service="services/carts"}', values: 0x9 5000x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeMailboxesBackedUp", instance="behind"}', value: 1}

  - name: TroupeMessagesLost fires for the first loss and for a further one, for ten minutes
    interval: 30s
    input_series:
      - {series: 'troupe_lost_messages_total{instance="long ago", receiver="services/carts", reason="overloaded"}', values: 1x20}
      - {series: 'troupe_lost_messages_total{instance="first", receiver="services/carts", reason="overloaded"}', values: _x10 1x30}
      - {series: 'troupe_lost_messages_total{instance="further", receiver="services/carts", reason="overloaded"}', values: 1x10 2x29}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeMessagesLost", instance="first"}', value: 1}
          - {labels: '{alertname="TroupeMessagesLost", instance="further"}', value: 1}
      - {expr: *firing, eval_time: 16m, exp_samples: []}

  - name: TroupeMemberDown fires after two minutes
    interval: 30s
    input_series:
      - {series: 'troupe_cluster_member_up{instance="up", member="n2"}', values: 1x20}
      - {series: 'troupe_cluster_member_up{instance="restart", member="n2"}', values: 1x16 0x3}
      - {series: 'troupe_cluster_member_up{instance="down", member="n2"}', values: 1x15 0x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeMemberDown", instance="down"}', value: 1}

  - name: TroupeCommitsLost fires until the report is cleared
    interval: 30s
    input_series:
      - {series: 'troupe_cluster_loss_reports{instance="cleared"}', values: 1x19 0}
      - {series: 'troupe_cluster_loss_reports{instance="reported"}', values: 0x19 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeCommitsLost", instance="reported"}', value: 1}

  - name: TroupeCafPeerDown fires after one minute
    interval: 30s
    input_series:
      - {series: 'troupe_caf_peer_up{instance="up", peer="taxes"}', values: 1x20}
      - {series: 'troupe_caf_peer_up{instance="restart", peer="taxes"}', values: 1x18 0 0}
      - {series: 'troupe_caf_peer_up{instance="down", peer="taxes"}', values: 1x17 0 0 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeCafPeerDown", instance="down"}', value: 1}

  - name: TroupeCafConnectionsPaused fires after two minutes
    interval: 30s
    input_series:
      - {series: 'troupe_caf_paused_connections{instance="reading"}', values: 0x20}
      - {series: 'troupe_caf_paused_connections{instance="brief"}', values: 0x16 1x3}
      - {series: 'troupe_caf_paused_connections{instance="paused"}', values: 0x15 1x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeCafConnectionsPaused", instance="paused"}', value: 1}
