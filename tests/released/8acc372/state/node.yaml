node: {name: hall}
store: {timeout: 30s}
jobs: {enabled: false}
learning: {enabled: true}
privacy: {pseudonym_key_file: made-up-key.txt}
anomalies: {enabled: false}
retraining: {min_gain: 0}
alerts:
  interval: 1s
  group_wait: 1s
  channels:
    hook: {type: webhook, url_file: hook-url, secret_file: made-up-key.txt, rules: [undelivered]}
  rules:
    large_process: {metric: process_resident_memory_bytes, threshold: 1e6, severity: critical}
    undelivered: {metric: process_resident_memory_bytes, threshold: 2e6, severity: error, summary: It waits for the upgrade}
