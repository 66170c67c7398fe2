about: Nothing fails. HTTP clients come and go, and then an operator reloads and stops one node.
nodes: 2
load: {rate: 20/s, visitors: 20}
time: {before: 2s, during: 2s, after: 2s}
config:
  cache.time_to_live: 70s
  cache.warm_from: http://peer
drills: [reload, stop]
