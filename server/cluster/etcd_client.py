"""A client for the API v3 of etcd, by gRPC.

No Python package for etcd fits: `etcd3` can't be imported with a current protobuf, ignores limits, and waits for a
member that fails. Few messages are needed, so they are described here, by the field numbers of etcd's public API.

Each member has a channel of its own, so that its certificate is verified for its own name. All requests go to one
member until it fails, and then to the next.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from queue import Empty, SimpleQueue
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from server.cluster.append_queue import MAX_GROUP_BYTES, AppendQueue, count_bytes
from server.cluster.etcd import (
    Condition,
    DatabaseUsage,
    Delete,
    EtcdDeniedError,
    EtcdError,
    EtcdFullError,
    Get,
    KeyValue,
    Operation,
    Put,
    Transaction,
    TransactionResult,
)
from server.cluster.status import EtcdMember

_MESSAGES = {
    "KeyValue": "key=1 create_revision=2 mod_revision=3 version=4 value=5 lease=6",
    "Header": "member_id=2 revision=3",
    "RangeRequest": "key=1 range_end=2 limit=3 sort_order=5 keys_only=8",
    "RangeResponse": "*kvs:KeyValue=2",
    "PutRequest": "key=1 value=2 lease=3",
    "DeleteRequest": "key=1 range_end=2",
    "RequestOp": "range:RangeRequest=1 put:PutRequest=2 delete:DeleteRequest=3 transaction:TxnRequest=4",
    "ResponseOp": "range:RangeResponse=1 transaction:TxnResponse=4",
    "Compare": "target=2 key=3 create_revision=5 mod_revision=6",
    "TxnRequest": "*compare:Compare=1 *success:RequestOp=2 *failure:RequestOp=3",
    "TxnResponse": "header:Header=1 succeeded=2 *responses:ResponseOp=3",
    "LeaseGrantRequest": "TTL=1",
    "LeaseRequest": "ID=1",
    "LeaseResponse": "ID=2 TTL=3",
    "LeaseGrantResponse": "ID=2 TTL=3",
    "StatusResponse": "header:Header=1 server_version=2 dbSize=3 leader=4 dbSizeInUse=9 dbSizeQuota=12",
    "CompactionRequest": "revision=1",
    "Empty": "",
}
"""The messages and their fields with numbers. `*` marks lists. Fields have the type after the colon, those in
`_BYTE_FIELDS` are bytes, and all others integers: on the wire, these are the same as booleans and enums."""
_BYTE_FIELDS = frozenset({"key", "value", "range_end", "server_version"})

_CREATED, _CHANGED = 1, 2
"""Numbers of the revisions that a comparison can use."""
_DESCENDING = 2
_HEDGES = 4
"""Copies of a request for appends that are sent within one timeout, while there is no response. A leader that fails
drops the requests that it has, and they should not wait much longer than the election of the next one."""
_FUTURE_REVISION = 2**62
"""etcd checks the permission for a compaction before the revision, and does nothing for one that it doesn't have."""

_CHANNEL_OPTIONS = (
    # gRPC would use `https_proxy`, even for this machine. That is meant for the internet, where etcd never is.
    ("grpc.enable_http_proxy", 0),
    # etcd closes connections with more frequent pings.
    ("grpc.keepalive_time_ms", 6_000),
    ("grpc.keepalive_timeout_ms", 2_000),
    ("grpc.keepalive_permit_without_calls", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.min_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    ("grpc.max_receive_message_length", -1),
)


def _create_message_types() -> dict[str, Any]:
    file = descriptor_pb2.FileDescriptorProto(name="memql/etcd.proto", package="memql", syntax="proto2")
    for message_name, fields in _MESSAGES.items():
        message = file.message_type.add(name=message_name)
        for field in fields.split():
            declaration, number = field.split("=")
            name, _, type_name = declaration.lstrip("*").partition(":")
            options: dict[str, Any] = {"type_name": f".memql.{type_name}"} if type_name else {}
            kind = "TYPE_MESSAGE" if type_name else "TYPE_BYTES" if name in _BYTE_FIELDS else "TYPE_INT64"
            label = "LABEL_REPEATED" if field.startswith("*") else "LABEL_OPTIONAL"
            message.field.add(name=name, number=int(number), type=kind, label=label, **options)
    pool = descriptor_pool.DescriptorPool()  # A pool of our own can't conflict with those of other packages.
    pool.Add(file)
    return {name: message_factory.GetMessageClass(pool.FindMessageTypeByName(f"memql.{name}")) for name in _MESSAGES}


_TYPES = _create_message_types()


class _Member:
    """The connection to one member of etcd."""

    def __init__(self, address: str, credentials: grpc.ChannelCredentials | None) -> None:
        self.address = address
        self.channel = (
            grpc.secure_channel(address, credentials, options=_CHANNEL_OPTIONS)
            if credentials
            else grpc.insecure_channel(address, options=_CHANNEL_OPTIONS)
        )
        self.transact = self._method("KV/Txn", "TxnRequest", "TxnResponse")
        self.grant = self._method("Lease/LeaseGrant", "LeaseGrantRequest", "LeaseGrantResponse")
        self.revoke = self._method("Lease/LeaseRevoke", "LeaseRequest", "Empty")
        self.read_status = self._method("Maintenance/Status", "Empty", "StatusResponse")
        self.compact = self._method("KV/Compact", "CompactionRequest", "Empty")
        # A stream with one message in each direction is the same as a plain call, which needs no further threads.
        self.renew = self._method("Lease/LeaseKeepAlive", "LeaseRequest", "LeaseResponse")

    def _method(self, name: str, request: str, response: str) -> Any:
        return self.channel.unary_unary(
            f"/etcdserverpb.{name}",
            request_serializer=_TYPES[request].SerializeToString,
            response_deserializer=_TYPES[response].FromString,
        )


class EtcdClient:
    """Connections to all members of an etcd cluster. It is an `Etcd`. Thread-safe."""

    def __init__(
        self,
        endpoints: Sequence[str],
        timeout_seconds: float = 1.0,
        credentials: grpc.ChannelCredentials | None = None,
    ) -> None:
        """`endpoints` are the addresses of members with their ports, such as `10.0.0.1:2379`. The first one gets the
        requests until it fails. With `credentials` they are connected by TLS."""
        self._timeout_seconds = timeout_seconds
        self._members = [_Member(endpoint, credentials) for endpoint in endpoints]
        self._appends = AppendQueue(self._send_appends)
        self._has_alarm = False
        """Whether the last write was refused because etcd is full."""
        self._is_compaction_denied = False

    def close(self) -> None:
        for member in self._members:
            member.channel.close()

    def transact(
        self,
        conditions: tuple[Condition, ...],
        operations: tuple[Operation, ...],
        alternatives: tuple[Operation, ...] = (),
    ) -> TransactionResult:
        request = _encode_transaction(Transaction(conditions, operations, alternatives))
        is_read = all(isinstance(operation, Get) for operation in (*operations, *alternatives))
        response = self._call("transact", request, is_repeatable=is_read)
        if any(isinstance(operation, Put) for operation in operations):
            self._has_alarm = False
        return _decode_result(response, response.header.revision)

    def append(self, transaction: Transaction) -> TransactionResult:
        is_large = count_bytes(transaction) > MAX_GROUP_BYTES
        return self.transact(*transaction) if is_large else self._appends.append(transaction)

    def _send_appends(self, transactions: Sequence[Transaction]) -> list[TransactionResult]:
        """Run transactions as the operations of one. Each succeeds or fails by itself."""
        if len(transactions) == 1:
            response = self._call_hedged(_encode_transaction(transactions[0]))
            return [_decode_result(response, response.header.revision)]
        operations = (_TYPES["RequestOp"](transaction=_encode_transaction(each)) for each in transactions)
        response = self._call_hedged(_TYPES["TxnRequest"](success=operations))
        return [_decode_result(each.transaction, response.header.revision) for each in response.responses]

    def grant_lease(self, seconds: int) -> int:
        lease: int = self._call("grant", _TYPES["LeaseGrantRequest"](TTL=seconds)).ID
        return lease

    def renew_lease(self, lease: int) -> int:
        seconds: int = self._call("renew", _TYPES["LeaseRequest"](ID=lease)).TTL
        return seconds

    def revoke_lease(self, lease: int) -> None:
        self._call("revoke", _TYPES["LeaseRequest"](ID=lease))

    def _call(self, method: str, request: Any, *, is_repeatable: bool = True) -> Any:
        """Send a request to the current member. If it fails, the next member gets the following requests, and this one
        too if it may be repeated."""
        for is_last in (not is_repeatable or len(self._members) == 1, True):
            member = self._members[0]
            try:
                return getattr(member, method)(request, timeout=self._timeout_seconds)
            except grpc.RpcError as error:
                self._raise_if_refused(error)
                self._skip(member)
                if is_last:
                    raise EtcdError(str(error.code())) from None
        raise AssertionError

    def _raise_if_refused(self, error: Any) -> None:
        """Raise an error that all members would respond with, and that only an operator can end."""
        if _is_denied(error):
            raise EtcdDeniedError(f"{error.code().name}: {error.details()}") from None
        if error.code() is grpc.StatusCode.RESOURCE_EXHAUSTED and "database space exceeded" in error.details():
            self._has_alarm = True
            raise EtcdFullError("etcd is full (alarm NOSPACE)") from None

    def _skip(self, member: _Member) -> None:
        """Let the next member get the following requests, unless another thread has selected one."""
        members = self._members
        if members[0] is member:
            self._members = [*members[1:], member]

    def _call_hedged(self, request: Any) -> Any:
        """Send a transaction that may be repeated, and again to the next member whenever a response takes too long.
        Return the first response."""
        member, seconds = self._members[0], self._timeout_seconds / _HEDGES
        try:
            return member.transact(request, timeout=seconds)  # A future would cost another thread.
        except grpc.RpcError as error:
            self._raise_if_refused(error)
        calls, responses = [], SimpleQueue[Any]()

        def collect(call: Any) -> None:
            if call.code() is grpc.StatusCode.OK:
                responses.put(call)

        try:
            for _ in range(_HEDGES):
                self._skip(member)
                member = self._members[0]
                calls.append(member.transact.future(request, timeout=self._timeout_seconds))
                calls[-1].add_done_callback(collect)
                with suppress(Empty):
                    return responses.get(timeout=seconds).result()
        finally:
            for call in calls:
                call.cancel()
        raise EtcdError(", ".join(sorted({str(call.code()) for call in calls})))

    def read_members(self) -> list[EtcdMember]:
        """Return the state of each member, by address."""
        calls = [
            (member.address, member.read_status.future(_TYPES["Empty"](), timeout=self._timeout_seconds))
            for member in self._members
        ]
        members = sorted((_read_member(address, call) for address, call in calls), key=lambda member: member.address)
        return [
            replace(member, is_compaction_denied=self._is_compaction_denied, has_alarm=self._has_alarm)
            for member in members
        ]

    def read_usage(self) -> DatabaseUsage:
        try:
            status = self._call("read_status", _TYPES["Empty"]())
        except EtcdDeniedError:
            return DatabaseUsage(0, 0, self.transact((), ()).revision, self._has_alarm)
        return DatabaseUsage(status.dbSizeInUse, status.dbSizeQuota, status.header.revision, self._has_alarm)

    def compact(self, revision: int) -> None:
        try:
            self._call("compact", _TYPES["CompactionRequest"](revision=revision))
        except EtcdDeniedError:
            self._is_compaction_denied = True
            raise
        except EtcdError as error:
            if "OUT_OF_RANGE" not in str(error):  # else this was done before
                raise
        self._is_compaction_denied = False

    def check_compaction(self) -> None:
        """Find out whether the user of this node may compact etcd, for `read_members`. Compacts nothing."""
        with suppress(EtcdDeniedError):
            self.compact(_FUTURE_REVISION)


def _is_denied(error: Any) -> bool:
    """Return whether etcd has refused the user, or demands one: a client without a certificate has none."""
    is_anonymous = error.code() is grpc.StatusCode.INVALID_ARGUMENT and "user name is empty" in error.details()
    return is_anonymous or error.code() in (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED)


def _read_member(address: str, call: Any) -> EtcdMember:
    try:
        status = call.result()
    except grpc.RpcError as error:
        return EtcdMember(address, "unknown", is_status_denied=True) if _is_denied(error) else EtcdMember(address)
    is_leader = status.leader == status.header.member_id
    return EtcdMember(
        address, status.server_version.decode(), is_leader, status.dbSizeInUse, status.dbSizeQuota or None
    )


def _encode_transaction(transaction: Transaction) -> Any:
    return _TYPES["TxnRequest"](
        compare=map(_encode_condition, transaction.conditions),
        success=map(_encode_operation, transaction.operations),
        failure=map(_encode_operation, transaction.alternatives),
    )


def _decode_result(response: Any, revision: int) -> TransactionResult:
    responses = tuple(_decode_pairs(each.range.kvs) for each in response.responses)
    return TransactionResult(bool(response.succeeded), revision, responses)


def _encode_condition(condition: Condition) -> Any:
    if condition.event == "created":
        return _TYPES["Compare"](target=_CREATED, key=condition.key, create_revision=condition.revision)
    return _TYPES["Compare"](target=_CHANGED, key=condition.key, mod_revision=condition.revision)


def _encode_operation(operation: Operation) -> Any:
    # An empty end that is sent, and not omitted, stands for all keys that follow.
    match operation:
        case Get(key, end, limit, descending, keys_only):
            order = _DESCENDING if descending else 0
            request = _TYPES["RangeRequest"](
                key=key, range_end=end or None, limit=limit, sort_order=order, keys_only=int(keys_only)
            )
            return _TYPES["RequestOp"](range=request)
        case Put(key, value, lease):
            return _TYPES["RequestOp"](put=_TYPES["PutRequest"](key=key, value=value, lease=lease))
        case Delete(key, end):
            return _TYPES["RequestOp"](delete=_TYPES["DeleteRequest"](key=key, range_end=end or None))


def _decode_pairs(pairs: Iterable[Any]) -> tuple[KeyValue, ...]:
    return tuple(KeyValue(it.key, it.value, it.create_revision, it.mod_revision, it.lease) for it in pairs)
