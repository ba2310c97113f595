"""ci/interop: replication between Seawall and other servers."""
