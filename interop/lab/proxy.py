"""A TCP connection that can be cut."""

import socket
import threading


class Proxy:
    """Forwards what comes to a free port of its own to another one, unless it is cut."""

    def __init__(self, target):
        self._target = target
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self._open, self._lock, self._is_cut = set(), threading.Lock(), False
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self):
        """Ends every connection, and lets none through."""
        with self._lock:
            self._is_cut = True
            connections, self._open = self._open, set()
        for connection in connections:
            _end(connection)

    def heal(self):
        with self._lock:
            self._is_cut = False

    def close(self):
        _end(self._listener)
        self.cut()

    def _target_for(self, client):
        return self._target

    def _accept(self):
        while True:
            try:
                client, _ = self._listener.accept()
            except OSError:
                return
            try:
                server = socket.create_connection(("127.0.0.1", self._target_for(client)), timeout=5)
            except OSError:
                _end(client)
                continue
            server.settimeout(None)
            with self._lock:
                is_cut = self._is_cut
                if not is_cut:
                    self._open |= {client, server}
            if is_cut:
                _end(client)
                _end(server)
                continue
            for source, sink in ((client, server), (server, client)):
                threading.Thread(target=self._carry, args=(source, sink), daemon=True).start()

    def _forward(self, source, sink):
        while data := source.recv(1 << 16):
            sink.sendall(data)

    def _carry(self, source, sink):
        try:
            self._forward(source, sink)
        except OSError:
            pass
        with self._lock:
            self._open -= {source, sink}
        _end(source)
        _end(sink)


def _end(connection):
    try:
        connection.shutdown(socket.SHUT_RDWR)
    except OSError:
        pass
    connection.close()
