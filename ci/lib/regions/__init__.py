"""Active-active regions as real processes: `python3 -m lib.regions` checks them, and `lib.regions.costs` measures them."""
