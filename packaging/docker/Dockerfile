# From the root of the repository: docker build -f packaging/docker/Dockerfile -t ottla .
# `--build-context dist=DIRECTORY` takes the archive from that directory, and compiles nothing.
FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
# For `ottla --version`, since the build context has no Git history.
ARG OTTLA_COMMIT
RUN cargo xtask dist --no-deb

FROM scratch AS dist
COPY --from=build /source/target/dist/ /

FROM debian:bookworm-slim
# The authorities for OAuth endpoints, the library that GSSAPI loads, nc for health checks, and curl and jq for the Helm chart.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl jq libgssapi-krb5-2 netcat-openbsd \
 && rm -rf /var/lib/apt/lists/*
RUN --mount=type=bind,source=packaging/docker,target=/media/docker --mount=type=bind,from=dist,target=/media/dist \
    /media/docker/layout.sh /media/dist/ottla-*-"$(uname -m)"-linux.tar.gz
LABEL org.opencontainers.image.title="Ottla" org.opencontainers.image.licenses="Apache-2.0"
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin
# Numeric, so that Kubernetes can check runAsNonRoot.
USER 1000:1000
EXPOSE 9092
VOLUME ["/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"]
# Not an ENTRYPOINT: Testcontainers and `docker run ottla kafka-topics.sh` replace the command.
CMD ["/etc/kafka/docker/run"]
