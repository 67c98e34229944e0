"""The nodes of a cluster, and the credentials for them."""

from __future__ import annotations

import ipaddress
import json
import os
import re
import ssl
import time
from contextlib import suppress
from functools import partial
from typing import Any, Callable, Sequence
from urllib.parse import urlsplit

from ._errors import Error
from ._text import decode, read_bytes

LOCAL_CLUSTER = ["http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"]
MAX_LANES = 8
REREAD = 1.0  # how often the credentials and the CA file are read while the nodes accept them
NODE_URL = re.compile(r"https://([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?", re.ASCII)  # only proxies have paths
OWN_AUTHORITY = "lockd client authority "  # begins the name of a CA that comes from a cluster key
PARTIAL_CHAIN = 0x80000  # ssl.VERIFY_X509_PARTIAL_CHAIN, which has no name in Python 3.9


def real_clock() -> Callable[[], float]:
    """Returns a function that test tools do not find and replace, as they do with the names in a module."""
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return partial(time.monotonic) if clock is None else partial(time.clock_gettime, clock)


now = real_clock()  # monotonic, and it also runs while the machine is suspended (rule 8)


def read_credentials(source: str) -> dict[str, Any]:
    text = source.strip().lstrip("\ufeff").lstrip()
    try:
        found = json.loads(text if text.startswith("{") else decode(source, read_bytes(source)).strip())
        return {**found, "token": found["token"]}
    except (OSError, ValueError, KeyError, TypeError) as error:
        why = getattr(error, "strerror", "cut off or invalid")  # never the token
    raise Error(f"credentials (LOCKD_CREDENTIALS): {why}; use the file that `lockctl user add` has written, or its content")


def new_context(cafile: str | None = None, cadata: str | None = None) -> ssl.SSLContext:
    """Is `ssl.create_default_context`, but accepts the same CAs as the other clients."""
    context = ssl.create_default_context(cafile=cafile, cadata=cadata)
    context.verify_flags |= PARTIAL_CHAIN  # an intermediate CA needs no root
    if cafile or cadata:
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the default from 3.13 on refuses a CA without keyUsage
    return context


def trust(ca_file: str, raw: bytes) -> ssl.SSLContext:
    """Returns a context that trusts the certificates in a PEM file, whose content is `raw`, and no others."""
    text = decode(ca_file, raw)
    if "-----BEGIN" not in text:  # without cadata, ssl would trust the system's authorities
        raise Error(f"{ca_file} contains no PEM certificate")
    if text == raw.decode().replace("\r\n", "\n") and os.path.isfile(ca_file):
        return new_context(cafile=ca_file)  # knows more kinds of PEM blocks than cadata
    return new_context(cadata=text.encode("ascii", "ignore").decode())


def is_loopback(host: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


def without_lane(address: str) -> str:
    return address.partition("#")[0]


def check_addresses(listed: str | Sequence[str], has_token: bool) -> list[str]:
    if isinstance(listed, str):
        listed = listed.replace(",", " ").split()
    return list(dict.fromkeys(check_address(address, has_token) for address in listed))


def check_address(address: str, has_token: bool) -> str:
    """Returns the address with its host in lower case and without a final dot. Only a valid one appears in an error."""
    if "@" in address:
        raise Error("an address contains a user, a password or a token: put the token into the credentials")
    url = urlsplit(without_lane(address))
    if url.scheme not in ("http", "https") or not url.hostname or url.query:
        raise Error("an address is not a URL such as https://10.0.0.1:7410")
    host = url.netloc if url.netloc.startswith("[") else re.sub(r"\.(?=:|$)", "", url.netloc.lower())
    url = url._replace(netloc=host, path=url.path.rstrip("/"))
    if has_token and url.scheme == "http" and not is_loopback(url.hostname or ""):
        raise Error(f"anyone on the path to {address} could read the token: use https://")
    return url.geturl()


class Cluster:
    def __init__(self, addresses: str | Sequence[str] | None, credentials: str | None) -> None:
        self._credentials = credentials or os.getenv("LOCKD_CREDENTIALS")
        found = read_credentials(self._credentials) if self._credentials else {}
        self._token: str = found.get("token", "")
        self._read_at = now()
        own = addresses or os.getenv("LOCKD_ADDR", "").strip()
        self._has_own_addresses = bool(own)
        self.given = check_addresses(own or found.get("addresses") or LOCAL_CLUSTER, bool(self._token))
        self.addresses = self.given  # also those that were learned, and lanes
        self._ca_file = os.getenv("LOCKD_CACERT", "")
        self._ca = self._read_ca(found)
        self.tls = self._trust(self._ca) if self._ca_file or self._ca else None
        if not self.tls and any(urlsplit(address).scheme == "https" for address in self.given):
            self.tls = new_context()  # slow with the system's authorities
        self.may_learn = self._is_safe_to_learn()
        self.voters: list[str] = []  # in lower case
        self.voters_version = ""

    def _read_ca(self, credentials: dict[str, Any]) -> bytes:
        try:
            return read_bytes(self._ca_file) if self._ca_file else (credentials.get("ca") or "").encode()
        except OSError as error:
            why = error.strerror  # the error itself repeats the value, which may be a secret
        raise Error(f"LOCKD_CACERT: cannot open the file: {why}")

    def _trust(self, ca: bytes) -> ssl.SSLContext:
        return trust(self._ca_file, ca) if self._ca_file else new_context(cadata=ca.decode())

    def _is_safe_to_learn(self) -> bool:
        """TLS must keep the token from every host that the cluster's own CA does not vouch for."""
        subjects = [str(ca["subject"]) for ca in self.tls.get_ca_certs()] if self.tls and self._ca else []
        return (bool(subjects) and all(f"'commonName', '{OWN_AUTHORITY}" in name for name in subjects)
                and all(NODE_URL.fullmatch(address.lower()) for address in self.given))

    def _reread(self) -> None:
        """Takes the token, the CA and the addresses from the files. If it raises, the last two have not changed."""
        found = read_credentials(self._credentials) if self._credentials else {}
        self._token = found.get("token", "")
        listed = [] if self._has_own_addresses else found.get("addresses") or []
        given = check_addresses(listed, bool(self._token)) or self.given
        is_readable = not self._ca_file or os.path.isfile(self._ca_file)  # a pipe could block
        ca = (self._read_ca(found) if is_readable else None) or self._ca
        if (given, ca) == (self.given, self._ca):
            return
        if ca != self._ca:
            self.tls = self._trust(ca)
            self._ca = ca
        has_moved = given != self.given
        self.given = given
        self.may_learn = self._is_safe_to_learn()
        if has_moved or not self.may_learn:
            self.addresses, self.voters, self.voters_version = given, [], ""

    def add_lanes(self, count: Callable[[str], int]) -> None:
        """Counts each address of a host as a node, URL#1 and so on, so that one that hangs is avoided like any other."""
        lanes = [f"{url}#{lane}" for url in self.given for lane in range(1, min(count(url), MAX_LANES))]
        self.addresses = list(dict.fromkeys(self.addresses + lanes))

    def set_voters(self, voters: list[str], new: list[str], version: str) -> None:
        """Replaces the learned nodes with `new`."""
        self.addresses = self.given + new + [url for url in self.addresses if "#" in url]
        self.voters, self.voters_version = voters, version

    def headers(self, max_age: float = REREAD) -> dict[str, str]:
        """Returns the headers of a request. It first reads the files again if that is `max_age` ago."""
        if now() - self._read_at >= max_age:
            self._read_at = now()
            with suppress(Error, OSError, ValueError, TypeError, AttributeError):  # a file is missing or damaged
                self._reread()
        return {"Authorization": "Bearer " + self._token} if self._credentials else {}
