"""Compares the callbacks that a module gets from Seawall with those from Redis."""
