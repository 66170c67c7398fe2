{slow: {metric: 'seconds{zone="a"}', quantile: 0.9, by: [zone, shop], window: 5m, threshold: 1, inhibited_by: [down]},
 down: {health: '*', threshold: unhealthy, for: 1m, severity: critical, summary: "<b>ü\nBcc: a"}}
