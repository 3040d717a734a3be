"""`forward.py PORT HOST TARGET` forwards connections to a loopback port to HOST:TARGET, until standard input ends."""

import asyncio
import contextlib
import sys


async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    with contextlib.closing(sink):
        while data := await source.read(1 << 16):
            sink.write(data)
            await sink.drain()


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    # The client learns of an error when its connection closes.
    with contextlib.closing(writer), contextlib.suppress(OSError):
        answers, requests = await asyncio.open_connection(sys.argv[2], int(sys.argv[3]))
        await asyncio.gather(copy(reader, requests), copy(answers, writer))


async def main() -> None:
    await asyncio.start_server(forward, "127.0.0.1", int(sys.argv[1]))
    print(flush=True)
    await asyncio.to_thread(sys.stdin.read)


if __name__ == "__main__":
    asyncio.run(main())
