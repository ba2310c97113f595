"""Servers for tests.

`Server` is an empty real server, and `Deployment` a simulated one with faults and a verdict. With pytest, use the fixtures
`seawall_server` and `seawall`.
"""

from ._deployment import Deployment
from ._errors import SeawallError, VerdictError
from ._server import Server

__all__ = ["Deployment", "SeawallError", "Server", "VerdictError"]
