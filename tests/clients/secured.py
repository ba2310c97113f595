"""Client libraries over TLS, with a restricted user and a client certificate: `secured.py PROGRAM HOME`. The libraries are
installed in HOME. This file has the tests of those for Python, and runs secured.mjs."""

import asyncio
import os
import shutil
import signal
import subprocess
import sys
import unittest

import coredis
import redis
import redis.asyncio
import txredisapi
import valkey
from twisted.internet import ssl, task

from lib.secured import tls, users
from lib.secured.deployment import Deployment

HERE = os.path.dirname(os.path.realpath(__file__))
USER, PASSWORD = "app", "secret"
RIGHTS = "~app:* &app:* +@all -@admin"
VALUE = "many records " * 20000
raises = unittest.TestCase().assertRaises


def files(identity):
    return {"ssl_certfile": str(identity.cert), "ssl_keyfile": str(identity.key), "ssl_ca_certs": str(identity.ca)}


def blocking(library, url, identity, protocol):
    with library.from_url(url, protocol=protocol, decode_responses=True, **files(identity)) as client:
        assert client.acl_whoami() == USER
        assert client.pipeline().set("app:key", VALUE).get("app:key").execute() == [True, VALUE]
        raises(library.exceptions.NoPermissionError, client.get, "other")
        raises(library.exceptions.NoPermissionError, client.publish, "other", "text")
        raises(library.exceptions.NoPermissionError, client.config_get, "port")
    raises(library.AuthenticationError, library.from_url(url.replace(PASSWORD, "wrong"), protocol=protocol, **files(identity)).ping)
    raises(library.ConnectionError, library.from_url(url, protocol=protocol, ssl_ca_certs=str(identity.ca)).ping)


async def use(client, denied):
    await client.set("app:key", VALUE)
    assert await client.get("app:key") == VALUE
    with raises(denied):
        await client.get("other")


async def with_asyncio(url, identity, protocol):
    async with redis.asyncio.from_url(url, protocol=protocol, decode_responses=True, **files(identity)) as client:
        await use(client, redis.exceptions.NoPermissionError)


async def with_coredis(url, identity):
    async with coredis.Redis.from_url(url, decode_responses=True, ssl_context=tls.context(identity)) as client:
        await use(client, coredis.exceptions.AuthorizationError)


async def with_twisted(_, port, identity):
    """The library takes no URL."""
    own = ssl.PrivateCertificate.loadPEM(identity.cert.read_bytes() + identity.key.read_bytes())
    options = own.options(ssl.Certificate.loadPEM(identity.ca.read_bytes()))
    client = await txredisapi.Connection("127.0.0.1", port, reconnect=False, username=USER, password=PASSWORD, ssl_context_factory=options)
    await use(client, txredisapi.ResponseError)
    print("txredisapi over TLS: ok")


def main(program, home):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = os.path.join(home, "secured")
    shutil.rmtree(folder, ignore_errors=True)
    with Deployment(folder) as deployment:
        server = deployment.start_with_users(program, users.line((USER, PASSWORD), RIGHTS))
        url, identity = f"rediss://{USER}:{PASSWORD}@127.0.0.1:{server.port}/1", deployment.pki.issue("client")
        for protocol in (2, 3):
            blocking(redis, url, identity, protocol)
            blocking(valkey, url, identity, protocol)
            asyncio.run(with_asyncio(url, identity, protocol))
        asyncio.run(with_coredis(url, identity))
        print("redis-py, valkey-py and coredis over TLS: ok", flush=True)
        modules = os.path.abspath(os.path.join(home, "node"))
        subprocess.run(["node", os.path.join(HERE, "secured.mjs"), modules, url, identity.cert, identity.key, identity.ca], check=True)
        # Last, because it exits.
        task.react(with_twisted, [server.port, identity])


main(*sys.argv[1:])
