#!/bin/sh
# Pipes a sensor's readings into database 5, through the redis-cli that the argument names.

readings() {
    echo "select 5"
    number=0
    while echo "set reading:$number 21.5"; do
        number=$((number + 1))
        sleep 0.15
    done
}

readings | "$1" -h "$REDIS_HOST" -p "$REDIS_PORT"
