"""The exceptions of this package."""


class SeawallError(Exception):
    """A server or the simulator has not started, has ended too early, or has refused a command."""


class VerdictError(AssertionError):
    """The traffic has findings over the limits, or proves nothing. The message is the verdict."""
