"""The benchmark `python3 -m lib.regions.costs`."""
