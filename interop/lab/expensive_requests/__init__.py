"""The most expensive legal requests, and their effect on other clients."""
