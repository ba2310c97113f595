"""The tests, and their store."""
