"""The OPA authorizer: with the real Open Policy Agent, and beside the real plugin."""
