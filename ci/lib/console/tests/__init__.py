"""They run under pytest, which `python3 -m lib.console` installs."""
