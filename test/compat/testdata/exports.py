"""Prints a line for each export, base class, member and parameter of the package lockd."""

import inspect
import re
import typing

import lockd

PROTOCOLS = {"__init__", "__enter__", "__exit__"}
# Only the clients construct these, and only Python calls __exit__.
NOT_CALLED = {"Lock.__init__", "AsyncLock.__init__", "Holder.__init__", "Lock.__exit__"}


def describe_call(name, function):
    """Prints each way to pass an argument, and which arguments a caller may leave out."""
    parameters = [p for p in inspect.signature(function).parameters.values() if p.name != "self"]
    required = []
    for position, parameter in enumerate(parameters):
        if parameter.kind is parameter.VAR_POSITIONAL:
            yield f"{name}(*)"
        elif parameter.kind is parameter.VAR_KEYWORD:
            yield f"{name}(**)"
        else:
            if parameter.kind is not parameter.KEYWORD_ONLY:
                yield f"{name}({position}: {parameter.name})"
            if parameter.kind is not parameter.POSITIONAL_ONLY:
                yield f"{name}({parameter.name}=)"
            if parameter.default is parameter.empty:
                required.append(parameter.name)
    yield f"{name} requires ({', '.join(required)})"


def describe_class(name, cls):
    for base in cls.__mro__[1:]:
        if base not in (object, typing.Generic) and not base.__name__.startswith("_"):
            yield f"{name} extends {base.__name__}"
    members = set()
    for owner in cls.__mro__:
        if owner.__module__.split(".")[0] == "lockd":
            members |= {*vars(owner), *getattr(owner, "__annotations__", {})}
            if "__init__" in vars(owner):  # attributes without an annotation in the class
                members |= set(re.findall(r"\bself\.(\w+)(?:: [^=\n]+)? = ", inspect.getsource(owner.__init__)))
    for member in members:
        if member in PROTOCOLS or not member.startswith("_"):
            yield f"{name}.{member}"
            value = getattr(cls, member, None)
            if inspect.isfunction(value) and f"{name}.{member}" not in NOT_CALLED:
                yield from describe_call(f"{name}.{member}", value)


def describe(name):
    value = getattr(lockd, name)
    yield name
    if inspect.isclass(value):
        yield from describe_class(name, value)
    elif inspect.isfunction(value):
        yield from describe_call(name, value)


for export in lockd.__all__:
    for line in describe(export):
        print("python", line)
