"""The chart in a Kubernetes of three nodes on this machine: `python3 -m lib.kubernetes`."""
