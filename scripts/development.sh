# shellcheck shell=sh disable=SC2154
# The commands of `./run` for those who work on MemQL: tests, checks, benchmarks, trainings and the manual.
#
# `./run` reads this file into its own shell, with the command and its arguments. It has set $root and $venv, and defined
# the functions that install.

print_development_usage() {
    cat <<'TEXT'
usage: ./run COMMAND

Tests and checks (CONTRIBUTING.md)
  ./run test [ARGS]      test each part of the product once, in about a minute; ARGS are passed to pytest
  ./run test PATH...     run all tests of these files or folders
  ./run test --all       run all tests, some of which need Chromium, etcd and npm; --slow runs only the others
  ./run test --full      the same with all random examples, from new seeds, and with the installations
  ./run test --unit      run the unit tests only: they need no server and no store
  ./run test-install [URL]  install the wheel, or a git URL, without the lock file in a new environment, and use it
  ./run test-adapters [NAME...]  test the adapters against their frameworks, in new environments; --help lists the names
  ./run lint             check the code and its format with ruff, and that of the web console with eslint and prettier
  ./run types            check the types with mypy and tsc
  ./run bench [NAME...]  measure the figures of the manual; --list has their names, and says which inputs are missing

The console, the manual and the lock files
  ./run console dev      serve the web console with hot reload, for a server that runs already
  ./run docs [ARGS]      serve the manual as a site at http://localhost:8000; --dev-addr HOST:PORT selects another address
  ./run docs build       build that site into .site/html; a link that leads nowhere is an error
  ./run lock [ARGS]      update the lock files from pyproject.toml; --upgrade selects the newest versions

Training (docs/internals/training.md)
  ./run train            rebuild all weights for which the repository has the data, and name the others; one to two hours
  ./run train check      repeat the trainings whose inputs have changed, and compare their results with the weights
  ./run train NAME [ARGS]  run one training; --help after its name has more. The names are:
TEXT
    list_trainings | tr '\n' ' ' | fold -s -w 95 | sed 's/^/                         /; s/ $//'
    echo
}

list_trainings() { # one name a line: the programs in training/, apart from the two that run the others
    (cd "$root/training" && grep -l '"__main__"' -- *.py && ls -- */__main__.py) |
        sed 's/[./].*//' | grep -vx -e check -e rebuild | sort
}

install_docs_tools() { # into $venv, which is their own: the manual can be built without MemQL's packages
    find_python
    print_message "Installing the tools for the manual into $venv."
    rm -rf "$venv"
    mkdir -p "$venv" || fail "$venv can't be created." "Check the disk space and the permissions."
    "$python" -m venv "$venv" >"$venv/set-up.log" 2>&1 || fail_with_log "$venv/set-up.log"
    run_pip requirements-docs.lock
    cp "$root/requirements-docs.lock" "$venv/installed-requirements-docs.lock"
}

install_extra() { # $1: an extra of pyproject.toml that is in no lock file; then arguments for pip
    requirements=$(sed -n "s/^$1 = \[\(.*\)\]\$/\1/p" "$root/pyproject.toml" | sed 's/", "/ /g; s/"//g')
    shift
    # shellcheck disable=SC2086
    "$venv/bin/python" -I -m pip install --quiet --disable-pip-version-check --only-binary :all: "$@" $requirements || exit 1
}

run_npm() { # $*: the arguments
    if [ -f "$root/web/console.sh" ]; then sh "$root/web/console.sh" "$venv/bin/python" npm "$@"; fi
}

update_lock_file() { # $1: the file; then arguments for uv. Locked versions stay if they still meet the requirements.
    lock_file=$1
    shift
    "$venv/bin/uv" pip compile "$@" --universal --python-version 3.14 --generate-hashes \
        --custom-compile-command "./run lock" --quiet --output-file "$lock_file" || exit 1
}

case $1 in
help | -h) print_development_usage ;;
test)
    shift
    prepare_environment requirements-dev.lock
    cd "$root" || exit 1
    tests_console=false
    case "$*" in "" | --all | --full | --all-examples) tests_console=true ;; esac
    if [ "${1-}" = --unit ]; then
        shift && set -- tests/unit -m "not slow" "$@"
    else
        install_embedder
        install_parser
        "$venv/bin/memql" schema >/dev/null & # compiles the modules before several processes need them
        run_npm --version >/dev/null # installs the packages for development, which the tests of the console use
        build_console
        wait
    fi
    # All tests of a file run in one process, because they may share a fixture that takes seconds to create. The order of
    # the files stays: otherwise those with the fewest tests run last, some of which take a minute.
    "$venv/bin/python" -m pytest --numprocesses auto --maxprocesses 4 --dist loadfile --no-loadscope-reorder "$@"
    status=$?
    if $tests_console; then run_npm test || status=1; fi
    exit $status
    ;;
test-install)
    shift
    find_python
    PYTHONPATH=$root exec "$python" -P -m tests.soak.install "$@"
    ;;
test-adapters)
    shift
    prepare_environment requirements-dev.lock
    install_embedder
    install_parser
    exec "$venv/bin/python" -P -m tests.soak.adapters "$@"
    ;;
bench)
    shift
    prepare_environment requirements-dev.lock
    install_embedder
    install_parser
    exec "$venv/bin/python" -P -m bench "$@"
    ;;
train)
    case ${2-} in "" | -* | check)
        shift
        module=training.rebuild
        [ "${1-}" != check ] || { shift && module=training.check; }
        prepare_environment requirements-dev.lock
        exec "$venv/bin/python" -P -m "$module" "$@"
        ;;
    esac
    list_trainings | grep -qxF -- "$2" || fail "there is no training '$2'." "These exist: $(list_trainings | tr '\n' ' ')"
    module=training.$2
    shift 2
    prepare_environment requirements-dev.lock
    install_embedder
    install_parser
    if [ "$module" = training.reader ]; then
        # PyTorch gets a folder of its own: spaCy imports it if it can, which would slow down every start.
        [ -d "$venv/torch/torch" ] || install_extra reader-training --target "$venv/torch"
        export PYTHONPATH="$venv/torch"
    else
        "$venv/bin/python" -c 'import sklearn' 2>/dev/null || install_extra training
    fi
    exec "$venv/bin/python" -P -m "$module" "$@"
    ;;
docs)
    shift
    venv=$root/.site/venv
    is_installed requirements-docs.lock || install_docs_tools
    PYTHONPATH=$root PYTHONPYCACHEPREFIX=$venv/pycache exec "$venv/bin/python" -P "$root/docs/site/build.py" "$@"
    ;;
lint)
    prepare_environment requirements-dev.lock
    cd "$root" && "$venv/bin/ruff" check . && "$venv/bin/ruff" format --check . && run_npm run --silent lint
    ;;
types)
    prepare_environment requirements-dev.lock
    cd "$root" && "$venv/bin/python" -m mypy && run_npm run --silent types
    ;;
lock)
    shift
    [ -x "$venv/bin/uv" ] || prepare_environment requirements-dev.lock
    cd "$root" || exit 1
    update_lock_file requirements.lock pyproject.toml --extra ladybug --extra cluster --extra documents --extra mcp --extra otel "$@"
    update_lock_file requirements-dev.lock pyproject.toml --extra ladybug --extra cluster --extra documents --extra mcp --extra otel --group dev --constraint requirements.lock "$@"
    update_lock_file requirements-node.lock --group node "$@"
    update_lock_file requirements-docs.lock --group docs "$@"
    ;;
console)
    prepare_environment requirements.lock
    run_npm run dev
    ;;
esac
