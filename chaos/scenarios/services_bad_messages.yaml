about: Calls of plain services are lost, doubled, reordered, or get the response of another call. No total is wrong.
workload: services
load: {rate: 200/s, deadline: 100ms}
time: {before: 2s, during: 8s, after: 4s}
expect: {good_during: 95%}
faults:
  - {fault: loss, share: 1%, target: "*/prices/workers/*"}
  - {fault: duplication, target: "*/services/*"}
  - {fault: reordering, target: "*/services/*"}
  - {fault: byzantine, share: 2%, target: "*/workers/*"}
