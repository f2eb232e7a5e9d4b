#!/usr/bin/env bash
# Builds Rollcall without optimisation and jemalloc, as the tests do, and runs it on this machine: three nodes, or one
# with `--nodes 1`.
#
# `--demo` fills the cluster with a small, living shop, so that the console has something to show.
#
# Kill a node to see that the others go on and that no list gets short. The script starts the node again after some
# seconds.
#
# HTTP ports 8848, 8858, 8868, or from `--port N` on; gRPC ports 1000 higher. With `-- --dns-port N`, DNS ports are N,
# N + 10 and so on. Ctrl-C ends all nodes. Needs cargo, unless ROLLCALL_BIN names a program that is already built. Uses curl if
# installed.

# Works with bash 3.2, as on macOS. Before 4.4, bash takes an empty array for an unset variable.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"
set -euo pipefail

synopsis="usage: $0 [--demo] [--nodes N] [--port N] [-- flags for every node]"
usage() {
    echo "$synopsis" >&2
    exit 64
}

nodes=3
first=8848 # port of the first node
wants_demo=false
pause=5 # seconds until a node that has ended starts again
while [ $# -gt 0 ]; do
    case "$1" in
        --nodes) [ $# -ge 2 ] || usage; nodes="$2"; shift 2 ;;
        --nodes=*) nodes="${1#*=}"; shift ;;
        --port) [ $# -ge 2 ] || usage; first="$2"; shift 2 ;;
        --port=*) first="${1#*=}"; shift ;;
        --demo) wants_demo=true; shift ;;
        -h | --help) printf '%s\n\n' "$synopsis"; sed -n '2,/^$/s/^# \{0,1\}//p' "$0"; exit 0 ;;
        --) shift; break ;;
        *) usage ;;
    esac
done
[[ "$nodes" =~ ^[1-9]$ ]] || { echo "--nodes takes 1 to 9" >&2; exit 64; }
[[ "$first" =~ ^[1-9][0-9]{0,4}$ && "$first" -le 64000 ]] || { echo "--port takes 1 to 64000" >&2; exit 64; }

case "$(uname -s)" in
    MINGW* | MSYS* | CYGWIN*)
        [ -n "${ROLLCALL_BIN:-}" ] || command -v cc >/dev/null ||
            { echo "On Windows, run this script in WSL, or start rollcall.exe: see docs/reference/platforms.md" >&2; exit 1; } ;;
esac

binary="${ROLLCALL_BIN:-}"
[[ -z "$binary" || "$binary" == /* ]] || binary="$PWD/$binary"
root="$(cd "$(dirname "$0")/.." && pwd)"
cd "$root"
if [ -z "$binary" ]; then
    command -v cargo >/dev/null || { echo "cargo is not installed: get Rust from https://rustup.rs" >&2; exit 1; }
    [ -x "${CARGO_TARGET_DIR:-target}/debug/rollcall" ] ||
        echo "The first build takes some minutes. Later starts and the tests reuse it." >&2
    binary="$(source scripts/lib.sh && needs_c_toolchain && debug_program --no-default-features)"
fi
[ -x "$binary" ] || { echo "there is no program $binary" >&2; exit 64; }
unset ROLLCALL_BIN # The program would read this variable as a setting.
logs="$(mktemp -d "${TMPDIR:-/tmp}/rollcall.XXXXXX")"

members=""
for ((i = 0; i < nodes; i++)); do
    members="$members${members:+,}127.0.0.1:$((first + 10 * i))"
done

# stop PID...: ends these processes. A node needs about 3 s. After 10 s they are killed.
stop() {
    local pid tries
    kill -TERM "$@" 2>/dev/null || true
    for ((tries = 0; tries < 100; tries++)); do
        kill -0 "$@" 2>/dev/null || break
        sleep 0.1
    done
    for pid in "$@"; do
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
}

pids=() demo=''
end() {
    trap - EXIT INT TERM
    # The shop goes first, so that the nodes do not keep its instances for their next start.
    [ -z "$demo" ] || stop "$demo"
    stop ${pids[@]+"${pids[@]}"}
}
trap end EXIT
trap 'end; exit 0' INT TERM

# start I: starts node I in the background, and keeps its process id
start() {
    local port=$((first + 10 * $1))
    "$binary" --port "$port" --members "$members" ${flags[@]+"${flags[@]}"} ${dns:+--dns-port $((dns + 10 * $1))} >>"$logs/node-$port.log" 2>&1 &
    pids[$1]=$!
}

# The nodes share an address, so each needs its own DNS port.
flags=() dns=''
while [ $# -gt 0 ]; do
    if [[ "$1 ${2:-}" =~ ^--dns-port([\ =])([1-9][0-9]{0,4})(\ |$) ]]; then
        dns="${BASH_REMATCH[2]}"
        [ "${BASH_REMATCH[1]}" = = ] || shift
    else
        flags+=("$1")
    fi
    shift
done
for ((i = 0; i < nodes; i++)); do
    start "$i"
done

# ask COMMAND PORT [FLAG...]: runs a command with the flags of that node, which may change the address, the paths and TLS
ask() {
    "$binary" "$1" --port "$2" --members "$members" ${flags[@]+"${flags[@]}"} "${@:3}"
}

# is_ready PORT
is_ready() {
    ask health "$1" >/dev/null 2>&1
}

# Prints the status of a GET on 127.0.0.1, or nothing without an answer.
status() {
    local port="$1" path="$2" line=""
    if command -v curl >/dev/null; then
        curl -s -o /dev/null --max-time 2 -w '%{http_code}' "http://127.0.0.1:$port$path" || true
    elif { exec 3<>"/dev/tcp/127.0.0.1/$port"; } 2>/dev/null; then
        printf 'GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n' "$path" >&3
        IFS= read -r -t 2 line <&3 || true
        exec 3>&- 3<&-
        line="${line#* }"
        echo "${line%% *}"
    fi
}

# setting KEY: prints the value that the nodes have
setting() {
    ask settings "$first" 2>/dev/null | sed -n "s/^$1 = \"\([^\"]*\)\".*/\1/p"
}

# A node serves reads without a leader, for example with the data of a larger cluster.
lacks_leader() {
    local state
    state="$(ask store "$first" --json 2>/dev/null | tr -d ' ')"
    [[ "$state" == *'"leader":null'* && "$state" != *'"role":"off"'* ]]
}

takes_writes() {
    local i
    for ((i = 0; i < nodes; i++)); do
        is_ready $((first + 10 * i)) || return
    done
    ! lacks_leader
}

# has_other_stores DIR: succeeds if DIR has the store of a port that no node of this run has
has_other_stores() {
    local store
    for store in "$1"/store-*[0-9]; do
        [[ ! -d "$store" || "$members," == *":${store##*[-_]},"* ]] || return 0
    done
    return 1
}

exit_if_a_node_has_ended() {
    local i port
    for ((i = 0; i < nodes; i++)); do
        port=$((first + 10 * i))
        if ! kill -0 "${pids[$i]}" 2>/dev/null; then
            echo "the node on port $port has ended:" >&2
            tail -n 20 "$logs/node-$port.log" >&2
            exit 1
        fi
    done
}

# wait_for_writes SECONDS
wait_for_writes() {
    local deadline=$((SECONDS + $1))
    until exit_if_a_node_has_ended && takes_writes; do
        [ "$SECONDS" -lt "$deadline" ] || return 1
        sleep 0.2
    done
}

# Waits a moment: if a node cannot start because another program uses its port, that program must not pass for the node.
sleep 0.5
if ! wait_for_writes 8; then
    data="$(setting data_dir)"
    data="${data:-$root/data}"
    echo "The nodes take no writes yet." >&2
    if has_other_stores "$data"; then
        echo "An earlier run had other nodes or ports. Use its" >&2
        echo "--nodes and --port again, or delete $data/ to start without its configurations." >&2
    fi
    if ! wait_for_writes 82; then
        echo "the nodes are not ready after 90 s, see $logs" >&2
        for ((i = 0; i < nodes; i++)); do
            ask health $((first + 10 * i)) >&2 || true
        done
        ask store "$first" >&2 || true
        exit 1
    fi
fi

if $wants_demo; then
    "$binary" demo --port "$first" --members "$members" ${flags[@]+"${flags[@]}"} >"$logs/demo.out" 2>"$logs/demo.log" &
    demo=$!
    # It prints one line when the shop is open, and ends by itself if it cannot open it.
    until [ -s "$logs/demo.out" ]; do
        if ! kill -0 "$demo" 2>/dev/null; then
            echo "the demo has ended:" >&2
            tail -n 20 "$logs/demo.log" >&2
            exit 1
        fi
        sleep 0.2
    done
fi

context="$(setting context_path)"
context="${context%/}"
response="$(status "$first" "$context/v1/ns/instance/list?serviceName=demo")"
url=http://127.0.0.1
[ "$response" != 400 ] || url=https://127.0.0.1

echo "ready:"
for ((i = 0; i < nodes; i++)); do
    port=$((first + 10 * i))
    echo "  http 127.0.0.1:$port   gRPC 127.0.0.1:$((port + 1000))${dns:+   DNS 127.0.0.1:$((dns + 10 * i))}   pid ${pids[$i]}"
done
[ "$(setting console)" = false ] || echo "console: $url:$first$context/"
[ -z "$demo" ] || echo "demo: $(head -n 1 "$logs/demo.out"), pid $demo"
echo "logs: $logs"
echo "try:  curl -X POST '$url:$first$context/v1/ns/instance?serviceName=demo&ip=10.0.0.1&port=8080' && curl '$url:$((first + 10 * (nodes - 1)))$context/v1/ns/instance/list?serviceName=demo'"
case "$response" in
    400) echo "      The nodes take only TLS: see docs/operate/tls.md." ;;
    403) echo "      Each call needs a token: see docs/operate/users.md." ;;
esac
echo "Ctrl-C ends all nodes. When you kill one of them, the others go on, and it starts again after $pause s."

# Starts nodes again that have ended. Gives up when a node ends several times without having been ready.
failures=() due=()
while sleep 0.5; do
    for ((i = 0; i < nodes; i++)); do
        port=$((first + 10 * i))
        if [ -n "${due[$i]:-}" ]; then
            [ "$SECONDS" -ge "${due[$i]}" ] || continue
            due[$i]=''
            start "$i"
        elif ! kill -0 "${pids[$i]}" 2>/dev/null; then
            code=0
            wait "${pids[$i]}" || code=$?
            failures[$i]=$((${failures[$i]:-0} + 1))
            if [ "${failures[$i]}" -gt 5 ]; then
                echo "the node on port $port ended again (exit code $code), so all nodes are ended; see $logs" >&2
                exit 1
            fi
            echo "the node on port $port has ended (exit code $code). It starts again in $pause s, the others go on."
            due[$i]=$((SECONDS + pause))
        elif [ "${failures[$i]:-0}" -gt 0 ] && is_ready "$port"; then
            echo "the node on port $port is ready again, pid ${pids[$i]}"
            failures[$i]=0
        fi
    done
done
