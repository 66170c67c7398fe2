# Alerts about services, their workers and versions, the members of a cluster, and CAF peers.
# docs/guides/troubleshooting.md says what to do about each of them.
groups:
  - name: troupe_services
    rules:
      - alert: TroupeServiceFails
        # One failure leaves the window before `for` has passed, so it pages nobody, however few calls there are.
        expr: >-
          sum without (outcome) (rate(troupe_service_requests_total{outcome="failed"}[2m]))
          / sum without (outcome) (rate(troupe_service_requests_total[2m])) > 0.01
        for: 2m
        labels: {severity: page}
        annotations: {summary: "More than 1 % of the requests of {{ $labels.service }} fail."}
      - alert: TroupeServiceLate
        # Only a service that promises a latency has late responses.
        expr: >-
          sum without (outcome) (rate(troupe_service_requests_total{outcome="late"}[2m]))
          / sum without (outcome) (rate(troupe_service_requests_total[2m])) > 0.01
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "More than 1 % of the responses of {{ $labels.service }} are later than it promises."}
      - alert: TroupeServiceSlow
        # The limit is the bound of a bucket. An interpolated quantile would exceed 1 s if all calls took 0.6 s.
        expr: >-
          sum without (le) (rate(troupe_service_seconds_bucket{le="1.073741824"}[2m]))
          / rate(troupe_service_seconds_count[2m]) < 0.99
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "More than 1 % of the responses of {{ $labels.service }} take over 1.07 s."}
      - alert: TroupeServiceSheds
        # A full queue rejects in the router; admission and bulkheads reject before it.
        expr: >-
          sum without (router, outcome, target, interceptor, decision) (
            label_replace(rate(troupe_router_jobs_total{outcome="refused"}[2m]), "service", "$1", "router", "(.+)")
            or label_replace(rate(troupe_interceptor_decisions_total{interceptor=~"admission|bulkhead", decision="rejected"}[2m]),
              "service", "$1", "target", "(.+)"))
          / sum without (outcome) (rate(troupe_service_requests_total[2m])) > 0.01
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.service }} rejects more than 1 % of its requests for lack of capacity."}
      - alert: TroupeBreakerOpen
        # The states 1 to 3 are open, half open and forced open. A breaker that fails its trial calls alternates between 1 and 2.
        # That of a version without calls, as after a rollback, stops nothing and has no trial calls to close it.
        expr: >-
          troupe_breaker_state > 0 < 4
          unless ignoring (service, version) label_replace(
            label_join(troupe_version_share == 0, "dependency", "@", "service", "version"),
            "dependency", "services/$1", "dependency", "(.+)")
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "A circuit breaker stops the calls to {{ $labels.dependency }}."}
      - alert: TroupeVersionFails
        # Its errors include bad requests, which a routing key or a pin sends to one version alone. Its failures do not.
        expr: >-
          rate(troupe_version_failures_total[5m]) / rate(troupe_version_requests_total[5m])
          - ignoring (version) group_left max without (version) (
            rate(troupe_version_failures_total[5m]) / rate(troupe_version_requests_total[5m])
            and ignoring (role) troupe_version_role{role="primary"} == 1) > 0.05
          and increase(troupe_version_requests_total[5m]) >= 20
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "Version {{ $labels.version }} of {{ $labels.service }} fails more often than the primary."}

  - name: troupe_workers
    rules:
      - alert: TroupeWorkersCrash
        # Retries may hide this from callers, and it is far too rare for TroupeActorsRestarting.
        expr: increase(troupe_router_crashes_total[10m]) >= 3
        labels: {severity: ticket}
        annotations: {summary: "Requests have crashed workers of {{ $labels.router }} three times in 10 minutes."}
      - alert: TroupeWorkerProcessesCrash
        # This also counts processes that end without a request: at their start, at a limit, or in a thread of their own.
        expr: increase(troupe_worker_crashes_total[10m]) >= 3
        labels: {severity: ticket}
        annotations: {summary: "Processes of {{ $labels.service }} {{ $labels.version }} have crashed three times in 10 minutes."}
      - alert: TroupeWorkerMemoryGrows
        # The lowest size of a process in ten minutes leaves out garbage. A step, such as weights that are loaded late, is
        # out of the comparison before `for` has passed.
        expr: >-
          min_over_time((troupe_worker_resident_memory_bytes / (troupe_worker_processes > 0))[10m:1m])
          - min_over_time((troupe_worker_resident_memory_bytes / (troupe_worker_processes > 0))[10m:1m] offset 30m)
          > 32 * 1024 * 1024
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "The processes of {{ $labels.service }} {{ $labels.version }} keep growing by over 64 MiB an hour."}
      - alert: TroupeWorkersHang
        expr: increase(troupe_workers_given_up_total[10m]) > 0 or troupe_threads_hung > 0
        labels: {severity: ticket}
        annotations: {summary: A worker hung and was replaced. Above 32 hung threads the node is not live.}
      - alert: TroupeSupervisorGaveUp
        expr: increase(troupe_supervisors_gave_up_total[10m]) > 0
        labels: {severity: ticket}
        annotations: {summary: A supervisor had to restart its actors too often and gave up.}
      - alert: TroupeMailboxesBackedUp
        # By default this is as many calls as may wait for one key: half of `waiting_limit`.
        expr: troupe_service_key_messages >= 5000
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "5,000 messages or more wait for the keys of {{ $labels.service }}."}
      - alert: TroupeMessagesLost
        # A series begins with its first loss, which `increase` does not see.
        expr: >-
          increase(troupe_lost_messages_total[10m]) > 0
          or (troupe_lost_messages_total > 0 unless troupe_lost_messages_total offset 10m)
        labels: {severity: ticket}
        annotations: {summary: "Sends to {{ $labels.receiver }} were lost: {{ $labels.reason }}."}

  - name: troupe_peers
    rules:
      - alert: TroupeMemberDown
        expr: troupe_cluster_member_up == 0
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "The member {{ $labels.member }} is not up, or this node does not hear it."}
      - alert: TroupeCommitsLost
        expr: troupe_cluster_loss_reports > 0
        labels: {severity: page}
        annotations: {summary: The database has lost confirmed writes. /health names the period.}
      - alert: TroupeCafPeerDown
        expr: troupe_caf_peer_up == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "The node is not connected to the CAF peer {{ $labels.peer }}, so calls to it fail."}
      - alert: TroupeCafConnectionsPaused
        expr: troupe_caf_paused_connections > 0
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "The node does not read a connection of a CAF node, because too many of its messages wait."}
