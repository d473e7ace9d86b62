# The operator's image, for all platforms of the two base images:
#
#   docker buildx build --platform linux/amd64,linux/arm64 --tag registry.example.org/mainstay:0.2.0 --push .
#
# Each platform is built natively or under emulation: slower than a cross compiler, but without additional configuration.

FROM rust:1.95-slim-trixie AS build
WORKDIR /src
COPY . .
ARG TARGETARCH
# One target folder per platform; the binary is copied out because a cache mount is not part of the image.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target,id=target-$TARGETARCH \
    cargo build --locked --release --bin mainstay && cp target/release/mainstay /mainstay

# glibc of the same Debian release as the builder, CA certificates, no shell.
FROM gcr.io/distroless/cc-debian13:nonroot
COPY LICENSE /LICENSE
COPY --from=build /mainstay /usr/local/bin/mainstay
# By number: with a name, the kubelet cannot check that it is not root.
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/usr/local/bin/mainstay"]
CMD ["run"]
