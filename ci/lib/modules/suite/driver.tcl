# Follows the definitions of test_helper.tcl, and runs the file $UNIT in this process.
# Leaves out the tests that match a line of $SKIPPED. Writes outcome, title and details of each test into results.tsv.

set ::test_server_fd [open results.tsv w]
fconfigure $::test_server_fd -buffering line

namespace eval driver {
    # The running tests, the innermost last.
    variable titles {}
    variable last_title "the start"
    variable unloading_titles {}
    # The names of modules, by the process that should have unloaded them.
    variable unloaded {}
    # Their modules create keys without replicating that, and the tests expect the replication stream to lack those keys.
    variable unpropagated_titles {
        "Module client blocked on keys: BPOPPUSH unblocked by timer"
        "module propagates nested ctx case1"
    }
}

proc driver::record {outcome title {details ""}} {
    puts $::test_server_fd "$outcome\t[string trim $title]\t[regsub -all {[^ -~]} $details { }]"
}

proc send_data_packet {channel status data args} {
    set title [lindex $::driver::titles end]
    if {$status eq "ok"} {
        driver::record [expr {$title in $::driver::unloading_titles ? "unloads" : "passed"}] $title
    } elseif {$status eq "err" && $title eq ""} {
        driver::record failed "(the block after: $::driver::last_title)" $data
    } elseif {$status eq "err"} {
        driver::record failed $title [string map [list "$title in $::curfile" ""] $data]
    } elseif {$status eq "testing"} {
        driver::record began $title
    }
}

# Runs a command in the frame of the caller's caller. While `durable` is 1, an error is reported instead of raised.
proc driver::with_durable {durable command} {
    set outer $::durable
    set ::durable $durable
    try { uplevel 2 $command } finally { set ::durable $outer }
}

proc driver::set_propagation {title value} {
    if {$title in $::driver::unpropagated_titles && [llength [r config get propagate-module-keys]]} {
        r config set propagate-module-keys $value
    }
}

rename test original_test
proc test {title args} {
    if {[incr ::driver::uses($title)] > 1} {
        append title " #$::driver::uses($title)"
    }
    foreach pattern [split $::env(SKIPPED) \n] {
        if {[string match $pattern [string trim $title]]} {
            return [driver::record skipped $title]
        }
    }
    lappend ::driver::titles $title
    try {
        driver::set_propagation $title no
        driver::with_durable 1 [list original_test $title {*}$args]
        driver::set_propagation $title yes
    } finally {
        set ::driver::last_title $title
        set ::driver::titles [lrange $::driver::titles 0 end-1]
    }
}

# An error outside a test, or a server that does not start, would end the whole file.
rename start_server original_start_server
proc start_server {args} {
    if {[catch {driver::with_durable 0 [list original_start_server {*}$args]} result]} {
        if {[llength $::driver::titles]} { error $result }
        send_data_packet {} err $result
    }
    return $result
}

# The original waits for two minutes even if the server has exited.
proc wait_server_started {args} {
    set pid [lindex $args end]
    set log [lsearch -inline $args */stdout]
    while {![regexp -line "^$pid:.*(Ready to accept|Loading RDB)" [exec cat $log]]} {
        if {![is_alive $pid]} {
            error "assertion:The server has not started: [exec tail -qn 3 $log [file dirname $log]/stderr]"
        }
        after 20
    }
    return 0
}

# Seawall has no MODULE UNLOAD. So that later tests can run, it is left out, and the server restarts before the next load.
rename r original_r
proc r {args} {
    set command [string tolower [lrange $args 0 1]]
    if {$command eq "module unload"} {
        lappend ::driver::unloading_titles [lindex $::driver::titles end]
        dict lappend ::driver::unloaded [srv pid] [lindex $args 2]
        return OK
    }
    if {$command in {"module load" "module loadex"} && [dict exists $::driver::unloaded [srv pid]]} {
        driver::restart_without [dict get $::driver::unloaded [srv pid]]
    }
    original_r {*}$args
}

proc driver::restart_without {names} {
    set modules [r module list]
    # CONFIG REWRITE may have added modules and their parameters.
    create_server_config_file [srv config_file] [dict remove [srv config] loadmodule] {}
    restart_server 0 true false
    foreach module $modules {
        if {[dict get $module name] ni $names && [string match */tests/modules/* [dict get $module path]]} {
            r module load [dict get $module path] {*}[dict get $module args]
        }
    }
}

# Seawall may send PING to a new replica, whatever repl-ping-replica-period is. It changes no data.
rename read_from_replication_stream original_read_from_replication_stream
proc read_from_replication_stream {stream} {
    while {[set command [original_read_from_replication_stream $stream]] eq "ping"} {}
    return $command
}

execute_test_file unit/moduleapi/$::env(UNIT)
