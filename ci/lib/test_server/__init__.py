"""The server for tests: what it costs, and its tutorial."""
