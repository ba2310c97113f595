"""Starts three primaries with a replica each, and leaves them running: `start_cluster.py PROGRAM FOLDER FIRST_PORT`."""

import os
import shutil
import sys

sys.path[:0] = [os.path.join(os.path.dirname(__file__), "..", folder) for folder in ("clusters", "replication")]
import nodes


def main(program, folder, port):
    shutil.rmtree(folder, ignore_errors=True)
    cluster = nodes.Cluster(folder)
    cluster.create([program] * 6, "--enable-debug-command", "yes", first_port=int(port))
    cluster.wait_until_listed()


main(*sys.argv[1:])
