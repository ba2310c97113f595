# A primary, two replicas and three sentinels, which know each other by host names.
x-sentinel: &sentinel
  image: ${IMAGE}
  depends_on: [a]
  command:
    - sh
    - -c
    - |
      cat >sentinel.conf <<END
      sentinel resolve-hostnames yes
      sentinel announce-hostnames yes
      sentinel monitor main a 6379 2
      sentinel down-after-milliseconds main 5000
      sentinel failover-timeout main 10000
      END
      exec redis-sentinel sentinel.conf

services:
  a: {image: "${IMAGE}", command: redis-server --appendonly yes --replica-announce-ip a}
  b: {image: "${IMAGE}", command: redis-server --appendonly yes --replica-announce-ip b --replicaof a 6379}
  c: {image: "${IMAGE}", command: redis-server --appendonly yes --replica-announce-ip c --replicaof a 6379}
  s1: *sentinel
  s2: *sentinel
  s3: *sentinel
