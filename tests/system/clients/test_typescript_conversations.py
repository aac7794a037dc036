"""The TypeScript client with pictures, recordings, groups, edits and pleas to forget."""

import json
import shutil

from memql.client.event_keys import assign_keys
from memql.client.messages import read_messages
from tests.client.test_attachments import FORMS
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.releases.client_packages import PACKAGE
from tests.system.clients.test_typescript_package import DEFAULTS, application, run

__all__ = ["application"]
pytestmark = [needs_model, needs_parser]


def test_attachments_and_groups(application):
    forms = [form | {"key": assign_keys(read_messages(form["message"]), None, [])[0]} for form in FORMS]
    (application / "attachment_forms.json").write_text(json.dumps(forms))
    shutil.copy(PACKAGE / "test" / "attachments.test.mjs", application)
    run(application, "node", "--test", "attachments.test.mjs", **DEFAULTS)


def test_edits_and_pleas(application):
    shutil.copy(PACKAGE / "test" / "edits.test.mjs", application)
    assert "# pass 9\n" in run(application, "node", "--test-reporter=tap", "edits.test.mjs", **DEFAULTS)
