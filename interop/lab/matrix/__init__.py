"""The client matrix: nine client libraries against shapes of logs and events in a cluster."""
