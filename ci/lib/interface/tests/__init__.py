"""Runs rustdoc and the check on small made-up workspaces."""

from .additions import Additions
from .breaks import Breaks
from .builds import Builds
from .moves import Moves
from .page import Page

__all__ = ["Additions", "Breaks", "Builds", "Moves", "Page"]
