"""The options of the broker that `kafka_broker_session` shares among the tests."""

import pytest


@pytest.fixture(scope="session")
def kafka_broker_session_options() -> dict[str, object]:
    return {"settings": {"auto.create.topics.enable": False}}
