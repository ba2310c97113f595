# Single servers, as people write them for Redis. Each must keep its data over `down` and `up`.
x-redis: &redis
  image: ${IMAGE}
  environment: {REDISCLI_AUTH: secret}
  healthcheck: {test: [CMD, redis-cli, ping], interval: 5s, retries: 24}

services:
  plain:
    <<: *redis
    environment: {}
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["plain:/data"]
  command:
    <<: *redis
    command: redis-server --appendonly yes --requirepass secret
    restart: unless-stopped
    healthcheck: {test: [CMD-SHELL, "redis-cli -a secret ping | grep PONG"], interval: 5s, retries: 24}
    volumes: ["./made-by-the-engine:/data"]
  flags:
    <<: *redis
    command: --save 60 1 --loglevel warning --requirepass secret
    volumes: ["flags:/data"]
  file:
    <<: *redis
    command: redis-server /usr/local/etc/redis/redis.conf
    volumes: ["./redis.conf:/usr/local/etc/redis/redis.conf:ro", "file:/data"]
  shell:
    <<: *redis
    command: [sh, -c, 'exec redis-server --requirepass "$$REDISCLI_AUTH"']
    volumes: ["shell:/data"]
  confined:
    <<: *redis
    command: redis-server --requirepass secret
    user: redis
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes: ["confined:/data"]
  user:
    <<: *redis
    command: redis-server --requirepass secret
    user: "1000:1000"
    volumes: ["./of-user:/data"]
  cache:
    <<: *redis
    command: redis-server --maxmemory 64mb --maxmemory-policy allkeys-lru --requirepass secret
    deploy: {resources: {limits: {memory: 128M}}}
    volumes: ["cache:/data"]
  slim:
    <<: *redis
    image: ${IMAGE}-slim
    command: /etc/seawall/seawall.conf --requirepass secret
    read_only: true
    volumes: ["slim:/data"]

volumes: {plain: {}, flags: {}, file: {}, shell: {}, confined: {}, cache: {}, slim: {}}
