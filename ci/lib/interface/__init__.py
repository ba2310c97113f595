"""Compares the public Rust interface with that of released commits."""
