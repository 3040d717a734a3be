"""Acceptance tests of `ottla test-broker` and its packages: the parts of interop/test_broker.py."""
