#!/bin/sh
# `seawall cli`, which lacks only the cluster manager. That comes from redis-cli.
[ -z "${VALKEYCLI_AUTH+set}" ] || export REDISCLI_AUTH="$VALKEYCLI_AUTH"
for word; do
    [ "$word" != --cluster ] || exec redis-cli "$@"
done
exec seawall-cli "$@"
