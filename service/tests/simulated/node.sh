# The first process of a node. It does the work of systemd and of an operator, and kills and stops single processes.
# The random numbers of SRANDOM come from the simulated kernel, so the seed decides them.

# No data ever arrives in this pipe. A timeout on it costs far less than a new `sleep` each time.
exec 3< <(exec sleep infinity)

sleep_ms() {
    local seconds
    printf -v seconds '%d.%03d' $(($1 / 1000)) $(($1 % 1000))
    read -r -t "$seconds" -u 3
}

# A process that has failed by itself waits longer, because each start on a full disk fails again.
keep_running() {
    local status
    while true; do
        regent "$@"
        status=$?
        echo "regent $1 ends with status $status"
        sleep_ms $((status > 128 ? 100 : 1000))
    done
}

# Sets `found` to the processes whose command lines begin with one of the arguments.
find_processes() {
    local folder words start
    found=()
    for folder in /proc/[0-9]*; do
        mapfile -d '' words <"$folder/cmdline" || continue
        for start; do
            [[ ${words[*]} != "$start"* ]] || found+=("${folder#/proc/}")
        done
    done 2>/dev/null
}

strike() {
    local signals=(KILL KILL STOP STOP TERM)
    local signal=${signals[SRANDOM % ${#signals[@]}]}
    find_processes "$@"
    ((${#found[@]} > 0)) || return
    echo "SIG$signal for: $*"
    kill -s "$signal" "${found[@]}"
    if [[ $signal == STOP ]]; then
        sleep_ms $((SRANDOM % (2 * TERM_MS)))
        echo "SIGCONT for: $*"
        kill -s CONT "${found[@]}" 2>/dev/null
    fi
}

# Without a cgroup, the service cannot kill the program. So no strike hits both `regent lead` and its guard.
strike_at_random() {
    case $((SRANDOM % 8)) in
    0) strike 'regent serve' ;;
    1) strike 'regent lead' ;;
    2) strike role-guard ;;
    3) strike 'bash program.sh' ;;
    4) strike 'regent serve' 'regent lead' ;;
    5) strike 'regent serve' role-guard ;;
    6) strike 'regent lead' 'bash program.sh' ;;
    7) regent move job "$HOSTNAME" ;;
    esac
}

if [[ $1 == found ]]; then
    chmod 600 key && sync key && regent init --node "$HOSTNAME" || exit
fi
keep_running serve &
keep_running lead job -- bash program.sh &

# Some lives have no strikes, so that the other faults also meet intact nodes.
if ((SRANDOM % 3 > 0)); then
    while true; do
        sleep_ms $((SRANDOM % (3 * TERM_MS)))
        # Only the wall clock outlasts a power failure.
        ((EPOCHSECONDS >= STRIKES_UNTIL)) || strike_at_random
    done
fi
wait
