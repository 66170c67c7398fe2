alerts:
  interval: 1s
  group_wait: 1s
  rules:
    failed_orders:
      metric: troupe_service_requests_total{service="services/checkout",outcome="failed"}
      aggregation: increase
      window: 10m
      threshold: 0
      severity: error
      summary: Customers cannot order
  channels:
    journal: {type: log}
