"""Timed HTTP requests to a node, with a check of the responses."""

from __future__ import annotations

from collections.abc import Sequence

from ..http_load import responses
from .load import Sample, expect, timed
from .stage import Site


def requesting(site: Site, address: str, requests: Sequence[bytes], connections: int, marker: bytes, wanted: int) -> Sample:
    """Times the requests, whose responses together must have the wanted number of markers. The CPU time is the node's."""

    def send() -> None:
        expect(f"the count of {marker.decode()} in the responses", sum(it.count(marker) for it in responses(address, requests, connections)), wanted)

    return timed(send, [site.node.pid])
