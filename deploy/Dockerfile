# syntax=docker/dockerfile:1
# Builds the WCDN images. Run from the root of the repository:
#
#   docker build -f deploy/Dockerfile --target node .            the edge
#   docker build -f deploy/Dockerfile --target control-plane .   the control plane, and the wcdn command line
#   docker build -f deploy/Dockerfile --target walrus .          a Walrus simulator for testing
#
# For both architectures: docker buildx build --platform linux/amd64,linux/arm64 …; scripts/release builds them without Docker.
#
# The images contain only the binaries and their libraries, with no shell. Licences are in /usr/share/doc/wcdn. They
# need no privileges, and write only to /var/lib/wcdn and the edge's disk cache, /var/cache/wcdn.

# The pages of the control plane, by a Node that dashboard/package.json takes. They are the same for every architecture.
FROM --platform=$BUILDPLATFORM node:26-bookworm-slim AS dashboard
WORKDIR /src/dashboard
COPY dashboard/package.json dashboard/package-lock.json ./
COPY dashboard/client/package.json client/
RUN --mount=type=cache,target=/root/.npm npm ci --ignore-scripts --no-audit --no-fund
COPY dashboard .
RUN npm run build

# The toolchain of rust-toolchain.toml, on the oldest supported Debian; its binaries also run on the newer base image. It runs
# on the machine's own architecture: emulated, it would take hours.
FROM --platform=$BUILDPLATFORM rust:1.100.1-slim-bookworm AS build
ARG TARGETARCH
# Python gathers the licences.
# hadolint ignore=DL3008
RUN set -- python3 \
 && if [ "$TARGETARCH" != "$(dpkg --print-architecture)" ]; then \
        set -- "$@" "crossbuild-essential-$TARGETARCH" \
     && rustup target add x86_64-unknown-linux-gnu aarch64-unknown-linux-gnu; \
    fi \
 && apt-get update \
 && apt-get install --yes --no-install-recommends "$@" \
 && rm -rf /var/lib/apt/lists/*
# What --version tells beside the version.
ARG COMMIT=""
WORKDIR /src
COPY . .
COPY --from=dashboard /src/dashboard/dist dashboard/dist
# Cargo goes by times, and layers keep those of files: some are older than what the last build left in the cache, and
# yet not what that was made of. Crates of others have versions, and are not compiled again.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target,sharing=locked \
    find . -path ./target -prune -o -type f -exec touch {} + \
 && WCDN_COMMIT="$COMMIT" scripts/release-programs "$TARGETARCH" /out \
 && install -D -m 644 -t /out/doc LICENSE \
 && scripts/release-notices "$TARGETARCH" >/out/doc/NOTICES \
 && install -d -m 770 /out/state/wcdn

# libc, libgcc, the authorities of the web, and a user: 65532.
FROM gcr.io/distroless/cc-debian13:nonroot AS base
LABEL org.opencontainers.image.title="WCDN" \
      org.opencontainers.image.description="A content delivery network for Walrus" \
      org.opencontainers.image.licenses="Apache-2.0"
# Its own user may write to /var/lib/wcdn, and any other one of group 0.
COPY --from=build --chown=65532:0 /out/state /var/lib
COPY --from=build /out/doc /usr/share/doc/wcdn
STOPSIGNAL SIGTERM

FROM base AS node
COPY --from=build /out/wcdn-node /out/wcdn-image /usr/local/bin/
# A new volume at /var/cache/wcdn inherits the owner and mode of this empty directory.
COPY --from=build --chown=65532:0 /out/state /var/cache
# For viewers; for the operator; gossip.
EXPOSE 4510/tcp 4511/tcp 4519/udp
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["/usr/local/bin/wcdn-node", "--probe"]
ENTRYPOINT ["/usr/local/bin/wcdn-node"]

FROM base AS control-plane
COPY --from=build /out/wcdn-control-plane /out/wcdn /usr/local/bin/
# A new volume at /var/spool/wcdn inherits the owner and mode of this empty directory.
COPY --from=build --chown=65532:0 /out/state /var/spool
# REST; gRPC and gossip; S3; admin.
EXPOSE 4500/tcp 4501/tcp 4501/udp 4550/tcp 4600/tcp
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["/usr/local/bin/wcdn-control-plane", "--probe"]
ENTRYPOINT ["/usr/local/bin/wcdn-control-plane"]

FROM base AS walrus
COPY --from=build /out/wcdn-dev /usr/local/bin/
EXPOSE 4590/tcp 4591/tcp 4592/tcp 4593/tcp 4594/tcp 4595/tcp 4596/tcp
ENTRYPOINT ["/usr/local/bin/wcdn-dev"]
