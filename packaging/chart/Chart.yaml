apiVersion: v2
name: seawall
description: Seawall, a Redis-compatible datastore, in strong mode, with Sentinel, or as a cluster
type: application
# `ci/release --write-version` copies both from Cargo.toml.
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.28.0-0"
keywords: [redis, valkey, database]
