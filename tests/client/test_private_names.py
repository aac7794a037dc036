"""An adapter warns if its framework has renamed a private name. In tests/adapters, that warning is an error."""

import json
import warnings

import pytest

from memql.adapters.private_names import FrameworkChangedWarning, check_private_names


def test_present_name_gives_no_warning():
    with warnings.catch_warnings(action="error"):
        check_private_names(json, "*.py", "JSONDecoder", consequence="nothing is read")


@pytest.mark.parametrize(("files", "name"), [("*.py", "JSONDecode"), ("moved/*.py", "JSONDecoder")])
def test_missing_name_gives_a_warning_with_its_consequence(files, name):
    with pytest.warns(FrameworkChangedWarning, match=f"`json` lacks `{name}`, so nothing is read"):
        check_private_names(json, files, name, consequence="nothing is read")
