"""Appends unique values with retries, and logs the acknowledged ones: `logged_writes.py FOLDER`."""

import os
import sys
import time
from pathlib import Path

from deployment import connect, until_done

client = connect()
with Path(sys.argv[1], f"{os.environ['SEAWALL_CASE']}-{os.environ['SEAWALL_SEED']}.log").open("w", buffering=1) as log:
    for number in range(60):
        until_done(client.rpush, f"orders:{number % 6}", f"order-{number}")
        print(f"order-{number}", file=log)
        time.sleep(0.015)
