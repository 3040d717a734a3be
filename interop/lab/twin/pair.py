"""Sends each request of a history to both servers, and judges the two results at once."""

from __future__ import annotations

from collections.abc import Callable

from . import allowed
from .allowed import Difference, Past
from .client import Client, Message, Side
from .report import Report


class Diverged(Exception):
    """The two states differ, so later results of this history would say nothing. The cause is in the report."""


class Pair:
    def __init__(self, name: str, ottla: Side, apache: Side, report: Report) -> None:
        self._name, self._report = name, report
        self.ottla, self.apache = Client(ottla), Client(apache)
        self.past = Past()
        self._trace: list[str] = []

    def both[T](self, action: Callable[[Client], T]) -> tuple[T, T]:
        return action(self.ottla), action(self.apache)

    def change(self, subject: str, request: Message, action: Callable[[Client], Message]) -> Message:
        """Compares the results of a request that changes state, and returns Apache Kafka's."""
        ottla, apache = self.both(action)
        self.require(subject, request, ottla, apache)
        return apache

    def read(self, subject: str, request: Message, action: Callable[[Client], Message]) -> None:
        """Compares the results of a request that changes nothing, so the history goes on after an unexpected difference."""
        self.compare(subject, request, *self.both(action))

    def require(self, subject: str, request: Message, ottla: Message, apache: Message) -> None:
        if not self.compare(subject, request, ottla, apache):
            raise Diverged

    def compare(self, subject: str, request: Message, ottla: Message, apache: Message) -> bool:
        """Whether the results are equal, or differ in an allowed way."""
        self._report.count(self._name)
        if ottla == apache:
            self.note(f"{subject} {request}: {apache}")
            return True
        difference = Difference(subject, request, ottla, apache)
        rule = allowed.rule_for(difference, self.past)
        self.note(f"{rule.name if rule else 'NOT ALLOWED'}: {difference}")
        if rule is None:
            self._report.reject(self._name, difference)
            return False
        self._report.allow(self._name, rule.name)
        if rule.ends_history:
            raise Diverged
        return True

    def cut_short(self, reason: str) -> None:
        """Ends a history whose further results would depend on timing."""
        self.note(f"cut short: {reason}")
        self._report.cut_short(self._name, reason)
        raise Diverged

    def note(self, line: str) -> None:
        self._trace.append(line)

    def pause(self) -> None:
        """Closes the connections, which a restart would break, and writes the trace."""
        self.both(Client.close)
        self._report.trace(self._name, self._trace)
        self._trace.clear()
