"""Build the input of a benchmark from a checkout of its public source.

    python -m bench.inputs NAME CHECKOUT OUTPUT

For an input with several sources, CHECKOUT is the folder that has their clones, under the names that git gives them.
Nothing is downloaded. docs/reference/quality.md has the sources and their licenses.
"""

import argparse
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from bench.inputs.files import write_entries
from bench.inputs.sources import INPUTS, CheckoutError, Input, build_input


def main(arguments: Sequence[str], inputs: Mapping[str, Input]) -> None:
    sources = [f"{name:16} {source.url} at {source.commit[:7]}" for name in inputs for source in inputs[name].sources]
    parser = argparse.ArgumentParser(
        prog="python -m bench.inputs",
        description=__doc__,
        epilog="\n".join(sources),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("name", choices=inputs, metavar="NAME", help="one of the inputs below")
    parser.add_argument("checkout", type=Path, metavar="CHECKOUT", help="the folder of a clone of its source")
    parser.add_argument("output", type=Path, metavar="OUTPUT", help="the JSON file to write; compressed if named *.gz")
    options = parser.parse_args(arguments)
    try:
        write_entries(options.output, build_input(inputs[options.name], options.checkout))
    except CheckoutError as error:
        sys.exit(str(error))
    except OSError as error:
        sys.exit(f"CANNOT_WRITE: {options.output}: {error.strerror}. Name a file in a folder that you can write to.")
    print(f"Wrote {options.output}.")


if __name__ == "__main__":
    main(sys.argv[1:], INPUTS)
