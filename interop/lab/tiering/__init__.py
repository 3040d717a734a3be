"""The scenarios of tiered storage: with Apache Kafka and Aiven's plugin, with MinIO, and with Azurite.

Google Cloud Storage and real cloud services are not tested.
"""
