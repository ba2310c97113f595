"""Imports users for a second. Retries are safe, since each write may run twice."""

import time

from deployment import connect, until_done

client = connect()


def import_user(number: int) -> None:
    client.set(f"email:{number}", f"user-{number}@example.com", ex=3600)
    client.hset(f"user:{number}", mapping={"plan": "free", "credit": 10})
    client.sadd("users", number)
    client.zadd("signups", {str(number): number})
    client.delete(f"email:{number - 5}")


for number in range(20):
    until_done(import_user, number)
    time.sleep(0.03)
