"""snippets.py [COMPILER FLAG...]: checks the syntax and the types of the C++ in the README and the guides.

Each block becomes the body of a function, a class or a namespace. All blocks are one unit, so a missing #include is not
noticed. Without a compiler, the unit is printed.
"""
import re
import subprocess
import sys
from pathlib import Path

from snippet_names import COMMON, OF_PAGE

ROOT = Path(__file__).resolve().parents[3]
# A block gets the wrapper of the first pattern that it contains.
WRAPPERS = [
    (r"^double operator\(\)", None),  # a list of alternatives
    (r"\.on_write = \[&", "void scope() { CODE }"),
    (r"^(int main|struct session {|void chat|TEST|troupe::(module|workload)_definition )",
     "namespace scope { CODE }"),
    (r"\[prices\]\(troupe::http", "void scope(troupe::service<order, double> prices) { CODE }"),
    (r"^troupe::keeper<delivery", "struct scope { void add_services() { CODE } };"),
    (r"^(troupe::task<[\w:]+> operator|void tick)", "struct scope { CODE };"),
    (r"^troupe::result<troupe::version_route>", "struct scope : troupe::version_router { CODE };"),
    (r"^feed_ =|addition_hook", "void scope(const troupe::module_context& node) { CODE }"),
    (r"^\.clients", "troupe::workload_definition workload{ CODE };"),
    (r"^\w.*co_await", "troupe::task<int> scope() { CODE co_return 0; }"),
    (r"^(.*\) )?return \w", "auto scope() { CODE }"),
    (r"", "void scope() { CODE }"),
]


def unit():
    includes, parts = {}, []
    for page in [ROOT / "README.md", *(page for folder in (".", "guides", "reference", "design")
                                       for page in sorted((ROOT / "docs" / folder).glob("*.md")))]:
        text = page.read_text("utf-8")
        if "```cpp" not in text:
            continue
        name = re.sub("[^a-z]", "_", str(page.relative_to(ROOT)).lower())  # A guide and a reference may share a stem.
        parts.append(f"namespace {name} {{ {OF_PAGE.get(page.stem, '')}")
        for block in re.finditer(r"^```cpp\n(.*?)^```", text, re.M | re.S):
            line = text.count("\n", 0, block.start(1)) + 1
            includes |= dict.fromkeys(re.findall(r"^#include <.*?>", block[1], re.M))
            code = re.sub(r"^#include.*|^ *\.\.\.$|(?<={) \.\.\. (?=})", "", block[1], flags=re.M)
            code = re.sub(r"^troupe::published<", r"static \g<0>", code, flags=re.M)  # a member, which a lambda may use
            wrapper = next(wrapper for pattern, wrapper in WRAPPERS if re.search(pattern, code, re.M))
            if wrapper:
                parts += [f"namespace line_{line} {{", wrapper.replace("CODE", f'\n#line {line} "{page}"\n{code}'), "}"]
        parts.append("}")
    return "\n".join([*includes, COMMON, *parts, ""])


if len(sys.argv) == 1:
    print(unit())
else:
    command = [*sys.argv[1:], "-std=c++23", "-fsyntax-only", "-w", "-x", "c++", "-"]
    sys.exit(subprocess.run(command, input=unit(), encoding="utf-8").returncode)
