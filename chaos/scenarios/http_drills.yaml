about: Nothing fails. A program adds routes to a node, and then an operator plays the drills of its HTTP server.
nodes: 1
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
drills: [http_settings, http_routes, http_settings, http_routes]
