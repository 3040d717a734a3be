"""Tests of the archive, the Debian package, the image and the Helm chart, in clean roots."""
