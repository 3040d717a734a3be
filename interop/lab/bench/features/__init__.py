"""The loads of `interop/bench/features.py`, which times each feature beside a peer or a baseline."""
