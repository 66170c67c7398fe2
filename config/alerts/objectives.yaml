# Burn rates of Troupe's objectives and their alerts. Made by `troupe sla rules`; docs/guides/sla.md says more.
groups:
  - name: troupe_objective_answered_in_time
    interval: 10s
    rules:
      - record: troupe:objective_bad_share:60s
        expr: >-
          1 - sum by (instance) (increase(troupe_sla_answers_total{in_time="yes"}[60s])) / (sum by (instance) (increase(troupe_sla_answers_total[60s])) > 0)
        labels:
          objective: answered_in_time
      - record: troupe:objective_bad_share:120s
        expr: >-
          1 - sum by (instance) (increase(troupe_sla_answers_total{in_time="yes"}[120s])) / (sum by (instance) (increase(troupe_sla_answers_total[120s])) > 0)
        labels:
          objective: answered_in_time
      - record: troupe:objective_bad_share:720s
        expr: >-
          1 - sum by (instance) (increase(troupe_sla_answers_total{in_time="yes"}[720s])) / (sum by (instance) (increase(troupe_sla_answers_total[720s])) > 0)
        labels:
          objective: answered_in_time
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="answered_in_time"} > 14.4 * (1 - 0.999) and troupe:objective_bad_share:60s{objective="answered_in_time"} > 14.4 * (1 - 0.999)
        labels:
          objective: answered_in_time
          severity: page
        annotations:
          summary: >-
            answered_in_time: the error budget of share of troupe_sla_answers_total{in_time="yes"} in troupe_sla_answers_total, 99.9 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="answered_in_time"} > 6 * (1 - 0.999) and troupe:objective_bad_share:60s{objective="answered_in_time"} > 6 * (1 - 0.999)
        labels:
          objective: answered_in_time
          severity: ticket
        annotations:
          summary: >-
            answered_in_time: the error budget of share of troupe_sla_answers_total{in_time="yes"} in troupe_sla_answers_total, 99.9 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_request_p99
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (histogram_quantile(0.99, sum by (instance, le) (rate(troupe_request_seconds_bucket[60s])))) > bool 0.1
        labels:
          objective: request_p99
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="request_p99"}[10s])
        labels:
          objective: request_p99
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="request_p99"}[60s])
        labels:
          objective: request_p99
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="request_p99"}[120s])
        labels:
          objective: request_p99
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="request_p99"}[720s])
        labels:
          objective: request_p99
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="request_p99"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="request_p99"} > 14.4 * (1 - 0.99)
        labels:
          objective: request_p99
          severity: page
        annotations:
          summary: >-
            request_p99: the error budget of quantile 0.99 of troupe_request_seconds <= 0.1, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="request_p99"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="request_p99"} > 6 * (1 - 0.99)
        labels:
          objective: request_p99
          severity: ticket
        annotations:
          summary: >-
            request_p99: the error budget of quantile 0.99 of troupe_request_seconds <= 0.1, 99 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_failed_requests
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (sum by (instance) (increase(troupe_requests_total{outcome="failed"}[60s])) / (sum by (instance) (increase(troupe_requests_total[60s])) > 0)) > bool 0.01
        labels:
          objective: failed_requests
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="failed_requests"}[10s])
        labels:
          objective: failed_requests
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="failed_requests"}[60s])
        labels:
          objective: failed_requests
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="failed_requests"}[120s])
        labels:
          objective: failed_requests
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="failed_requests"}[720s])
        labels:
          objective: failed_requests
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="failed_requests"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="failed_requests"} > 14.4 * (1 - 0.99)
        labels:
          objective: failed_requests
          severity: page
        annotations:
          summary: >-
            failed_requests: the error budget of ratio of troupe_requests_total{outcome="failed"} in troupe_requests_total <= 0.01, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="failed_requests"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="failed_requests"} > 6 * (1 - 0.99)
        labels:
          objective: failed_requests
          severity: ticket
        annotations:
          summary: >-
            failed_requests: the error budget of ratio of troupe_requests_total{outcome="failed"} in troupe_requests_total <= 0.01, 99 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_queue
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (sum by (instance) (troupe_router_waiting{router="gateway"})) >= bool 1000
        labels:
          objective: queue
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue"}[10s])
        labels:
          objective: queue
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue"}[60s])
        labels:
          objective: queue
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue"}[120s])
        labels:
          objective: queue
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue"}[720s])
        labels:
          objective: queue
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="queue"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="queue"} > 14.4 * (1 - 0.99)
        labels:
          objective: queue
          severity: page
        annotations:
          summary: >-
            queue: the error budget of value of troupe_router_waiting{router="gateway"} < 1000, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="queue"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="queue"} > 6 * (1 - 0.99)
        labels:
          objective: queue
          severity: ticket
        annotations:
          summary: >-
            queue: the error budget of value of troupe_router_waiting{router="gateway"} < 1000, 99 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_queue_wait
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (histogram_quantile(0.99, sum by (instance, le) (rate(troupe_queue_wait_seconds_bucket[60s])))) > bool 0.02
        labels:
          objective: queue_wait
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue_wait"}[10s])
        labels:
          objective: queue_wait
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue_wait"}[60s])
        labels:
          objective: queue_wait
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue_wait"}[120s])
        labels:
          objective: queue_wait
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="queue_wait"}[720s])
        labels:
          objective: queue_wait
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="queue_wait"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="queue_wait"} > 14.4 * (1 - 0.99)
        labels:
          objective: queue_wait
          severity: page
        annotations:
          summary: >-
            queue_wait: the error budget of quantile 0.99 of troupe_queue_wait_seconds <= 0.02, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="queue_wait"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="queue_wait"} > 6 * (1 - 0.99)
        labels:
          objective: queue_wait
          severity: ticket
        annotations:
          summary: >-
            queue_wait: the error budget of quantile 0.99 of troupe_queue_wait_seconds <= 0.02, 99 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_restarts
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (sum by (instance) (rate(troupe_actor_restarts_total[60s]))) > bool 0.2
        labels:
          objective: restarts
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="restarts"}[10s])
        labels:
          objective: restarts
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="restarts"}[60s])
        labels:
          objective: restarts
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="restarts"}[120s])
        labels:
          objective: restarts
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="restarts"}[720s])
        labels:
          objective: restarts
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="restarts"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="restarts"} > 14.4 * (1 - 0.99)
        labels:
          objective: restarts
          severity: page
        annotations:
          summary: >-
            restarts: the error budget of rate of troupe_actor_restarts_total <= 0.2, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="restarts"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="restarts"} > 6 * (1 - 0.99)
        labels:
          objective: restarts
          severity: ticket
        annotations:
          summary: >-
            restarts: the error budget of rate of troupe_actor_restarts_total <= 0.2, 99 % of 24 h burns more than 6 times as fast as it may
  - name: troupe_objective_memory
    interval: 10s
    rules:
      - record: troupe:objective_bad
        expr: >-
          (sum by (instance) (process_resident_memory_bytes)) > bool 2147483648
        labels:
          objective: memory
      - record: troupe:objective_bad_share:10s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="memory"}[10s])
        labels:
          objective: memory
      - record: troupe:objective_bad_share:60s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="memory"}[60s])
        labels:
          objective: memory
      - record: troupe:objective_bad_share:120s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="memory"}[120s])
        labels:
          objective: memory
      - record: troupe:objective_bad_share:720s
        expr: >-
          avg_over_time(troupe:objective_bad{objective="memory"}[720s])
        labels:
          objective: memory
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:120s{objective="memory"} > 14.4 * (1 - 0.99) and troupe:objective_bad_share:10s{objective="memory"} > 14.4 * (1 - 0.99)
        labels:
          objective: memory
          severity: page
        annotations:
          summary: >-
            memory: the error budget of value of process_resident_memory_bytes <= 2.14748e+09, 99 % of 24 h burns more than 14.4 times as fast as it may
      - alert: TroupeObjectiveBurns
        expr: >-
          troupe:objective_bad_share:720s{objective="memory"} > 6 * (1 - 0.99) and troupe:objective_bad_share:60s{objective="memory"} > 6 * (1 - 0.99)
        labels:
          objective: memory
          severity: ticket
        annotations:
          summary: >-
            memory: the error budget of value of process_resident_memory_bytes <= 2.14748e+09, 99 % of 24 h burns more than 6 times as fast as it may
