# shellcheck shell=bash
# Starts and stops the members of a rival store. A script that sources this file defines these, then calls main:
#
#   dir, nodes, port_base   the folder for all files, the members' numbers, and the client port of member 1 minus one
#   stop_signal             the signal that ends a member quickly
#   prepare                 installs the server if it is missing
#   start_node N            starts a member with launch; the command line must name $dir/N.data
#   is_healthy N            whether a member serves

readonly start_seconds=120
readonly stop_seconds=10

fail() { echo "${0##*/}: $*" >&2; exit 1; }

client_port() { echo $((port_base + $1)); }

listens() { (: <>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

endpoints() {
    local node list=()
    for node in "${nodes[@]}"; do list+=("127.0.0.1:$(client_port "$node")"); done
    (IFS=,; echo "${list[*]}")
}

install_package() {
    command -v apt-get >/dev/null && ((EUID == 0)) || fail "the package $1 is missing; install it."
    echo "installing $1" >&2
    timeout 120 apt-get update -qq >&2 || fail "apt-get update failed; see above."
    DEBIAN_FRONTEND=noninteractive timeout 300 apt-get install -y -qq --no-install-recommends "$1" >&2 \
        || fail "apt-get install $1 failed; see above."
}

# launch N COMMAND...: the member outlives this script and must not hold the caller's pipes open.
launch() {
    setsid "${@:2}" >>"$dir/$1.log" 2>&1 </dev/null &
    echo $! >"$dir/$1.pid"
}

# Process ids are reused, so a process is a member only if its command line names the member's data.
pid_of() {
    local pid
    pid=$(cat "$dir/$1.pid" 2>/dev/null) && grep -qsF -- "$dir/$1.data" "/proc/$pid/cmdline" && echo "$pid"
}

# Removes only the members' files: the folder may hold others.
remove_files() {
    local node
    for node in "${nodes[@]}"; do rm -rf "${dir:?}/$node.data" "$dir/$node.log" "$dir/$node.pid"; done
    rm -f "$dir/tls.crt" "$dir/tls.key"
    rmdir "$dir" 2>/dev/null || true
}

wait_for() {
    local node=$1 deadline=$((SECONDS + start_seconds))
    until is_healthy "$node"; do
        sleep 0.2
        if ! kill -0 "$(cat "$dir/$node.pid")" 2>/dev/null; then
            tail -n 5 "$dir/$node.log" >&2
            fail "node $node ended; its last lines are above, all of them in $dir/$node.log."
        fi
        ((SECONDS < deadline)) || fail "node $node is not healthy after $start_seconds s; see $dir/$node.log."
    done
}

start() {
    local node
    for node in "${nodes[@]}"; do
        if pid_of "$node" >/dev/null; then fail "the cluster is already running (node $node); stop it first."; fi
        if listens "$(client_port "$node")"; then fail "another program uses port $(client_port "$node")."; fi
    done
    prepare
    remove_files
    mkdir -p "$dir"
    trap stop_nodes EXIT
    for node in "${nodes[@]}"; do start_node "$node"; done
    for node in "${nodes[@]}"; do wait_for "$node"; done
    trap - EXIT
    endpoints
}

stop_nodes() {
    local node pid deadline=$((SECONDS + stop_seconds))
    for node in "${nodes[@]}"; do
        if pid=$(pid_of "$node"); then kill "-$stop_signal" "$pid" 2>/dev/null || true; fi
    done
    for node in "${nodes[@]}"; do
        while pid=$(pid_of "$node"); do
            if ((SECONDS >= deadline)); then kill -KILL "$pid" || fail "node $node cannot be stopped."; fi
            sleep 0.1
        done
    done
}

# signal N SIGNAL: waits until the member has ended.
signal() {
    local pid deadline=$((SECONDS + start_seconds))
    pid=$(pid_of "$1") || fail "node $1 is not running."
    kill "-$2" "$pid"
    while pid_of "$1" >/dev/null; do
        ((SECONDS < deadline)) || fail "node $1 has not ended after $start_seconds s."
        sleep 0.05
    done
}

main() {
    case "${1:-}" in
        start) start ;;
        stop) stop_nodes; remove_files ;;
        endpoints) endpoints ;;
        signal) signal "$2" "$3" ;;
        resume) start_node "$2"; wait_for "$2" ;;
        *) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
    esac
}
