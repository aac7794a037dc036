"""The registry of mutations: it is complete, and the schema declares what it says."""

from graphql import GraphQLObjectType

from engine.model.catalog_commands import ChangeTeam, DeclareTypes
from engine.model.command_parsing import COMMANDS
from engine.model.commands import Curate, FoldState
from engine.model.document_commands import PutDocument, RemoveDocument
from server.config.request_limits import RequestLimits
from server.graphql.policy.cost import cost_of
from server.graphql.policy.permissions import scope_of
from server.graphql.schema import make_schema
from server.graphql.types.mutations import MUTATIONS, journal_command_name, public_command_name


def test_every_command_has_an_entry() -> None:
    """Only the server itself sends `FoldState`."""
    commands = {*COMMANDS.values(), Curate, PutDocument, RemoveDocument, DeclareTypes, ChangeTeam} - {FoldState}
    assert {entry.command for entry in MUTATIONS if entry.command} == commands


def test_scope_and_cost_of_each_mutation_come_from_its_entry() -> None:
    mutation = make_schema(RequestLimits())._schema.mutation_type
    assert isinstance(mutation, GraphQLObjectType)
    declared = {name: (scope_of(field), cost_of(field)) for name, field in mutation.fields.items()}
    assert declared == {entry.name: (entry.scope, entry.cost) for entry in MUTATIONS}


def test_public_command_names_can_be_converted_back() -> None:
    """Commands that are no mutations have a public name too, since the audit log shows them."""
    for command in (*COMMANDS, "Curate", "PutDocument", "RemoveDocument", "AcceptLoss"):
        assert journal_command_name(public_command_name(command)) == command
    assert public_command_name("ReviseItem") == "correctItem"
