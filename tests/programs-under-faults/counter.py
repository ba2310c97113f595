"""Counts 40 visits without retries. After an error it goes on with the next visit, whose command is the same."""

import time

from deployment import ERRORS, connect

client, counted = connect(retries=0), 0
while counted < 40:
    try:
        client.incr("visits")
        counted += 1
    except ERRORS as error:
        print(error)
        time.sleep(0.2)
    time.sleep(0.02)
