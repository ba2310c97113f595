"""A simulated deployment for a test, with faults and a verdict. With pytest, use the fixture `seawall`."""

from ._deployment import Deployment
from ._errors import SeawallError, VerdictError

__all__ = ["Deployment", "SeawallError", "VerdictError"]
