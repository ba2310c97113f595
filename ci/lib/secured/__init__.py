"""ci/secured: TLS and ACL users."""
