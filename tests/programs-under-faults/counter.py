"""Counts visits without retries. After an error it goes on with the next visit, whose command is the same."""

import time

from deployment import ERRORS, connect

client = connect(retries=0)
for _ in range(40):
    try:
        client.incr("visits")
    except ERRORS as error:
        print(error)
        time.sleep(0.2)
    time.sleep(0.02)
