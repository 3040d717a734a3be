"""The soak: four nodes with all features, under pairs of faults."""
