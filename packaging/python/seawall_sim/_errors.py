"""The exceptions of this package."""


class SeawallError(Exception):
    """The simulator has not started, has ended without a verdict, or has refused a command."""


class VerdictError(AssertionError):
    """The traffic has findings over the limits, or proves nothing. The message is the verdict."""
