"""The pytest fixtures `kafka_broker` and `kafka_broker_session`. pytest loads this module through its entry point."""

from __future__ import annotations

import contextlib
from collections.abc import Generator, Iterator, Mapping
from typing import Any

import pytest

from ._broker import Broker
from ._log import Log
from ._types import BrokerError

_PER_TEST, _SESSION, _SESSION_OPTIONS = "kafka_broker", "kafka_broker_session", "kafka_broker_session_options"
_PLUGIN = "ottla-brokers"
# The length of the log's end that a report shows.
_LOG_BYTES = 64 * 1024


class _Brokers:
    """The brokers of one pytest process, and the hooks that need them."""

    def __init__(self) -> None:
        # Each fixture's log, and its size when the current test began.
        self.logs: dict[str, tuple[Log, int]] = {}
        self.session_options: Mapping[str, Any] = {}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self.logs = {name: (log, log.size()) for name, (log, _) in self.logs.items() if name == _SESSION}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_call(self, item: pytest.Item) -> None:
        """Fails a test whose options would have no effect."""
        fixtures = getattr(item, "funcargs", {})
        if _SESSION not in fixtures:
            return
        if _PER_TEST not in fixtures and any(marker.name == _PER_TEST for marker in item.own_markers):
            pytest.fail(f"The marker {_PER_TEST} does not apply to {_SESSION}. Override the fixture {_SESSION_OPTIONS}.", pytrace=False)
        if fixtures.get(_SESSION_OPTIONS, self.session_options) != self.session_options:
            pytest.fail(f"{_SESSION} runs with other options. Override {_SESSION_OPTIONS} once, in the top conftest.py.", pytrace=False)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any]:
        report = (yield).get_result()
        if not report.failed:
            return
        for name, (log, start) in self.logs.items():
            if name == _PER_TEST or name in getattr(item, "fixturenames", ()):
                shown = max(start, log.size() - _LOG_BYTES)
                omitted = f"[{shown - start} earlier bytes are left out]\n" if shown > start else ""
                text = log.read(shown).decode(errors="replace") or "[nothing was logged during this test]"
                report.sections.append((f"Captured log of {name}", omitted + text))


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", f"{_PER_TEST}(**options): the arguments of ottla.Broker for the fixture {_PER_TEST}")
    config.pluginmanager.register(_Brokers(), _PLUGIN)


@pytest.fixture
def kafka_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A new broker for this test. `@pytest.mark.kafka_broker(nodes=3, ...)` takes the arguments of `ottla.Broker`."""
    options: dict[str, Any] = {}
    # The order is module, class, function, so that the closest marker decides each option.
    for marker in reversed(list(request.node.iter_markers(_PER_TEST))):
        if marker.args:
            pytest.fail(f"The marker {_PER_TEST} takes only keyword arguments, such as nodes=3.", pytrace=False)
        options.update(marker.kwargs)
    yield from _serve(request.config, _PER_TEST, options)


@pytest.fixture(scope="session")
def kafka_broker_session_options() -> Mapping[str, Any]:
    """The arguments of `ottla.Broker` for `kafka_broker_session`. Override this fixture in the top conftest.py."""
    return {}


@pytest.fixture(scope="session")
def kafka_broker_session(request: pytest.FixtureRequest, kafka_broker_session_options: Mapping[str, Any]) -> Iterator[Broker]:
    """One broker for the whole run. Under pytest-xdist, each worker has its own."""
    _brokers(request.config).session_options = kafka_broker_session_options
    yield from _serve(request.config, _SESSION, kafka_broker_session_options)


def _brokers(config: pytest.Config) -> _Brokers:
    brokers = config.pluginmanager.get_plugin(_PLUGIN)
    assert isinstance(brokers, _Brokers)
    return brokers


def _serve(config: pytest.Config, fixture: str, options: Mapping[str, Any]) -> Iterator[Broker]:
    with _without_traceback():
        broker = Broker(**options).start()
    assert broker._log
    _brokers(config).logs[fixture] = (broker._log, 0)
    yield broker
    with _without_traceback():
        broker.stop()


@contextlib.contextmanager
def _without_traceback() -> Iterator[None]:
    """Reports an error as its message alone, since the frames are all this package's."""
    try:
        yield
    except (BrokerError, TypeError) as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
