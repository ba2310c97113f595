"""The ways in which servers are deployed together. Each has one class, and a function that starts it.

  replicated      `Replicated`     a primary with any number of replicas
  sentinel        `WithSentinel`   a primary, replicas and sentinels
  cluster         `Cluster`        the shards of a Cluster, with or without replicas
  group           `Group`          a Raft group
  strong_cluster  `StrongCluster`  shards that are Raft groups
  regions         `Regions`        active-active regions, each of which is one of the topologies above

`topology` has what all of them can do. `site` starts and ends their processes, and `network` gives them machines.

    with temporary_site(command) as site:
        group = start_group(site, "--maxmemory", "100mb")
        with Load.of_sets(group.finder(), pause_s=0.01) as load:
            group.hand_over()
        expect("the lost writes", load.lost(), 0)
"""
