"""Tests the outbox of docs/triggers.md with PostgreSQL. See main.py."""
