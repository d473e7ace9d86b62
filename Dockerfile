# The operator's image, for all platforms of the two base images:
#
#   docker buildx build --platform linux/amd64,linux/arm64 --tag registry.example.org/mainstay:0.5.0 --push .
#
# Each platform is built natively or under emulation: slower than a cross compiler, but without additional configuration.
# `make image` and `make dist` pack the same binary without a container engine.

FROM rust:1.100-slim-trixie AS build
RUN apt-get update && apt-get install -y --no-install-recommends jq
WORKDIR /src
COPY . .
ARG TARGETARCH
# One target folder per platform; the binary is copied out because a cache mount is not part of the image.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target,id=target-$TARGETARCH \
    arch=$(dpkg --print-architecture) && scripts/static-binary "$arch" /mainstay && \
    scripts/third-party notices "$arch" >/THIRD-PARTY-NOTICES

# CA certificates, no libraries, no shell.
FROM gcr.io/distroless/static-debian13:nonroot
COPY --from=build /src/LICENSE /THIRD-PARTY-NOTICES /
COPY --from=build /mainstay /usr/local/bin/mainstay
# By number: with a name, the kubelet cannot check that it is not root.
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/usr/local/bin/mainstay"]
CMD ["run"]
