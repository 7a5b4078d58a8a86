"""Writes src/wcdn/generated from docs/openapi.json; with --check, says whether that is still to be done.

The description has one author, so only the shapes that it uses are known here. Another one ends the program.
"""

import json
import keyword
import re
import sys
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
API = HERE / "../../docs/openapi.json"
TO = HERE / "src/wcdn/generated"
FIRST = '"""{}\n\nWritten by generate.py from docs/openapi.json: change that, and run it.\n"""\n'

Schema = dict[str, Any]

PLAIN = {"string": "str", "boolean": "bool", "null": "None", "integer": "int", "number": "float"}

WIDTH = 100
"""Of a line, as ruff has it here."""

PAGE = '''
Item = TypeVar("Item")


class Page(TypedDict, Generic[Item]):
    """A page of a list."""

    items: list[Item]
    next: NotRequired[str | None]
    """What to send as `cursor` for the next page; None on the last one."""
'''


def main() -> None:
    api = json.loads(API.read_text("utf-8"))
    files = {
        "__init__.py": FIRST.format("What the API has."),
        "schemas.py": write_schemas(api["components"]["schemas"]),
        "operations.py": write_operations(api["paths"]),
    }
    if "--check" in sys.argv[1:]:
        if any(read(TO / name) != text for name, text in files.items()):
            sys.exit("the client is not that of docs/openapi.json; run libs/python/generate.py")
        return
    TO.mkdir(exist_ok=True)
    for name, text in files.items():
        (TO / name).write_text(text, "utf-8", newline="\n")


def read(file: Path) -> str | None:
    return file.read_text("utf-8") if file.exists() else None


def write_schemas(schemas: dict[str, Schema]) -> str:
    """What is sent and answered. What a dictionary has from another one comes after that."""
    written: dict[str, str] = {}

    def write(name: str) -> None:
        if name in written or name.startswith("Page_"):
            return
        for part in schemas[name].get("allOf", []):
            if "$ref" in part:
                write(part["$ref"].split("/")[-1])
        written[name] = declared(name, schemas[name])

    for name in schemas:
        write(name)
    head = (
        FIRST.format("What is sent and answered: dictionaries, with the names that JSON has.")
        + "\nfrom __future__ import annotations\n\n"
        + "from typing import Any, Generic, Literal, NotRequired, TypeAlias, TypedDict, TypeVar\n"
    )
    return "\n".join([head.rstrip("\n") + "\n", PAGE.strip("\n") + "\n", *written.values()])


def declared(name: str, schema: Schema) -> str:
    """A schema by its name: a dictionary, or another word for something else."""
    parts = schema.get("allOf", [schema])
    bases = [type_of(part) for part in parts if "$ref" in part]
    own = [part for part in parts if "$ref" not in part]
    if any("properties" not in part for part in own):
        return f"\n{name}: TypeAlias = {json.dumps(type_of(schema))}\n{doc(schema)}"
    fields = {field: its for part in own for field, its in part["properties"].items()}
    required = {field for part in own for field in part.get("required", [])}
    kinds = {
        field: type_of(its) if field in required else f"NotRequired[{type_of(its)}]"
        for field, its in fields.items()
    }
    if any(keyword.iskeyword(field) for field in fields):
        lines = [
            f'{comment(its, "        ")}        "{field}": "{kinds[field]}",\n'
            for field, its in fields.items()
        ]
        made = f'{name} = TypedDict(\n    "{name}",\n    {{\n{"".join(lines)}    }},\n)'
        return f"\n{made}\n{doc(schema)}"
    lines = [f"    {field}: {kinds[field]}\n{doc(its, '    ')}" for field, its in fields.items()]
    about = f"{doc(schema, '    ')}\n".removeprefix("\n")
    return f"\nclass {name}({', '.join(bases or ['TypedDict'])}):\n{about}{''.join(lines)}"


def write_operations(paths: dict[str, dict[str, Schema]]) -> str:
    """A method for each call."""
    calls = [
        operation(method.upper(), path, call)
        for path, methods in paths.items()
        for method, call in methods.items()
        # A WebSocket is another protocol. What it tells, a stream of events tells, too.
        if "101" not in call["responses"]
    ]
    return (
        FIRST.format("Every call of the API.")
        + "\nfrom collections.abc import Generator\nfrom typing import BinaryIO, Literal, overload\n\n"
        + "from ..calls import Calls, quoted\nfrom ..forms import Form\nfrom ..messages import Message\n"
        + "from ..pages import Pages\nfrom . import schemas as api\n\n\n"
        + 'class Operations(Calls):\n    """A method for each call, called as the API calls it."""\n'
        + "".join(calls)
    )


def operation(method: str, path: str, call: Schema) -> str:
    name, taken = snake(call["operationId"]), call.get("parameters", [])
    answers = answers_of(call)
    does, gives = answer(answers)
    sent = request(method, path, call, taken)
    made = listed(f"        return self.{does}", sent, "\n")
    if gives == "None":
        made = listed(f"        self.{does}", sent, "\n")
    elif does == "_call":
        # Of what JSON is, nothing is known until it is said.
        made = listed(f"        answer: {gives} = self._call", sent, "\n        return answer\n")
    others = [kind for kind in answers if kind != "application/json"]
    if "application/json" not in answers or not others:
        head = listed(f"    def {name}", takes(call, taken), f" -> {gives}:")
        return f"\n{head}\n{about(call, taken)}{made}"
    # The answer is what `format` says: JSON, or a file.
    head = listed(f"    def {name}", takes(call, taken), f" -> {gives} | BinaryIO:")
    return (
        overloaded(name, call, taken, gives, "json")
        + overloaded(name, call, taken, "BinaryIO", others[0].split("/")[-1])
        + f"\n{head}\n{about(call, taken)}"
        + '        if format not in (None, "json"):\n'
        + listed("            return self._open", sent, "\n")
        + made
    )


def overloaded(name: str, call: Schema, taken: list[Schema], gives: str, form: str) -> str:
    """A method as it is when it is asked for this form, of which JSON is meant if nothing is said."""
    said = {"schema": {"enum": [form]}, "required": form != "json"}
    chosen = [{**it, **said} if it["name"] == "format" else it for it in taken]
    return (
        f"\n    @overload\n{listed(f'    def {name}', takes(call, chosen), f' -> {gives}: ...')}\n"
    )


def request(method: str, path: str, call: Schema, taken: list[Schema]) -> list[str]:
    """What is sent, as arguments."""
    sent = [f'"{method}"', f'f"{placed(path)}"' if "{" in path else f'"{path}"']
    for place, argument in (("query", "query"), ("header", "headers")):
        pairs = [f'"{it["name"]}": {snake(it["name"])}' for it in taken if it["in"] == place]
        if pairs:
            sent.append(f"{argument}={{{', '.join(pairs)}}}")
    return [*sent, "body=body"] if "requestBody" in call else sent


def answers_of(call: Schema) -> dict[str, Schema]:
    """What a call is answered that is done, by its media type.

    The last status has most to tell: those before it are of calls that had nothing to do, or only asked.
    """
    done = [its.get("content", {}) for status, its in call["responses"].items() if status < "300"]
    return done[-1] if done else {}


def answer(answers: dict[str, Schema]) -> tuple[str, str]:
    """Who makes a call that is answered so, and what that gives."""
    if not answers:
        return "_call", "None"
    if "text/event-stream" in answers:
        return "_listen", "Generator[Message, None, None]"
    if "application/json" not in answers:
        return "_open", "BinaryIO"
    gives = type_of(answers["application/json"]["schema"], "api.")
    if gives.startswith("api.Page["):
        return "_list", gives.removeprefix("api.").replace("Page", "Pages", 1)
    return "_call", gives


def listed(begin: str, items: list[str], end: str) -> str:
    """Items between brackets: on one line, or on one each."""
    line = f"{begin}({', '.join(items)}){end}"
    if len(line.partition("\n")[0]) <= WIDTH:
        return line
    indent = " " * (len(begin) - len(begin.lstrip()))
    return f"{begin}(\n{''.join(f'{indent}    {item},{chr(10)}' for item in items)}{indent}){end}"


def takes(call: Schema, taken: list[Schema]) -> list[str]:
    """What is said in the path and the body comes by its place, all else by its name."""
    places = [f"{snake(it['name'])}: {said(it)}" for it in taken if it["in"] == "path"]
    if body := call.get("requestBody"):
        kind, content = next(iter(body["content"].items()))
        its = "Form" if kind == "multipart/form-data" else type_of(content["schema"], "api.")
        places.append(f"body: {its}" if body.get("required") else f"body: {optional(its)}")
    named = [
        f"{snake(it['name'])}: {said(it) if it.get('required') else optional(said(it))}"
        for it in taken
        if it["in"] != "path"
    ]
    return ["self", *places, *(["*"] if named else []), *named]


def said(parameter: Schema) -> str:
    """The type of a parameter. What is None is not sent, so none has it as a value."""
    return type_of(parameter["schema"], "api.").removesuffix(" | None")


def optional(kind: str) -> str:
    return f"{kind.removesuffix(' | None')} | None = None"


def about(call: Schema, taken: list[Schema]) -> str:
    """What there is to say of a call, and of what it takes."""
    notes = [
        f"- `{snake(it['name'])}`: {it['description']}" for it in taken if it.get("description")
    ]
    parts = [call.get("summary"), call.get("description"), "\n".join(notes)]
    return doc({"description": "\n\n".join(part for part in parts if part)}, "        ")


def type_of(schema: Schema, place: str = "") -> str:
    """A schema as a type; `place` is where names are."""
    if "$ref" in schema:
        name = schema["$ref"].split("/")[-1]
        if name.startswith("Page_"):
            return f"{place}Page[{place}{name.removeprefix('Page_')}]"
        return f"{place}{name}"
    if "enum" in schema:
        return f"Literal[{', '.join(json.dumps(it) for it in schema['enum'])}]"
    if "oneOf" in schema:
        return " | ".join(type_of(part, place) for part in schema["oneOf"])
    if "allOf" in schema:
        (only,) = schema["allOf"]
        return type_of(only, place)
    kinds = schema.get("type", [])
    kinds = [kinds] if isinstance(kinds, str) else kinds
    return " | ".join(one(kind, schema, place) for kind in kinds) or "Any"


def one(kind: str, schema: Schema, place: str) -> str:
    if kind == "array":
        return f"list[{type_of(schema['items'], place)}]"
    if kind == "object":
        values = schema.get("additionalProperties")
        return f"dict[str, {type_of(values, place) if values else 'Any'}]"
    return PLAIN[kind]


def placed(path: str) -> str:
    return re.sub(r"\{(.+?)\}", lambda it: f"{{quoted({snake(it[1])})}}", path)


def snake(name: str) -> str:
    """A name as Python has it."""
    words = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name.replace("-", "_")).lower()
    return f"{words}_" if keyword.iskeyword(words) else words


def doc(schema: Schema, indent: str = "") -> str:
    text = schema.get("description", "").strip().replace("\\", "\\\\")
    if not text:
        return ""
    first, *more = text.split("\n")
    # Quotes at either end would be those of the text.
    first = f" {first}" if first.startswith('"') else first
    lines = [first, *(f"{indent}{line}".rstrip() for line in more)]
    end = f"\n{indent}" if more else " " if text.endswith('"') else ""
    return f'{indent}"""{chr(10).join(lines)}{end}"""\n'


def comment(schema: Schema, indent: str) -> str:
    lines = schema.get("description", "").strip().splitlines()
    return "".join(f"{indent}# {line}\n" for line in lines)


if __name__ == "__main__":
    main()
