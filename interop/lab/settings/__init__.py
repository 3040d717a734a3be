"""The scenario settings: generated properties files, variables, JAAS texts and JVM options under both readers."""
