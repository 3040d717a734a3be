"""The fixtures, seen in the reports of an inner run of pytest. Needs `-p pytester`."""

from __future__ import annotations

import pytest


def run(pytester: pytest.Pytester, source: str, *args: str) -> pytest.RunResult:
    pytester.makepyfile(source)
    return pytester.runpytest_subprocess("--strict-markers", "-W", "error", *args, timeout=300)


def test_the_closest_marker_decides_each_option(pytester: pytest.Pytester) -> None:
    run(pytester, """
        import pytest
        pytestmark = pytest.mark.kafka_broker(nodes=2, topics=["outer"])

        @pytest.mark.kafka_broker(topics=["inner"])
        @pytest.mark.parametrize("again", [1, 2])
        def test(kafka_broker, again):
            assert len(kafka_broker.nodes) == 2 and kafka_broker.leader("inner")
            kafka_broker.create_topic("outer")
    """).assert_outcomes(passed=2)


@pytest.mark.parametrize("args", [(), ("-n", "2")], ids=["alone", "xdist"])
def test_a_failure_shows_the_log_of_its_own_test(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, args: tuple[str, ...]) -> None:
    monkeypatch.setenv("OTTLA_LOG", "info")
    result = run(pytester, """
        import pytest

        @pytest.fixture
        def broken(kafka_broker):
            kafka_broker.create_topic("in-a-fixture")
            raise RuntimeError

        def test_passes(kafka_broker_session):
            kafka_broker_session.create_topic("in-another-test")

        def test_shared(kafka_broker_session):
            kafka_broker_session.create_topic("in-the-session")
            assert False

        def test_setup(broken):
            pass

        def test_without_a_broker():
            assert False
    """, "--tb=short", *args)
    result.assert_outcomes(passed=1, failed=2, errors=1)
    result.stdout.fnmatch_lines(["*Captured log of kafka_broker -*", "*in-a-fixture*", "*Captured log of kafka_broker_session -*", "*in-the-session*"])
    result.stdout.no_fnmatch_line("*in-another-test*")
    assert result.stdout.str().count("Captured log of") == 2


def test_each_worker_has_one_shared_broker(pytester: pytest.Pytester) -> None:
    pytester.makeconftest("""
        import pytest

        @pytest.fixture(scope="session")
        def kafka_broker_session_options():
            return {"topics": ["shared"]}
    """)
    run(pytester, """
        import pathlib, pytest

        @pytest.mark.parametrize("number", range(8))
        def test(kafka_broker_session, worker_id, number):
            assert kafka_broker_session.leader("shared") == 1
            pathlib.Path(f"{worker_id}-{kafka_broker_session.pid}.seen").touch()
    """, "-n", "2").assert_outcomes(passed=8)
    assert sorted(path.name[:3] for path in pytester.path.glob("*.seen")) == ["gw0", "gw1"]


@pytest.mark.parametrize("arguments, cause", [
    ("settings={'num.partitons': 1}", "The broker did not start: *num.partitons*"),
    ("node=3", "*unexpected keyword argument 'node'*"),
    ("3", "*takes only keyword arguments*"),
], ids=["setting", "name", "position"])
def test_a_wrong_marker_gives_one_line(pytester: pytest.Pytester, arguments: str, cause: str) -> None:
    result = run(pytester, f"import pytest\n@pytest.mark.kafka_broker({arguments})\ndef test(kafka_broker): pass")
    result.assert_outcomes(errors=1)
    result.stdout.fnmatch_lines(["*ERROR at setup of test*", cause, "=*"], consecutive=True)


def test_options_that_would_be_ignored_fail_the_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(test_second_module="""
        import pytest

        @pytest.fixture(scope="session")
        def kafka_broker_session_options():
            return {"nodes": 3}

        def test(kafka_broker_session):
            pass
    """)
    result = run(pytester, """
        import pytest

        @pytest.mark.kafka_broker(nodes=3)
        def test(kafka_broker_session):
            pass
    """)
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(["The marker kafka_broker does not apply to kafka_broker_session*", "kafka_broker_session runs with other options*"])
