"""Finds the places of a C++ file at which a small change makes a mutant, and writes the file with such changes.

It reads tokens and no syntax tree, and relies on the layout of clang-format: a binary operator stands between spaces,
and the bracket of a template does not. Some changes do not compile; the callers take them back.
"""
import dataclasses
import re

TOKEN = re.compile(r"""
    (?P<space>\s+|//[^\n]*|/\*.*?\*/)
  | (?P<directive>^\#(?:[^\n\\]|\\.|\\\n)*)
  | (?P<text>(?:u8|[uUL])?R"(?P<mark>[^(\s]*)\(.*?\)(?P=mark)"|(?:u8|[uUL])?"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)+')
  | (?P<number>\d(?:(?<=[eE])[-+]|'?[\w.])*)
  | (?P<name>[A-Za-z_]\w*)
  | (?P<symbol><=>|<<=|>>=|\.\.\.|->\*|::|->|\+\+|--|<<|>>|<=|>=|==|!=|&&|\|\||[-+*/%^&|]=|.)
""", re.VERBOSE | re.DOTALL | re.MULTILINE)

ON = "\0"
OPPOSITES = {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "=="}
OPENING = {"(": ")", "[": "]", "{": "}"}
CLOSING = set(OPENING.values())
ASSIGNMENTS = {"=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
# An operand ends where an operator of lower precedence stands.
ENDS_LOGICAL = {",", ";", "?", ":", "return", "throw", "co_return"} | ASSIGNMENTS
ENDS_COMPARISON = ENDS_LOGICAL | {"&&", "||"}
WHOLE_NUMBER = re.compile(r"(\d[\d']*)(U|UL|ULL|L|ns|us|ms|s|min|h)?")
BLOCKS = {"if", "else", "for", "while", "do", "switch", "case", "default", "try", "catch"}
BEFORE_BODY = {")", "const", "noexcept", "override", "final", "else", "do", "try", "mutable"}
# Statements that begin with one of these are no expressions, or must stay for the file to compile.
NO_EXPRESSION = set("""return throw if else for while do switch case default break continue goto try catch using namespace
    template typename class struct enum union public protected private friend static constexpr constinit
    const auto extern inline virtual explicit operator static_assert typedef requires concept co_return
    delete""".split())
COMPILE_TIME = {"constexpr", "static_assert", "requires", "concept", "template", "enum", "using", "operator", "case"}


@dataclasses.dataclass(frozen=True)
class Token:
    kind: str
    text: str
    start: int
    end: int


@dataclasses.dataclass(frozen=True)
class Change:
    """Replaces the text between `start` and `end`. In `replacement`, `ON` stands for "the mutant is active"."""
    rule: str
    start: int
    end: int
    replacement: str
    line: int
    before: str  # for people
    after: str


def tokens_of(text):
    return [Token(match.lastgroup if match.lastgroup != "mark" else "text", match[0], match.start(), match.end())
            for match in TOKEN.finditer(text)
            if match.lastgroup not in ("space", "directive")]


class Source:
    def __init__(self, text):
        self.text = text
        self.tokens = tokens_of(text)
        self.partner = {}  # of each bracket
        self.in_function = [False] * len(self.tokens)
        self.returns_nothing = [False] * len(self.tokens)
        self.statement = [0] * len(self.tokens)  # the first token of the statement of each token
        self._read_structure()

    def _read_structure(self):
        opened = []
        functions = [False]
        without_result = [False]  # for each open function or block: `return;` may stand in it
        first = 0
        for index, token in enumerate(self.tokens):
            if token.text in OPENING and token.kind == "symbol":
                opened.append(index)
                if token.text == "{":
                    before = self.tokens[index - 1].text if index else ""
                    is_body = before in BEFORE_BODY or (functions[-1] and before in {";", "{", "}", ":"})
                    header = {each.text for each in self.tokens[first:index]}
                    is_type = bool(header & {"class", "struct", "enum", "namespace", "union"}) and ")" not in header
                    functions.append((is_body or functions[-1]) and not is_type)
                    is_block = not header or self.tokens[first].text in BLOCKS
                    without_result.append(without_result[-1] if is_block else "void" in header and "[" not in header)
            self.in_function[index] = functions[-1]
            self.returns_nothing[index] = without_result[-1]
            self.statement[index] = first
            if token.text in CLOSING and token.kind == "symbol" and opened:
                self.partner[opened[-1]] = index
                self.partner[index] = opened.pop()
                if token.text == "}" and len(functions) > 1:
                    functions.pop()
                    without_result.pop()
            in_parentheses = bool(opened) and self.tokens[opened[-1]].text != "{"
            if token.text in {";", "{", "}"} and token.kind == "symbol" and not in_parentheses:
                first = index + 1

    def piece(self, first, last):
        """The text from one token to another, both included."""
        return self.text[self.tokens[first].start:self.tokens[last].end]

    def operand_before(self, index, ends):
        """The first token of the operand to the left of an operator."""
        at = index - 1
        while at >= 0:
            text = self.tokens[at].text
            if text in CLOSING and at in self.partner:
                at = self.partner[at]
            elif text in OPENING or text in ends:
                break
            at -= 1
        return at + 1

    def operand_after(self, index, ends):
        """The last token of the operand to the right of an operator."""
        at = index + 1
        while at < len(self.tokens):
            text = self.tokens[at].text
            if text in OPENING and at in self.partner:
                at = self.partner[at]
            elif text in CLOSING or text in ends:
                break
            at += 1
        return at - 1

    def is_spaced(self, index):
        token = self.tokens[index]
        return self.text[token.start - 1].isspace() and self.text[token.end:token.end + 1].isspace()

    def is_compile_time(self, index):
        return any(each.text in COMPILE_TIME for each in self.tokens[self.statement[index]:index])

    def change(self, rule, first, last, replacement, after=None):
        before = self.piece(first, last)
        start = self.tokens[first].start
        return Change(rule, start, self.tokens[last].end, replacement, self.text.count("\n", 0, start) + 1, before,
                      after if after is not None else replacement)


def comparisons(source):
    """A comparison at its edge: `<` becomes `<=`. `==` becomes its opposite."""
    for index, token in enumerate(source.tokens):
        if token.text not in OPPOSITES or not source.in_function[index] or not source.is_spaced(index):
            continue
        if source.is_compile_time(index):
            continue
        first = source.operand_before(index, ENDS_COMPARISON)
        last = source.operand_after(index, ENDS_COMPARISON)
        if first >= index or last <= index:
            continue
        left, right = source.piece(first, index - 1), source.piece(index + 1, last)
        other = f"{left} {OPPOSITES[token.text]} {right}"
        yield source.change("comparison", first, last, f"({ON} ? ({other}) : ({source.piece(first, last)}))", other)


def conditions(source):
    """A part of a condition is left out, or a whole condition is negated."""
    for index, token in enumerate(source.tokens):
        if not source.in_function[index] or source.is_compile_time(index):
            continue
        if token.text in {"&&", "||"} and source.is_spaced(index):
            ends = ENDS_LOGICAL | {"&&", "||"}
            first, last = index + 1, source.operand_after(index, ends)
            if last < first:
                continue
            part = source.piece(first, last)
            changed = f"({ON} || ({part}))" if token.text == "&&" else f"(!{ON} && ({part}))"
            yield source.change("condition left out", first, last, changed, "true" if token.text == "&&" else "false")
        if token.text == "if" and source.tokens[index + 1].text == "(":
            first, last = index + 2, source.partner.get(index + 1, 0) - 1
            inside = [each.text for each in source.tokens[first:last + 1]]
            if last < first or "=" in inside or ";" in inside:
                continue
            part = source.piece(first, last)
            yield source.change("condition negated", first, last, f"{ON} != static_cast<bool>({part})", f"!({part})")


def statements(source):
    """A statement is left out, or a function without a result returns before it."""
    for index, token in enumerate(source.tokens):
        if not source.in_function[index] or source.statement[index] != index or token.text in NO_EXPRESSION:
            continue
        last = source.operand_after(index - 1, {";"}) + 1
        if last >= len(source.tokens) or source.tokens[last].text != ";" or last <= index + 1:
            continue
        part = source.piece(index, last)
        if re.match(r"[\w:]+(<.*>)?[&*]* +\w", part, re.DOTALL):  # a declaration
            continue
        yield source.change("statement left out", index, last, f"{{ if (!{ON}) {part} }}", "")
        if source.returns_nothing[index]:
            yield source.change("early return", index, index, f"if ({ON}) return; {token.text}",
                                f"return; {part}")


def constants(source):
    """A whole number is one too large."""
    for index, token in enumerate(source.tokens):
        if token.kind != "number" or not source.in_function[index] or source.is_compile_time(index):
            continue
        number = WHOLE_NUMBER.fullmatch(token.text)
        if not number:
            continue
        if source.tokens[index - 1].text == "<" or source.tokens[index + 1].text == ">":
            continue
        larger = f"{int(number[1].replace(chr(39), '')) + 1}{number[2] or ''}"
        yield source.change("constant", index, index, f"({ON} ? {larger} : {token.text})", larger)


def arguments(source):
    """Two arguments change places, or a value is copied and not reset."""
    for index, token in enumerate(source.tokens):
        if token.text != "(" or not source.in_function[index] or source.is_compile_time(index):
            continue
        if source.tokens[index - 1].kind != "name" or source.tokens[index - 1].text in NO_EXPRESSION | {"sizeof"}:
            continue
        middle = source.operand_after(index, {",", ";"}) + 1
        if source.tokens[middle].text != ",":
            continue
        last = source.operand_after(middle, {",", ";"})
        left, right = source.piece(index + 1, middle - 1), source.piece(middle + 1, last)
        if source.tokens[index - 1].text == "exchange":
            first = index - 3  # std :: exchange
            end = source.partner[index]
            yield source.change("reset forgotten", first, end, f"({ON} ? {left} : {source.piece(first, end)})", left)
        elif left != right and all(re.fullmatch(r"[A-Za-z_][\w.]*", each) for each in (left, right)):
            yield source.change("arguments swapped", index + 1, last,
                                f"{ON} ? {right} : {left}, {ON} ? {left} : {right}", f"{right}, {left}")


RULES = (comparisons, conditions, statements, constants, arguments)


def changes_of(text):
    source = Source(text)
    return sorted((change for rule in RULES for change in rule(source)), key=lambda each: (each.start, each.end))


def apply(text, numbered):
    """Writes changes, given as pairs of number and change, into a text. They must not overlap."""
    for number, change in sorted(numbered, key=lambda each: each[1].start, reverse=True):
        guarded = change.replacement.replace(ON, f"TROUPE_MUTANT({number})")
        lines = text.count("\n", change.start, change.end)
        if guarded.count("\n") != lines:  # The compiler's errors are traced to mutants by their lines.
            guarded += f"\n#line {change.line + lines}\n"
        text = text[:change.start] + guarded + text[change.end:]
    return text
