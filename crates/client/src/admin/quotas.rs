//! Client quotas.
