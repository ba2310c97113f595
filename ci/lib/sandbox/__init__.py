"""ci/sandbox: servers under a system call filter."""
