"""Starts three primaries with a replica each, and leaves them running: `python3 -m lib.suites.start_cluster PROGRAM FOLDER FIRST_PORT`."""

import shutil
import sys

from lib.clusters import nodes


def main(program, folder, port):
    shutil.rmtree(folder, ignore_errors=True)
    cluster = nodes.Cluster(folder)
    cluster.create([program] * 6, "--enable-debug-command", "yes", first_port=int(port))
    cluster.wait_until_listed()


main(*sys.argv[1:])
