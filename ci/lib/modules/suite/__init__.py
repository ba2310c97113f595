"""The tests of the module API in the sources of Redis and Valkey."""
