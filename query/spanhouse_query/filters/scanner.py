"""Reader of conditions as people type them, which gives the grammar the tokens of their regular form.

For example, `-a b:(1 OR 2)` becomes `not a and (b : 1 or b : 2)`. Text that is no condition is left to the lexer, so
that a mistyped filter gets an error instead of an empty result. `pasted_text` then recognizes messages among those.
"""

import json
import re
from dataclasses import replace
from itertools import pairwise

from spanhouse_query.filters.condition_syntax import Scan, keyword, scan_comparison, scan_pair
from spanhouse_query.filters.lexer import FILTER, QUOTES, Token
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.pasted_text import is_sentence
from spanhouse_query.filters.plain_text import WORD, continues_sentence, is_negative_phrase
from spanhouse_query.filters.search import Reading, Search
from spanhouse_query.filters.subject import LOG, SPAN
from spanhouse_query.trace_ids import parse_trace_id

_CONNECTIVE = re.compile(r"""(?P<and>&&|and(?![^\s("'{]))|(?P<or>\|\||or(?![^\s("'{]))""", re.IGNORECASE)
_NOT = re.compile(r"""(not)(?:\s+|(?=[("{]))""", re.IGNORECASE)
_SIGN = re.compile(rf"[-+](?=[^\W\d]|[@/(*{QUOTES}])|!\s*(?=[\w@/(*{QUOTES}])")
_NEGATIVE_NUMBER = re.compile(r"-[1-5]\d\d")
_EMPTY_PAIR = re.compile(r"\w++=(?=\s+\w+=)")  # as in the line `user= host=a`
_NEXT_WORD = re.compile(r"\s*(\S*)")
_FOLLOWING_WORD = re.compile(r"\s+(?!(?:and|or|not)\b)\w+", re.IGNORECASE)
_WILDCARD = re.compile(r".(?:[\w./:@-]*\*[\w./:@*-]*|\*.*|.*\*).")
_SPACE = re.compile(r"\s*")
_UNQUOTED_PART = re.compile(r'[^"(){}]{1,512}?(?<!\s)(?=\s*+(?:\Z|[)}])|\s++(?:and|or)(?![^\s(]))', re.IGNORECASE)
_RESERVED = {"trace.duration", "trace.spans", "trace.errors", "trace.services", "and", "or", "not"}
# Includes operators of other languages, whose users need the list of ours.
_OPERATORS = {"in", "exists", "has", "like", "contains", "equals", "eq", "between"}
INNERMOST = "innermost("
_SINGLE_WORD_FIELDS = ("service", "kind", "status", "severity", "trace_id", "span_id")


def scan(search: Search) -> Tokens:
    """Return the tokens of a filter, and record its readings. Raises FilterError for invalid ones."""
    return Tokens(search.text, replace(FILTER, scan_at=_Scanner(search).scan_at))


class _Scanner:
    """A part is the text between two connectives. Its terms are words and conditions, which must all be true."""

    def __init__(self, search: Search) -> None:
        self._search = search
        self._text = search.text
        self._part_start = 0
        self._sentences: dict[int, bool] = {}
        self._follows_connective = False
        self._term: list[Token] = []
        self._word = Token("end", "", 0)  # the last plain word of the part, or an empty one

    def scan_at(self, text: str, position: int, tokens: list[Token]) -> int:
        self._text = text
        if text[position].isspace():
            return position
        if connective := _CONNECTIVE.match(text, position):
            tokens.append(Token("name", connective.lastgroup or "", position))
            self._part_start, self._follows_connective = connective.end(), True
            self._word = Token("end", "", position)
            return connective.end()
        last = tokens[-1] if tokens else keyword("(", 0)
        if last.text == "{":
            self._part_start, self._follows_connective = position, True
        is_first = last.kind in ("name", "sign") and last.text in ("and", "or", "not", "(", "{")
        is_after_term = text[position - 1].isspace() and (last.text == ")" or [last] == self._term[-1:])
        if not is_first and not (is_after_term and self._search.has_plain_text):
            return position
        term = self._scan_term(position, is_first=is_first)
        if term is None:
            return position
        if not is_first:
            self._check_continuation(term.tokens[0])
            tokens.append(keyword("and", position))
        tokens += term.tokens
        self._term = term.tokens
        self._check_values(term.tokens)
        self._follows_connective &= term.tokens[-1].text in ("(", "not")
        return term.end

    def _scan_term(self, start: int, *, is_first: bool) -> Scan | None:
        if self._search.has_plain_text and is_first and (trace_id := self._scan_trace_id(start)):
            return trace_id
        if negation := _NOT.match(self._text, start):
            return self._scan_not(negation, is_first=is_first)
        if sign := _SIGN.match(self._text, start):
            self._search.guesses.append(Token("plain", sign[0], start))
            if sign[0] == "+":
                return self._scan_operand(sign.end(), is_first=False)
            return self._scan_negation(sign, self._scan_operand(sign.end(), is_first=False))
        term = self._scan_operand(start, is_first=is_first)
        if term and _is_word(term):
            self._word = term.tokens[0]
            if _NEGATIVE_NUMBER.fullmatch(self._word.text):
                alternative = self._search.replace(start, term.end, f'not "{self._word.text[1:]}"')
                self._search.readings.append(Reading(f"{self._word.text} was searched as text", alternative))
        return term

    def _scan_operand(self, start: int, *, is_first: bool) -> Scan | None:
        if self._text.startswith("(", start):
            return Scan([keyword("(", start)], start + 1)
        if self._text.startswith(INNERMOST, start) and self._search.subject is SPAN and not self._search.is_exact:
            return Scan([Token("sign", INNERMOST, start), keyword("(", start)], start + len(INNERMOST))
        if self._search.has_plain_text and (empty := _EMPTY_PAIR.match(self._text, start)):
            return Scan([Token("plain", _quote(empty[0]), start)], empty.end())
        if comparison := scan_comparison(self._text, start, self._search.subject, is_first=is_first):
            return None if self._is_in_sentence(comparison) else comparison
        if not self._search.has_plain_text:
            return None
        if pair := scan_pair(self._text, start, self._search.subject, is_exact=self._search.is_exact):
            return pair
        word = WORD.match(self._text, start)
        if word is None or word[0].lower() in _RESERVED:
            return None
        following = _NEXT_WORD.match(self._text, word.end())
        is_name = word[0].lower() in self._search.subject.fields or (following and following[1].lower() in _OPERATORS)
        return None if is_first and is_name else Scan([Token("plain", word[0], start)], word.end())

    def _scan_not(self, negation: re.Match[str], *, is_first: bool) -> Scan | None:
        """Read `not` as a word of a message, or as the negation of what follows it."""
        start, search = negation.start(), self._search
        is_explicit = is_first and self._follows_connective
        is_repeated = _NOT.match(self._text, negation.end()) is not None
        operand = None if is_repeated else self._scan_negated(negation.end(), is_first, is_explicit)
        as_word = Scan([Token("plain", negation[1], start)], negation.end(1))
        if self._word.text and continues_sentence(self._text[:start].rsplit(maxsplit=1)[-1]):
            return as_word
        if operand is None or not _is_word(operand, is_quoted=False):
            self._follows_connective |= operand is None
            return self._scan_negation(negation, operand or Scan([], negation.end()), is_ambiguous=not is_first)
        word, words = operand.tokens[0].text, self._scan_words(operand)
        if not is_explicit and is_negative_phrase(negation[1], word):
            alternative = search.replace(start, operand.end, f"not {_quote(word)}")
            search.readings.append(Reading(f"{negation[1]} {word} was searched as text", alternative))
            self._word = operand.tokens[0]
            return Scan([*as_word.tokens, keyword("and", start), *operand.tokens], operand.end)
        if words.end == operand.end:
            return self._scan_negation(negation, operand, is_ambiguous=not is_explicit)
        phrase = self._text[negation.end() : words.end]
        if is_explicit:
            alternative = search.replace(start, operand.end, f"not {_quote(word)} and")
            search.readings.append(Reading(f"not applies to all of {phrase}", alternative))
            return Scan([keyword("not", start), *words.tokens], words.end)
        alternative = search.replace(start, words.end, f"not ({phrase})")
        search.readings.append(Reading(f"{negation[1]} applies only to {word}", alternative))
        return self._scan_negation(negation, operand)

    def _scan_negated(self, start: int, is_first: bool, is_explicit: bool) -> Scan | None:
        """Read what follows `not`. A leading one can precede `user exists`, but also a word such as `service`."""
        condition = scan_comparison(self._text, start, self._search.subject, is_first=True) if is_first else None
        return condition or self._scan_operand(start, is_first=is_explicit)

    def _scan_words(self, first: Scan) -> Scan:
        """Read the unquoted words that follow a word, and put all in parentheses."""
        tokens, end = list(first.tokens), first.end
        while (space := _SPACE.match(self._text, end)) and space[0]:
            is_sign = _SIGN.match(self._text, space.end()) is not None
            term = None if is_sign else self._scan_operand(space.end(), is_first=False)
            if term is None or not _is_word(term, is_quoted=False):
                break
            tokens += [keyword("and", end), *term.tokens]
            end = term.end
        return Scan([keyword("(", end), *tokens, keyword(")", end)], end)

    def _scan_negation(self, sign: re.Match[str], operand: Scan | None, *, is_ambiguous: bool = True) -> Scan | None:
        if operand is None:
            return None
        start, previous = sign.start(), self._word
        source = self._text[start : operand.end]
        tokens = [keyword("not", start), *operand.tokens]
        if _is_word(operand, is_quoted=False) and is_ambiguous:
            message = f"{source} was read as a negation"
            self._search.readings.append(Reading(message, self._search.replace(start, operand.end, _quote(source))))
            self._search.guesses.append(Token("plain", source, start))
        is_condition = any(self._search.subject.find_field(token.text) for token in tokens if token.kind == "name")
        following = _FOLLOWING_WORD.match(self._text, operand.end)
        if is_condition or tokens[-1].text in ("(", "not") or not is_ambiguous or not (previous.text or following):
            return Scan(tokens, operand.end)
        # A pasted `java -jar` must still find its line.
        self._word = Token("plain", source, start)
        end = following.end() if following and not previous.text else operand.end
        phrase = Token("plain", _quote(self._text[previous.position if previous.text else start : end]), start)
        return Scan([keyword("(", start), *tokens, keyword("or", start), phrase, keyword(")", start)], operand.end)

    def _scan_trace_id(self, start: int) -> Scan | None:
        """Read an id with a name, such as `traceparent: 00-…` or `Root=1-…`. Spans do not contain the name."""
        part = _UNQUOTED_PART.match(self._text, start)
        if part is None or " = " in part[0] or not re.search(r"[=\s]", part[0]) or not parse_trace_id(part[0]):
            return None
        whole, last_word = (Token("plain", _quote(text), start) for text in (part[0], part[0].split()[-1]))
        either = [keyword("(", start), whole, keyword("or", start), last_word, keyword(")", start)]
        return Scan([whole] if whole == last_word else either, part.end())

    def _is_in_sentence(self, comparison: Scan) -> bool:
        """Return whether a comparison is a part of a message, as in `rpc error: the code = 5`."""
        name, operator, *_ = comparison.tokens
        is_pair = self._search.subject is LOG and self._text.startswith("=", name.end)
        if not self._word.text or (is_pair and name.text not in LOG.fields):  # such a pair is also found as text
            return False
        if self._part_start not in self._sentences:  # the first operator decides
            self._sentences[self._part_start] = is_sentence(self._text[self._part_start : operator.position])
        return self._sentences[self._part_start]

    def _check_values(self, tokens: list[Token]) -> None:
        """Raise FilterError for several values that are written as one, and record wildcards in quotes."""
        field = self._search.subject.find_field(next((token.text for token in tokens if token.kind == "name"), ""))
        for sign, value in pairwise(tokens):
            if sign.text not in ("=", "!=", ":", "(", ","):
                continue
            if value.kind == "word" and field in ("service", "severity") and re.search("[,|]", value.text):
                raise value.error("one value", hint=f"write {field} in (a, b)")
            if value.kind == "word" and sign.text == ":" and re.fullmatch(r"\d+\.\.\d+", value.text):
                raise value.error("one value", hint="write a range as [1 TO 9]")
            if value.kind == "string" and field != "pattern" and _WILDCARD.fullmatch(value.text):
                self._search.quoted_wildcards.append(value)

    def _check_continuation(self, token: Token) -> None:
        """Raise FilterError for a word that may be the rest of a value, as in `operation = GET /cart`."""
        if len(self._term) != 3 or token.kind != "plain" or token.text[0] in QUOTES:
            return
        name, operator, value = self._term
        field = self._search.subject.find_field(name.text)
        is_open = field in ("operation", "pattern") or value.position > operator.end
        if value.kind == "word" and operator.text != ":" and is_open and field not in _SINGLE_WORD_FIELDS:
            raise token.error("and", "or", "the end", hint="put a value with spaces in quotes")


def _is_word(term: Scan, *, is_quoted: bool = True) -> bool:
    """Return whether a term is plain text. is_quoted: whether it may be a string."""
    is_plain = [token.kind for token in term.tokens] == ["plain"]
    return is_plain and (is_quoted or term.tokens[0].text[0] not in QUOTES)


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)
