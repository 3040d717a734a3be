"""A Kafka-compatible broker for tests. Start one with `Broker`, or with the pytest fixture `kafka_broker`."""

from ._broker import Broker
from ._types import BrokerError, Description, Node, Security, Topic

__all__ = ["Broker", "BrokerError", "Description", "Node", "Security", "Topic"]
