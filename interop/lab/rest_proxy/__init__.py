"""The scenarios of the REST proxy."""
