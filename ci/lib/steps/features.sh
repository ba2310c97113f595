# shellcheck shell=bash
# The steps that each test one feature of real servers.

# step threads-transcripts: the transcripts with I/O threads
step_threads-transcripts() {
    local threaded
    build_programs
    threaded=$(ci/threaded "$ours")
    SEAWALL_TEST_PROGRAM=$threaded cargo_test --test transcripts
}

# step threads-kills: kills with I/O threads
step_threads-kills() {
    build_programs
    ci/kill 30 --mode always --server "$(ci/threaded "$ours")"
}

# step threads-interop: replication with I/O threads
step_threads-interop() {
    build_programs
    ci/interop --quick --ours "$(ci/threaded "$ours")"
}

# step access: passwords across failovers, shared users and triggers beside Redis, and the audit log on a full disk
step_access() {
    build_programs
    PYTHONPATH=ci python3 -m lib.access --ours "$ours" rotation revocation users triggers audit
}

# step regions: conflicts between active-active regions, Django through a cut, and links that must be refused
step_regions() {
    build_programs
    PYTHONPATH=ci python3 -m lib.regions --ours "$ours" conflicts application links damage mid-merge maxmemory churn rdb plain-files
}

# step region-members: two regions behind HAProxy, restarts, members, expiry without a peer, a rolling upgrade, and full caches
step_region-members() {
    build_programs
    PYTHONPATH=ci python3 -m lib.regions --ours "$ours" balancer restart members expiry upgrade heal join hot-keys
}

# step region-traffic: the bytes between regions, Pub/Sub, and the jobs of BullMQ and rq through a cut
step_region-traffic() {
    build_programs
    PYTHONPATH=ci python3 -m lib.regions --ours "$ours" traffic messages queues
}

# step region-faults: three regions under partitions, kills, failovers and old files
step_region-faults() {
    build_programs
    PYTHONPATH=ci python3 -m lib.regions --ours "$ours" control faults
}

# step outbox: the worker of docs/change-feed.md and PostgreSQL under faults: in both kinds of cluster, and in a group beside Redis's notifications
step_outbox() {
    build_programs
    PYTHONPATH=ci python3 -m lib.outbox --ours "$ours" --jepsen "$programs/seawall-jepsen"
}

# step search-suites: the suites of search's clients
step_search-suites() {
    local suites
    build_programs
    suites=$(PYTHONPATH=ci python3 -c 'from lib.search.suites import SUITES; print(*SUITES, sep="\n")' | sed 's/^/suites:/' | part_of "$1")
    # shellcheck disable=SC2086
    ci/search --ours "$ours" $suites
}

# step search-programs: programs on frameworks that use search
step_search-programs() {
    build_programs
    ci/search --ours "$ours" programs
}

# step search-cache: the manual's semantic cache. It downloads a model
step_search-cache() {
    build_programs
    ci/search --ours "$ours" cache
}

# step monitoring: metrics, alerts and traces. It installs Prometheus
step_monitoring() {
    build_programs
    ci/monitoring --quick --ours "$ours" --only metrics alerts traces
}

# step bucket-policy: backups into a store that demands encryption, with signatures checked by botocore
step_bucket-policy() {
    build_programs
    PYTHONPATH=ci python3 -m lib.bucket_policy --ours "$ours"
}

# step console: the console and the status page in Chromium, which it installs
step_console() {
    build_programs
    PYTHONPATH=ci python3 -m lib.console --ours "$ours"
}

# step manual: the commands of the README and the tutorial, and all links
step_manual() {
    build_programs
    with_git ci/manual --ours "$ours" --sim "$programs/seawall-sim"
}

# step book: the manual as a book, with its links, and twenty questions to its search. It installs mdBook
step_book() {
    with_git ci/manual --book --questions
}
