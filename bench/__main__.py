"""Measure the figures of the manual that need no judge.

    ./run bench --list          print the names with their commands, and say which inputs are missing
    ./run bench chat errands    measure these
    ./run bench                 measure all, which takes several hours

Nothing is downloaded. A figure whose input is missing is skipped, and the others still run. The exit code is 1 if one
was skipped or has failed. Times are only comparable on an idle machine.
"""

import argparse
import os
import platform
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

import memql
from bench.figures import FIGURES, INPUT_HINTS, INPUT_PLACEHOLDER, Commands, list_inputs

ROOT = Path(__file__).parent.parent


def describe_missing_inputs(commands: Commands, inputs: Path) -> list[str]:
    """Return a line for each input that isn't in the folder `inputs`, with the way to get it."""
    missing = [path for path in list_inputs(commands) if not (inputs / path).exists()]
    return [f"MISSING_INPUT: {inputs / path}. {INPUT_HINTS[path]}" for path in missing]


def expand_command(command: str, inputs: Path, python: str = "python", scratch: str = "SCRATCH") -> list[str]:
    """Return the words of a command, with paths in the place of its placeholders."""
    paths = {"python": python, "SCRATCH": scratch}
    words = []
    for word in command.split():
        placeholder = INPUT_PLACEHOLDER.fullmatch(word)
        words.append(str(inputs / placeholder[1]) if placeholder else paths.get(word, word))
    return words


def measure(commands: Commands, inputs: Path) -> str | None:
    """Run the commands of one figure, which print their results. Return why that failed, or None."""
    for command in commands:
        print("$", shlex.join(expand_command(command, inputs)), flush=True)
        with tempfile.TemporaryDirectory(prefix="memql-bench-") as scratch:
            words = expand_command(command, inputs, sys.executable, scratch)
            try:
                subprocess.run(words, cwd=ROOT, stdin=subprocess.DEVNULL, check=True)
            except subprocess.CalledProcessError as error:
                return f"FAILED: its exit code is {error.returncode}, and its output above has the cause."
            except OSError as error:
                return f"FAILED: {words[0]} can't be started: {error.strerror}."
    return None


def measure_all(figures: Mapping[str, Commands], inputs: Path) -> list[str]:
    """Measure the figures in turn, and return a line for each that was skipped or has failed."""
    machine = f"{platform.machine()} with {os.cpu_count()} processors"
    print(f"MemQL {memql.__version__}, Python {platform.python_version()}, {machine}")

    # Missing inputs come first, so that nobody waits for hours to learn of them.
    missing = {name: describe_missing_inputs(commands, inputs) for name, commands in figures.items()}
    problems = [f"{name}: {line}" for name, lines in missing.items() for line in lines]
    runnable = [name for name in figures if not missing[name]]
    if problems and runnable:
        print(*problems, sep="\n")

    for name in runnable:
        print(f"\n== {name} (load average before it: {os.getloadavg()[0]:.1f})", flush=True)
        if failure := measure(figures[name], inputs):
            problems.append(f"{name}: {failure}")
    return problems


def print_figures(figures: Mapping[str, Commands], inputs: Path) -> None:
    for name, commands in figures.items():
        lines = [shlex.join(expand_command(command, inputs)) for command in commands]
        print(name, *lines, *describe_missing_inputs(commands, inputs), sep="\n    ")


def main(arguments: Sequence[str], figures: Mapping[str, Commands]) -> None:
    parser = argparse.ArgumentParser(
        prog="./run bench", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(figures)}; default: all")
    parser.add_argument("--inputs", type=Path, default=ROOT / ".bench", metavar="FOLDER", help="default: .bench")
    parser.add_argument("--list", action="store_true", help="print the commands instead of running them")
    options = parser.parse_intermixed_args(arguments)
    if unknown := [name for name in options.names if name not in figures]:
        parser.error(f"there is no figure {unknown[0]!r}; choose from {', '.join(figures)}")

    selected = {name: figures[name] for name in options.names or figures}
    inputs = options.inputs.absolute()
    if options.list:
        print_figures(selected, inputs)
    elif problems := measure_all(selected, inputs):
        sys.exit("\n".join(["\nProblems:", *problems]))


if __name__ == "__main__":
    main(sys.argv[1:], FIGURES)
