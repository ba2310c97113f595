"""ci/endurance: a random workload for Seawall and Redis, and a comparison of the work that they do beside requests.

A *plan* is all that a seed draws for a whole run. A *trait* is a feature that a plan has or lacks. A *load* runs all the
time. A *round* lasts 15 seconds, has its own *events*, and yields *figures*. A *side* is one of the two programs with its
replica and its clients.

These modules are pure:

  plan        the types of plans, loads, rounds and events
  caches      the table of production caches
  draw        from a seed to a plan and its rounds
  requests    the requests of loads and events
  rules       which figures are findings

These run processes and threads:

  meter       collects a side's figures
  side        the servers of a side, and its clients
  monitors    measure a writer's waits, memory, and the age of expired data
  loads       send the loads
  events      apply the events
  comparison  runs both sides, round by round
  report      prints plans, figures and findings
"""
