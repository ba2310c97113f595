"""Sends every command with extreme arguments to a server with little memory. See main.py."""
