# Builds the image of `scripts/package.sh image` where there is a container engine and no Debian:
# docs/operate/install.md.
#
#   docker build --tag localhost/jangada:0.7.0 .
#
# --build-arg DEBIAN=13 builds on that release; --build-arg JOBS=N sets the number of compilers.
ARG DEBIAN=12

# The compiler and the libraries, in a stage that a change of the sources leaves alone.
FROM debian:${DEBIAN} AS tools
WORKDIR /src
COPY scripts/setup.sh scripts/
COPY scripts/lib/common.sh scripts/lib/
RUN scripts/setup.sh --package

FROM tools AS build
ARG JOBS
COPY . .
RUN --mount=type=cache,id=jangada-ccache,target=/root/.cache/ccache \
    scripts/package.sh image && \
    python3 scripts/lib/unpack_image.py build/packages/*.oci.tar /layers && \
    rm -rf build

# The layers of that image. An engine cannot copy its settings, so they are repeated here from scripts/lib/oci_image.py;
# tests/packages/contents_test.py compares the two.
FROM scratch
COPY --from=build /layers/1/ /
COPY --from=build /layers/2/ /
USER 10001:10001
ENTRYPOINT ["/usr/bin/jangada-server", "--config", "/etc/jangada/jangada.yaml"]
HEALTHCHECK --interval=10s --timeout=10s --start-period=300s \
    CMD ["/usr/bin/jangada-server", "--config", "/etc/jangada/jangada.yaml", "--check-ready"]
STOPSIGNAL SIGTERM
ENV PATH=/usr/bin
EXPOSE 6092/tcp 7092/tcp 8092/tcp 9092/tcp
VOLUME /var/lib/jangada
LABEL org.opencontainers.image.title=Jangada org.opencontainers.image.version=0.7.0
