"""The application under test: login codes that expire, and a queue of invoices."""

import os
import secrets

from redis import ReadOnlyError, Redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

CODE_TTL_S = 60

redis = Redis.from_url(
    os.environ["REDIS_URL"],
    decode_responses=True,
    socket_timeout=1,
    retry=Retry(ConstantBackoff(0.1), 100),
    retry_on_error=[ReadOnlyError],
)


def issue_code(user: str) -> str:
    code = secrets.token_hex(4)
    redis.set(f"code:{user}", code, ex=CODE_TTL_S)
    return code


def is_valid(user: str, code: str) -> bool:
    return redis.get(f"code:{user}") == code


def place_order(order: str) -> None:
    redis.rpush("invoices", order)


def open_invoices() -> list[str]:
    return redis.lrange("invoices", 0, -1)
