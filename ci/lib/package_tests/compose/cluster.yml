# Three shards with a replica each. `run create` joins them.
x-node: &node
  image: ${IMAGE}
  command: redis-server --cluster-enabled yes --cluster-config-file nodes.conf --cluster-node-timeout 5000 --appendonly yes
  healthcheck: {test: [CMD, redis-cli, ping], interval: 5s, retries: 24}

services:
  a: *node
  b: *node
  c: *node
  d: *node
  e: *node
  f: *node
  create:
    image: ${IMAGE}
    profiles: [setup]
    command: redis-cli --cluster create a:6379 b:6379 c:6379 d:6379 e:6379 f:6379 --cluster-replicas 1 --cluster-yes
