# Build this with deploy/image/build, which prepares the context.
FROM scratch

# The binary, CA certificates, licenses and default configuration.
# The time zone database is compiled into the binary.
COPY rootfs/ /
COPY --chown=65532:65532 data/ /var/lib/murmurate/

ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="Murmurate" \
      org.opencontainers.image.description="Rate limiter that runs as a peer-to-peer cluster" \
      org.opencontainers.image.source="https://github.com/murmurate/murmurate" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"

# Defaults are in a file because variables would override the user's own configuration.
ENV MURMURATE_CONFIG=/etc/murmurate/murmurate.yaml
# With a configuration that names no data directory, a lone node keeps its state in the volume too.
ENV XDG_STATE_HOME=/var/lib
USER 65532:65532
VOLUME /var/lib/murmurate
EXPOSE 7380 7381 7381/udp 7382
# A node can wait 45 s for its cluster before it reports ready.
HEALTHCHECK --interval=10s --timeout=6s --start-period=60s CMD ["/murmurate", "healthcheck"]
ENTRYPOINT ["/murmurate"]
CMD ["serve"]
