# Build the image in your copy of the starter, whose manifest names the path ../swift-redis-locks:
#
#     docker build --build-context library=../swift-redis-locks --tag my-shop .
#     docker run --env DATABASE_URL --env REDISLOCK_NODES --volume documents:/data --publish 127.0.0.1:8080:8080 my-shop
#
# Inside the container, localhost is the container itself, so the two URLs must name other hosts.
# For a rediss:// URL, add "TLS" to the library's traits in Package.swift.

FROM swift:6.3-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends libhiredis-dev libpq-dev libsqlite3-dev libssl-dev

# Remove these three lines if you depend on the library by its URL.
COPY --from=library Package.swift /swift-redis-locks/
COPY --from=library Sources /swift-redis-locks/Sources
COPY --from=library Tests /swift-redis-locks/Tests

WORKDIR /app
COPY Package.* ./
COPY Sources Sources
COPY Tests Tests
RUN swift build -c release --static-swift-stdlib --build-system native --product Starter \
    && cp .build/release/Starter /usr/local/bin/

FROM debian:12-slim
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates libhiredis0.14 libpq5 libsqlite3-0 libssl3 tzdata \
    && rm -r /var/lib/apt/lists/* \
    && install --directory --owner 65534 /data
COPY --from=build /usr/local/bin/Starter /usr/local/bin/
# Kubernetes checks runAsNonRoot by the number. This is the user "nobody".
USER 65534:65534
WORKDIR /data
ENV BIND_ADDRESS=0.0.0.0
EXPOSE 8080
ENTRYPOINT ["Starter"]
