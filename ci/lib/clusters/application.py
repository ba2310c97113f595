"""Uses a cluster through redis-py with its default settings: `application.py PORT...`.

Prints each acknowledged write, and exits at the first error. The writes are idempotent, because the library repeats them.
"""
import itertools, os, sys, time

from redis.cluster import ClusterNode, RedisCluster


def main(*ports):
    client = RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", int(port)) for port in ports])
    for number in itertools.count():
        key = f"application:{number % 25}"
        if number % 2:
            client.sadd(key, number)
        else:
            client.pipeline().sadd(key, number).set(f"{key}:last", number).execute()
        # One call, so that a kill leaves no half line.
        os.write(sys.stdout.fileno(), f"{key} {number}\n".encode())
        assert client.sismember(key, number), f"{key} has lost {number}"
        time.sleep(0.005)


main(*sys.argv[1:])
