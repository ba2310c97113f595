"""The checks of loadable modules."""
