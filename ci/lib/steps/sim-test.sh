# shellcheck shell=bash
# The steps that test users' programs in the simulator, with `seawall-sim test`.

sim_test() {
    build_programs
    ci/sim-test --sim "$programs/seawall-sim" "$@"
}

# step sim-test-findings: `seawall-sim test` finds the known faults of redis-py and BullMQ, and its replays repeat them
step_sim-test-findings() {
    sim_test findings like-redis
}

# step sim-test-right: it has no false alarm for right programs
step_sim-test-right() {
    sim_test right right-with-losses
}

# step sim-test-pairs: it tells the faulty version of a library from the mended one
step_sim-test-pairs() {
    sim_test pairs
}

# step sim-test-sound: ten sound services on current libraries pass, also on a busy machine
step_sim-test-sound() {
    sim_test sound sound-when-busy
}

# step sim-test-histories: its counts are true, and another checker reads its histories
step_sim-test-histories() {
    sim_test truth history
}

# step sim-test-libraries: it runs Celery, rq and go-redis
step_sim-test-libraries() {
    sim_test libraries
}
