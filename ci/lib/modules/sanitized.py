"""The examples and FalkorDB in a server that was built with AddressSanitizer.

The modules are not instrumented, so the sanitizer sees their mistakes only in calls such as memcpy. Such a report fails
the case too: the server may have freed what the module still uses.
"""

import os
from contextlib import ExitStack
from dataclasses import replace
from unittest.mock import patch

from lib.cases import Case, Setup
from lib.checks import require
from lib.commands import attempt

# Those of `ci/sanitize --server`, which gives the reasons.
OPTIONS = "detect_leaks=0:allocator_may_return_null=1:detect_stack_use_after_return=0:handle_segv=2:handle_sigbus=2"


def sanitized(setup: Setup, case: Case) -> str:
    flags = attempt(setup.ours, "--version", env={"ASAN_OPTIONS": "help=1:detect_leaks=0"}).stderr
    require("AddressSanitizer" in flags, f"{setup.ours} was built without the sanitizer")
    variables = {"ASAN_OPTIONS": f"{OPTIONS}:log_path={setup.home}/report", "_RJEM_MALLOC_CONF": "background_thread:false"}
    try:
        with patch.dict(os.environ, variables), ExitStack() as stack:
            return f"no report; {case(replace(setup, stack=stack))}"
    finally:
        # A report explains any other failure of the case, so it takes that one's place.
        reports = [file.read_text(errors="replace")[:4000] for file in setup.home.glob("report.*")]
        require(not reports, "\n".join(["the sanitizer reports:", *reports]))
