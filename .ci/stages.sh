# shellcheck shell=bash disable=SC2154
# How .ci/run starts, times and skips its stages. It has set $is_full and $cache.

declare -A inputs processes outputs
failed=()
skipped=()
times=$(mktemp)

format_time() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
announce() { printf '\n== %s (after %s)\n' "$1" "$(format_time "$SECONDS")"; }

# note_time NAME START: note for the report that a stage ends now.
note_time() { printf '%7s  %s\n' "$(format_time $((SECONDS - $2)))" "$1" >>"$times"; }

# find_stamp NAME COMMAND...: print the file which says that a stage has passed with the present ${inputs[NAME]}.
find_stamp() {
    local digest
    # shellcheck disable=SC2086
    digest=$({
        echo "$*"
        git ls-files -z --cached --others --exclude-standard -- .python-version requirements-dev.lock ${inputs[$1]} |
            xargs -0 sha256sum
    } | sha256sum)
    echo "$cache/passed/${digest%% *}"
}

# is_due NAME COMMAND...: fail, and note the stage, if it has passed on this machine with the same inputs.
is_due() {
    if $is_full || [ -z "${inputs[$1]-}" ] || [ ! -e "$(find_stamp "$@")" ]; then return 0; fi
    skipped+=("$1")
    return 1
}

# run_stage NAME COMMAND...: run a stage, and note its time and its success.
run_stage() {
    local started=$SECONDS stamp='' status=0
    [ -z "${inputs[$1]-}" ] || stamp=$(find_stamp "$@")

    "${@:2}" || status=1
    note_time "$1" "$started"

    if [ -n "$stamp" ]; then
        if ((status == 0)); then touch "$stamp"; else rm -f "$stamp"; fi
    fi
    return $status
}

# check NAME COMMAND...: run a stage now.
check() {
    is_due "$@" || return 0
    announce "$1"
    run_stage "$@" || failed+=("$1")
}

# start NAME COMMAND...: run a stage in the background, when others leave a processor idle. `finish NAME` reports it.
start() {
    is_due "$@" || return 0
    outputs[$1]=$(mktemp)
    {
        renice -n 5 "$BASHPID" >/dev/null
        run_stage "$@"
    } >"${outputs[$1]}" 2>&1 &
    processes[$1]=$!
}

finish() {
    [ -n "${processes[$1]-}" ] || return 0
    wait "${processes[$1]}" || failed+=("$1")
    announce "$1"
    cat "${outputs[$1]}"
    rm "${outputs[$1]}"
}

# run_tests OPTIONS...: run the tests, apart from the folders with inputs that aren't due. One run keeps all processors
# busy to its end.
run_tests() {
    local name stamps=() ignored=()
    for name in "${!inputs[@]}"; do
        [[ $name == tests/* ]] || continue
        if is_due "$name"; then stamps+=("$(find_stamp "$name")"); else ignored+=("--ignore=$name"); fi
    done

    rm -f "${stamps[@]}"
    ./run test "$@" "${ignored[@]}" || return 1
    for name in "${stamps[@]}"; do touch "$name"; done
}

# report: print the times and what was skipped. Fail if a stage has failed.
report() {
    announce 'the time of each stage; some have run at the same time'
    cat "$times"
    rm "$times"

    if ((${#skipped[@]})); then
        printf '\nSkipped, since they have passed on this machine with the same inputs:\n'
        printf '  - %s\n' "${skipped[@]}"
    fi
    if ((${#failed[@]})); then
        printf '\nfailed: %s\n' "${failed[@]}"
        return 1
    fi
    printf '\nall checks passed\n'
}
