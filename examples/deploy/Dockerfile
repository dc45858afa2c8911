# The image for compose.yaml and kubernetes.yaml. CI cannot build it, because it has no Docker.
#
#   docker build -t dhtd -f examples/deploy/Dockerfile .     # in the root of the repository

FROM debian:bookworm-slim AS build
WORKDIR /src
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY tests/install.sh tests/install_gcc.sh tests/
RUN . tests/install.sh && install_packages $packages_to_build ca-certificates && sh tests/install_gcc.sh /opt/gcc
ENV PATH=/opt/gcc/bin:$PATH
COPY meson.build meson_options.txt ./
COPY subprojects subprojects
COPY libdht libdht
COPY apps apps
# Files are compiled many at a time, which takes a third of the work.
RUN meson setup build --buildtype=release -Dunity=on -Dunity_size=100 -Dtests=false -Dexamples=false \
      -Dtls=enabled && \
    ninja -C build apps/dhtd/dhtd apps/dht/dht

FROM debian:bookworm-slim
# curl is for the health check of compose.yaml.
RUN apt-get update && \
    apt-get install -y --no-install-recommends curl libfmt9 libjemalloc2 librocksdb7.8 libspdlog1.10 libgnutls30 \
      libcurl3-gnutls liblua5.1-0 libsimdjson14 && \
    rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/gcc/lib/libstdc++.so.6 /opt/gcc/lib/libgcc_s.so.1 /opt/gcc/lib/
COPY --from=build /src/build/apps/dhtd/dhtd /src/build/apps/dht/dht /usr/local/bin/
# A new volume gets the owner and the mode of its directory.
# /etc/dhtd is for the credentials, which never belong into the image.
RUN install -d -m 700 -o 10001 -g 10001 /data && install -d -o 10001 -g 10001 /etc/dhtd
USER 10001:10001
EXPOSE 9876
ENTRYPOINT ["dhtd"]
