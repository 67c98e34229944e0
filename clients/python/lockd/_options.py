"""Checks the arguments of the clients, and turns them into requests."""

from __future__ import annotations

import math
import numbers
import os
import posixpath
import re
import unicodedata
from decimal import Decimal
from functools import lru_cache
from typing import Any, Collection, NamedTuple, NoReturn, Sequence

from ._errors import Invalid, InvalidType

DAY = 24 * 3600.0  # the longest TTL and min_hold that the cluster accepts
MAX_LOCK_DELAY = 60.0
MAX_KEEP = 365 * DAY
MAX_WAIT = 366 * DAY
MAX_FAILURE_BYTES = 256
MAX_LIMIT = 10_000
MAX_REFS = 64
TIMEOUT = 30.0  # the default of a client's timeout
MAX_STALL = 300.0  # how long that default can be extended; nodes exit after such a stall
SURROGATE = re.compile("[\ud800-\udfff]")


class Settings(NamedTuple):
    ttl: float
    lock_delay: float
    timeout: float
    stall: float  # how long a node may work on a command


class Request(NamedTuple):
    """What a call asks for."""

    kind: str  # "key" or "ref"
    names: tuple[str, ...]  # in canonical form
    fields: dict[str, Any]  # of the acquire
    wait: float
    run_id: str
    latest: bool

    @property
    def path(self) -> str:
        return "/v1/keys" if self.kind == "key" else "/v1/locks"

    @property
    def is_tree(self) -> bool:
        return "scope" in self.fields.get("refs", [self.fields])[0]


def refuse(option: str, rule: str, value: object, kind: type[Invalid] = Invalid) -> NoReturn:
    raise kind({"code": "invalid_request", "status": 400, "detail": f"{option} must be {rule}, not {value!r:.80}"})


@lru_cache(maxsize=8)
def duration(seconds: float) -> str | None:
    return f"{math.ceil(seconds * 1000)}ms" if seconds > 0 else None


def number(option: str, value: Any, rule: str, least: float, most: float) -> float:
    is_number = isinstance(value, (int, float, numbers.Real, Decimal)) and not isinstance(value, bool)
    if not is_number:
        refuse(option, rule, value, InvalidType)
    if value != value or not least <= value <= most:  # NaN differs from itself
        refuse(option, rule, value)
    return float(value)


def count(option: str, value: object, most: int, why_most: str = "") -> int:
    rule = f"a whole number from 1 to {most}{why_most}"
    if (result := number(option, value, rule, 1, most)) % 1:
        refuse(option, rule, value)
    return int(result)


def seconds(option: str, value: object, least: float = 0, most: float = math.inf) -> float:
    bounds = f"{least:g} or more" if most == math.inf else f"from {least:g} to {most:g}"
    value = 0 if value is False else value  # wait=False only tries; True has no such meaning
    return number(option, value, f"a number of seconds, {bounds}", least, most)


def text(option: str, value: object) -> str:
    if not isinstance(value, str):
        refuse(option, "a string", value, InvalidType)
    if SURROGATE.search(value):
        refuse(option, "valid Unicode", value)
    return value


def name(option: str, value: object) -> str:
    if isinstance(value, (list, tuple, set)):
        refuse(option, "a string (pass several references as lock(*refs))", value, InvalidType)
    return text(option, value) or refuse(option, "a name", value)


def flag(option: str, value: object) -> bool:
    if value and isinstance(value, (str, bytes)):  # "false" would count as true
        refuse(option, "True or False", value, InvalidType)
    return bool(value)


@lru_cache(maxsize=256)
def canonical(ref: str) -> str:
    return posixpath.normpath(unicodedata.normalize("NFC", ref).lstrip("/"))


def check_settings(addresses: object, credentials: object, ttl: float, lock_delay: float,
                   timeout: float | None) -> Settings:
    if addresses and not isinstance(addresses, str):
        if not isinstance(addresses, Collection):
            refuse("addresses", "a string or a list of strings", addresses, InvalidType)
        for address in addresses:
            text("each of addresses", address)
    if credentials and not isinstance(credentials, (str, os.PathLike)):
        refuse("credentials", "a path or a string", type(credentials), InvalidType)  # never the token
    limits = (TIMEOUT, MAX_STALL) if timeout is None else (seconds("timeout", timeout),) * 2
    return Settings(seconds("ttl", ttl, 1, DAY), seconds("lock_delay", lock_delay, 0, MAX_LOCK_DELAY), *limits)


def for_refs(refs: Sequence[str], shared: bool, tree: bool, limit: int | None, any_of: int | None,
             through: str | Sequence[str], where: Sequence[str] | None, *common: Any) -> Request:
    if not 1 <= len(refs) <= MAX_REFS:
        refuse("refs", f"1 to {MAX_REFS} names", len(refs))
    strength = {"mode": "shared"} if flag("shared", shared) else {}
    if flag("tree", tree):
        strength["scope"] = "tree"
    fields: dict[str, Any] = {}
    if limit is not None and (most_holders := count("limit", limit, MAX_LIMIT)) > 1:
        strength["mode"], fields["limit"] = "shared", most_holders
    elif limit is not None and shared:  # else it is a plain lock
        refuse("limit", "above 1 for a shared lock", limit)
    if len(refs) == 1 and (any_of is None or where is not None):
        fields.update(strength, ref=name("each of refs", refs[0]))
    else:
        fields["refs"] = [{"ref": name("each of refs", ref), **strength} for ref in refs]
    names = tuple(dict.fromkeys(map(canonical, refs)))
    if where is not None:
        if len(refs) > 1:
            refuse("refs", "one name, below which `where` selects", refs)
        if not isinstance(where, (list, tuple)):
            refuse("where", 'a list such as ["os=android"]', where, InvalidType)
        fields.update(where=[text("each of where", condition) for condition in where],
                      any=1 if any_of is None else count("any", any_of, MAX_REFS))
    elif any_of is not None:
        fields["any"] = count("any", any_of, len(names), " (the number of different references)")
    if isinstance(through, (list, tuple)):
        passed = [name("each of through", ref) for ref in through]
        fields.update(through=passed[0] if passed else None, also_through=passed[1:])
    elif through not in (None, ""):
        fields["through"] = text("through", through)
    return new_request("ref", names, fields, *common)


def for_key(key: str, limit: int | None, *common: Any) -> Request:
    fields = {"key": key, "limit": None if limit is None else count("limit", limit, MAX_LIMIT)}
    return new_request("key", (name("key", key),), fields, *common)


def new_request(kind: str, names: tuple[str, ...], fields: dict[str, Any], wait: float | None, reason: str | None,
                run_id: str | None, latest: bool, min_hold: float, first: bool, keep_on_failure: float,
                outer_run_id: str | None, until_success: bool) -> Request:
    """Adds the options that keys and references have in common."""
    if reason not in (None, ""):
        fields["reason"] = text("reason", reason)
    if min_hold != 0:
        fields["min_hold"] = duration(seconds("min_hold", min_hold, 0, DAY))
    if until_success:
        fields["until_success"] = flag("until_success", until_success)
        if min_hold == 0:
            refuse("min_hold", "above 0 with until_success", min_hold)
    if first:
        fields["first"] = flag("first", first)
    if keep_on_failure:
        fields["keep_on_failure"] = duration(seconds("keep_on_failure", keep_on_failure, 1, MAX_KEEP))
    if outer_run_id not in (None, ""):
        fields["outer_run_id"] = text("outer_run_id", outer_run_id)
    return Request(kind, names, fields, math.inf if wait is None else seconds("wait", wait),
                   "" if run_id in (None, "") else text("run_id", run_id), flag("latest", latest))


def for_upgrade(held: Request, refs: Collection[str]) -> dict[str, Any]:
    """Returns the fields of an acquire that makes `refs` exclusive. A strengthened hold gets them anew."""
    scope = "tree" if held.is_tree else "node"
    kept = {field: held.fields.get(field) for field in ("reason", "through", "also_through", "outer_run_id")}
    return {**kept, "refs": [{"ref": ref, "scope": scope} for ref in refs]}


def failure_of(error: object) -> str:
    """Returns what the cluster is told: a text, or the type of an exception, whose message may contain a secret."""
    told = error if isinstance(error, str) else "" if error is None else type(error).__name__
    line = " ".join("".join(c if c.isprintable() else " " for c in told[:MAX_FAILURE_BYTES]).split())
    return line.encode()[:MAX_FAILURE_BYTES].decode(errors="ignore") or "failed"
