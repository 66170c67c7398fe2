about: Faults strike in moments that take no time. Workers die before their first job, and a coordinator while a breaker waits for its trial calls.
load: {rate: 200/s, fresh: 100%, visitors: 10}
time: {before: 2s, during: 8s, after: 6s}
expect: {recovery: 4s}
config:
  supervision.max_restarts: 1000
faults:
  - {fault: crash, name: first, how: kill, target: "*/grammar/workers/*", every: 1s}
  - {fault: crash, name: newborn, how: kill, target: "*/grammar/workers/*", at: start, every: 500ms}
  - {fault: hang, target: "*/statistics/workers/*", from: 2s, lasts: 1500ms}
  - {fault: crash, name: prober, how: kill, target: "*/coordinators/*", at: probe, every: 1s}
sometimes: [restart, breaker_open, breaker_closed]
