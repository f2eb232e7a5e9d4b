# The image of Rollcall: one program and the tools for health checks, without root. Build it from a clone:
#
#   docker build -t rollcall .
#
# The image takes the place of a Nacos image: it reads the same variables, files and volumes (docs/reference/settings.md).

# Has cargo, in the version of rust-toolchain.toml, a C compiler, make and the public CAs. The slim variant has no make.
ARG BUILD_BASE=rust:1.100-bookworm
# Gives the image its system libraries and those tools. Its glibc must not be older than that of BUILD_BASE.
ARG SYSTEM_BASE=debian:bookworm-slim

FROM ${BUILD_BASE} AS build
WORKDIR /source
COPY . .
# The commit that `rollcall --version` names. The context has only the references of a clone, and none of a worktree:
# there, pass --build-arg SOURCE_COMMIT="$(git rev-parse --short=12 HEAD)".
ARG SOURCE_COMMIT
RUN SOURCE_COMMIT=${SOURCE_COMMIT:-$(mkdir -p .git/objects && git rev-parse --short=12 HEAD || echo unknown)} \
    cargo build --release --locked -p rollcall-server --bin rollcall

# scripts/release.sh takes the place of this stage and the one before it, with the program of the package.
FROM ${SYSTEM_BASE} AS system
RUN command -v readelf && command -v busybox && command -v curl && command -v nc.openbsd \
    || { apt-get update && apt-get install -y --no-install-recommends binutils busybox curl netcat-openbsd; }
COPY --from=build /source/target/release/rollcall /source/deploy/image/collect-files.sh /
COPY --from=build /usr/share/ca-certificates/mozilla /authorities
RUN /collect-files.sh /rollcall /authorities / /image

FROM scratch
COPY --from=system /image/root /
COPY --from=system --chown=10001:0 /image/home /home
ENV ROLLCALL_NACOS_HOME=/home/nacos
USER 10001:0
WORKDIR /home/nacos
VOLUME /home/nacos/data
# HTTP and gRPC, gRPC of clients, members, consoles and their probes.
EXPOSE 8848 9848 9849 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s CMD ["/usr/bin/rollcall", "health"]
ENTRYPOINT ["/usr/bin/rollcall"]
LABEL org.opencontainers.image.title="Rollcall" \
      org.opencontainers.image.description="A clustered service registry for clients of Nacos" \
      org.opencontainers.image.version="0.10.0" \
      org.opencontainers.image.licenses="Apache-2.0"
