"""Backups into a store that has a policy."""
