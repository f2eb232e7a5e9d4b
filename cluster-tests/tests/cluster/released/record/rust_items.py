"""Writes Rust that uses the public items of a source file with their signatures, and so compiles only while all exist.

Reads sources as rustfmt lays them out.
"""

import re
from collections.abc import Iterator
from pathlib import Path

FUNCTION = r"pub ((?:const |async )*)fn (\w+)(.*?) \{$"


def code_of(file: Path) -> str:
    """The text without its tests and comments."""
    return re.sub(r"^ *//.*\n", "", file.read_text(encoding="utf-8").split("#[cfg(test)]")[0], flags=re.MULTILINE)


def needed_imports(text: str, uses: list[str]) -> list[str]:
    types_and_modules = set(re.findall(r"\b[A-Z]\w*|\w+(?=::)", " ".join(uses)))
    return [f"{path}::{name}" for path, name in imports(text, "use") if name.split()[-1] in types_and_modules]


def imports(text: str, keyword: str) -> Iterator[tuple[str, str]]:
    for path, names in re.findall(rf"^{keyword} ([\w:]+)::(\{{.*?\}}|\w+);", text, re.MULTILINE | re.DOTALL):
        yield from ((path, name.strip()) for name in names.strip("{}").split(",") if name.strip())


def items(text: str) -> Iterator[str]:
    both = re.MULTILINE | re.DOTALL
    for name, kind in re.findall(r"^pub const (\w+): (.*?) =", text, both):
        yield f"const _: {kind} = released::{name};"
    for name, kind in re.findall(r"^pub type (\w+) = (.*?);", text, both):
        yield f"const _: fn(released::{name}) -> {kind} = |it| it;"
    types = re.findall(r"^pub (?:struct|enum) (\w+)", text, re.MULTILINE)
    yield from (f"use released::{name} as _;" for name in types)
    for name, body in re.findall(r"^pub struct (\w+) \{$(.*?)^\}", text, both):
        for field, kind in re.findall(r"^    pub (\w+): (.*),$", body, re.MULTILINE):
            yield f"const _: fn(&{name}) -> &{kind} = |it| &it.{field};"
    for name, body in re.findall(r"^pub enum (\w+) \{$(.*?)^\}", text, both):
        for variant in re.findall(r"^    ([A-Z]\w*)", body, re.MULTILINE):
            yield f"const _: fn({name}) -> bool = |it| matches!(it, {name}::{variant} {{ .. }});"
    for found in re.findall("^" + FUNCTION, text.replace("\n{\n", " {\n"), both):
        yield call("released", *found)
    for number, (generics, name, body) in enumerate(re.findall(r"^impl(<\w+>|) (\w+)\1 \{$(.*?)^\}", text, both)):
        methods = re.findall("^    " + FUNCTION, body.replace("\n    {\n", " {\n"), both)
        if methods:
            yield f"struct Methods{number}{generics}({name}{generics});"
            yield f"impl{generics} Methods{number}{generics} {{"
            yield from ("    " + re.sub(r"\bSelf\b", name + generics, call(name, *found)) for found in methods)
            yield "}"


def call(owner: str, qualifiers: str, name: str, signature: str) -> str:
    """A function with the same signature that calls the released one."""
    signature = " ".join(signature.split()).replace("( ", "(").replace(", )", ")")
    parameters = signature.split(" where ")[0]
    receiver = re.search(r"\((&(?:'\w+ )?(mut )?)?(?:mut )?self\b", parameters)
    arguments = re.findall(r"\b([a-z_]\w*): ", parameters)
    if receiver and not receiver[1] and "const" in qualifiers:
        # A constant function cannot take the wrapper apart.
        signature = signature.replace(receiver[0], "(it: Self", 1)
        arguments.insert(0, "it")
    elif receiver:
        arguments.insert(0, ("&" + (receiver[2] or "") if receiver[1] else "") + "self.0")
    wait = ".await" if "async" in qualifiers else ""
    return f"{qualifiers}fn {name}{signature} {{ {owner}::{name}({', '.join(arguments)}){wait} }}"
