"""The scenarios registry-clients and registry-faults."""
