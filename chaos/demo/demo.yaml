about: A shop takes orders while workers crash, a node is killed, one is cut off, a process fails, and a bad version is tried.
workload: shop
nodes: 3
load: {rate: 50/s, deadline: 3s}
time: {before: 5s, during: 44s, after: 10s}
# A machine that is busy with other work must pass as well, so a whole deadline is allowed for each order.
expect: {good: 80%, p99: 3s, good_during: 85%, recovery: 8s}
config:
  anomalies.step: 1s # so that the charts of a minute have points
  alerts.interval: 1s
  store.timeout: 10s
faults:
  - {fault: crash, name: workers, how: kill, target: "n1/*/pricing/workers/*", every: 1s, until: 4500ms}
  - {fault: node_crash, name: killed, target: "n2/*", from: 7s, down: 6s}
  - {fault: loss, name: cut_off, share: 100%, kind: link, target: "*n3*", from: 18s, lasts: 7s}
  - {fault: segfault, target: "n1/*/labels/workers/*", from: 30s, lasts: 1500ms}
  - {fault: hang, target: "n1/*/labels/workers/*", from: 32s, lasts: 1500ms}
  - {fault: leak, target: "n1/*/labels/workers/*", from: 34s, lasts: 1500ms}
sometimes: [restart, node_restart]
