//! Plans that even out replicas and leaders, or empty a broker.
