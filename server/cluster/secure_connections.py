"""Connections to etcd, and the certificates that they need.

With certificates of their own, nodes are also users of etcd: it takes the name of the user from the certificate.
"""

import ssl

import grpc

from engine.runtime.clock import Clock
from memql.errors import Problem
from server.cluster.etcd_client import EtcdClient
from server.config.auth_settings import split_list
from server.config.cluster_settings import ClusterSettings

_TLS_SCHEME, _PLAIN_SCHEME = "https://", "http://"


def find_certificate_problem(options: ClusterSettings) -> Problem | None:
    """Return why the addresses of etcd and the certificates in the settings can't be used together."""
    endpoints = split_list(options.etcd)
    tls_count = sum(endpoint.startswith(_TLS_SCHEME) for endpoint in endpoints)
    if tls_count not in (0, len(endpoints)):
        message = "some members of etcd are addressed with TLS, and others without"
        return Problem(
            "SETTING_INVALID", message, "cluster.etcd", "write https:// before all addresses, or before none"
        )
    if (options.certificate is None) != (options.key is None):
        missing = "cluster.key" if options.certificate else "cluster.certificate"
        return Problem("SETTING_INVALID", "a certificate and its key belong together", missing, "give both")
    if options.certificate and not tls_count:
        message = "the certificate is of no use, since etcd is addressed without TLS"
        return Problem("SETTING_INVALID", message, "cluster.certificate", "write https:// before the addresses of etcd")
    if not (options.certificate_authority or options.certificate):
        return None  # Loading the authorities of the system would only delay the start.
    try:
        context = ssl.create_default_context(cafile=options.certificate_authority)
    except OSError, ValueError:
        message = f"{options.certificate_authority} has no readable certificates"
        return Problem("TLS_UNUSABLE", message, "cluster.certificate_authority", "PEM, as the authority published them")
    if options.certificate and options.key:
        try:
            context.load_cert_chain(options.certificate, options.key, password="")
        except OSError, ValueError:
            message = f"{options.certificate} and {options.key} are not a readable certificate with its key"
            return Problem("TLS_UNUSABLE", message, "cluster.certificate", "PEM, the key without a password")
    return None


def connect_to_etcd(options: ClusterSettings, clock: Clock) -> EtcdClient:
    """Return a client for the members in the settings, which must have no `find_certificate_problem`."""
    endpoints = split_list(options.etcd)
    credentials = None
    if endpoints[0].startswith(_TLS_SCHEME):
        files = options.certificate_authority, options.key, options.certificate
        credentials = grpc.ssl_channel_credentials(*(file.read_bytes() if file else None for file in files))
    addresses = [endpoint.removeprefix(_TLS_SCHEME).removeprefix(_PLAIN_SCHEME) for endpoint in endpoints]
    first = clock.entropy(1)[0] % len(addresses)  # so that the members share the work
    return EtcdClient([*addresses[first:], *addresses[:first]], credentials=credentials)
