"""Scenarios about cluster links: `ottla cluster-mirrors`."""
