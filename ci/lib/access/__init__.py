"""`python3 -m lib.access`: shared users, the audit log and the exclusions of triggers, with real processes."""
